// SASL exchanges (RFC 4422), one object per authentication: bytes in, bytes out, no I/O.
//
// A server calls step() with each client response until it gets an identity or a failure. A client calls step() with an
// empty challenge first, and then with each server challenge until it is done. The final response is sent unless it is
// empty.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::sasl {

// A client's authenticated identity.
struct Identity {
  std::string user;                      // principal name
  std::optional<int64_t> expires_at_ms;  // credential expiry, in wall-clock time
  bool is_token_authenticated = false;   // authenticated with a delegation token (KIP-48)
  std::string token_id = {};
};

// An authentication failure. Neither message may contain a secret, and `client_message` must not enable user
// enumeration.
struct Failure {
  std::string client_message;
  std::string log_message;
};

struct ServerStep {
  Bytes challenge;
  std::optional<Identity> identity;  // set by the last step
};

class ServerExchange {
 public:
  virtual ~ServerExchange() = default;
  [[nodiscard]] virtual result<ServerStep, Failure> step(ByteView client_response) = 0;
  // Whether step() may block on file I/O or compute for milliseconds, and so must not run on a shard.
  [[nodiscard]] virtual bool may_block() const { return false; }
};

struct ClientStep {
  Bytes response;
  bool is_done = false;  // the exchange is complete, and the client expects no further challenge
};

class ClientExchange {
 public:
  virtual ~ClientExchange() = default;
  // The error is a user-facing message.
  [[nodiscard]] virtual result<ClientStep, std::string> step(ByteView challenge) = 0;
  [[nodiscard]] virtual bool may_block() const { return false; }
};

}  // namespace moldau::sasl
