// Takes a token of a client that is logging in.
#pragma once

#include <string>

#include "broker/request.h"

namespace moldau::broker {

// Notes the client's principal once it is proved. A failure is counted and logged; the error is for the client, whose
// connection must be closed.
[[nodiscard]] runtime::task<result<security::SaslSession::Progress, std::string>> take_sasl_token(
    Broker& broker, ApiShard& shard, ClientConnection& connection, ByteView token);

}  // namespace moldau::broker
