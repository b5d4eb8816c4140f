// Processes a SASL token from an authenticating client.
#pragma once

#include <string>

#include "broker/request.h"

namespace moldau::broker {

// Sets the connection's principal once authentication succeeds. A failure is counted and logged; the returned error is
// meant for the client, and the caller must close the connection.
[[nodiscard]] runtime::task<result<security::SaslSession::EvaluationResult, std::string>> process_sasl_token(
    Broker& broker, ApiShard& shard, ClientConnection& connection, ByteView token);

}  // namespace moldau::broker
