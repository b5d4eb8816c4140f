// SASL exchanges (RFC 4422), one object for each authentication: bytes in, bytes out, no I/O.
//
// A server calls step() with each message of the client until it gets an identity or a failure. A client calls step()
// with an empty challenge first, and then with each answer of the server until it is done. The last answer is sent
// unless it is empty.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::sasl {

// Who a client has proved to be.
struct Identity {
  std::string user;                      // the name of its principal
  std::optional<int64_t> expires_at_ms;  // when the credential ends, by the wall clock
  bool is_by_token = false;              // by a delegation token (KIP-48)
  std::string token_id = {};
};

// Neither text may contain a secret, and `for_client` must not help a stranger to guess users.
struct Failure {
  std::string for_client;
  std::string for_log;
};

struct ServerStep {
  Bytes answer;
  std::optional<Identity> identity;  // set by the last step
};

class ServerExchange {
 public:
  virtual ~ServerExchange() = default;
  [[nodiscard]] virtual result<ServerStep, Failure> step(ByteView from_client) = 0;
  // Whether step() may wait for a file or compute for milliseconds, so that it must not run on a shard.
  [[nodiscard]] virtual bool may_block() const { return false; }
};

struct ClientStep {
  Bytes answer;
  bool is_done = false;  // the client is convinced of the server, and expects no further challenge
};

class ClientExchange {
 public:
  virtual ~ClientExchange() = default;
  // The error is a sentence for the user.
  [[nodiscard]] virtual result<ClientStep, std::string> step(ByteView challenge) = 0;
  [[nodiscard]] virtual bool may_block() const { return false; }
};

}  // namespace moldau::sasl
