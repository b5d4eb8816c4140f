// Diagnoses a rejected connection by probing which security protocol the listener expects.
//
// A broker does not report a security protocol mismatch: it just closes the connection or sends a TLS alert. The probe
// therefore connects with and without TLS and requests a nonexistent SASL mechanism, to which a SASL listener responds
// with its enabled mechanisms.
#pragma once

#include "client/connection.h"

namespace moldau::client {

// Returns a more specific error if the listener's security protocol differs from that in `options`, and `error`
// otherwise. Probes only if `options.probe_security_protocol` is set.
[[nodiscard]] task<Error> diagnose_rejection(runtime::Environment& environment, runtime::Address address,
                                             const ConnectionOptions& options, Error error);

}  // namespace moldau::client
