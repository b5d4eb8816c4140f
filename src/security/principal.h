// The identity of a client, as determined by the listener.
#pragma once

#include <string>

namespace moldau::security {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";  // until authenticated; PLAINTEXT has no authentication
  bool is_by_token = false;        // it logged in with a delegation token, and may not get another with it

  // Whoever logs in with a token is the same principal as with a password.
  friend bool operator==(const Principal& a, const Principal& b) { return a.type == b.type && a.name == b.name; }
};

}  // namespace moldau::security
