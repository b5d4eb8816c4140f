// Console login sessions, keyed by the secret in the session cookie.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "client/credentials.h"

namespace moldau::console {

struct Session {
  std::string user;
  std::shared_ptr<client::Credentials> credentials;
  int64_t last_used_ms = 0;
};

class Sessions {
 public:
  // Creates a session and returns its cookie value. If there are already 1,000 sessions, evicts the least recently used
  // session.
  [[nodiscard]] std::string create(Session session);
  // `cookie` is the Cookie header. Returns null if there is no such session or it has been idle for eight hours.
  [[nodiscard]] const Session* find(std::string_view cookie, int64_t now_ms);
  void end(std::string_view cookie);

 private:
  std::map<std::string, Session, std::less<>> by_secret_;
};

}  // namespace moldau::console
