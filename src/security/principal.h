// The identity of a client, as determined by the listener.
#pragma once

#include <string>

namespace moldau::security {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";       // until authenticated; PLAINTEXT has no authentication
  bool is_token_authenticated = false;  // authenticated with a delegation token, so may not create another (KIP-48)

  // Equality ignores whether the principal authenticated with a token.
  friend bool operator==(const Principal& a, const Principal& b) { return a.type == b.type && a.name == b.name; }
};

}  // namespace moldau::security
