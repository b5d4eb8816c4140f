// Sessions: who has logged in at the console, by the secret in their cookie.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/credentials.h"

namespace moldau::cli::console {

struct Session {
  std::string user;
  std::shared_ptr<client::Credentials> credentials;
  int64_t used_ms = 0;
};

class Sessions {
 public:
  // Returns the cookie's value. Beyond a thousand sessions, the one that was not used for longest ends.
  [[nodiscard]] std::string begin(Session session);
  // Null if there is none, or it was not used for eight hours. `cookie` is the header.
  [[nodiscard]] const Session* find(std::string_view cookie, int64_t now_ms);
  void end(std::string_view cookie);

 private:
  std::map<std::string, Session, std::less<>> by_secret_;
};

}  // namespace moldau::cli::console
