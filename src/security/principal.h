// The identity of a client, as determined by the listener.
#pragma once

#include <string>

namespace moldau::security {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";       // the default applies before authentication and on PLAINTEXT
  bool is_token_authenticated = false;  // used a delegation token, so cannot create tokens (KIP-48)

  // Equality ignores whether the principal authenticated with a token.
  friend bool operator==(const Principal& a, const Principal& b) { return a.type == b.type && a.name == b.name; }
};

}  // namespace moldau::security
