// Why a listener refuses a client: asks it which security protocol it expects.
//
// A broker does not say so. It closes the connection, or ends TLS with an alert, and the client must guess. So this
// opens connections with and without TLS, and asks for a SASL mechanism that does not exist: a listener with SASL
// answers with those that it has.
#pragma once

#include "client/connection.h"

namespace moldau::client {

// Returns a better error if the listener has another security protocol than `options`, and `refused` otherwise.
// Does nothing unless `options` say so.
[[nodiscard]] task<Error> explain_refusal(runtime::Environment& environment, runtime::Address address,
                                          const ConnectionOptions& options, Error refused);

}  // namespace moldau::client
