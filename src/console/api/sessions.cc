#include "console/api/sessions.h"

#include <algorithm>

#include "base/base64.h"
#include "security/sasl/crypto.h"

namespace moldau::console {

static constexpr size_t max_sessions = 1000;
static constexpr int64_t session_idle_timeout_ms = 8LL * 3600 * 1000;

// Extracts the session secret from a Cookie header such as "a=1; moldau=SECRET".
static std::string_view parse_session_cookie(std::string_view cookie) {
  constexpr std::string_view name = "moldau=";
  while (!cookie.empty()) {
    while (cookie.starts_with(' ')) cookie.remove_prefix(1);
    const size_t end = std::min(cookie.find(';'), cookie.size());
    if (cookie.starts_with(name)) return cookie.substr(name.size(), end - name.size());
    cookie.remove_prefix(std::min(end + 1, cookie.size()));
  }
  return {};
}

std::string Sessions::create(Session session) {
  if (by_secret_.size() >= max_sessions)
    by_secret_.erase(
        std::ranges::min_element(by_secret_, {}, [](const auto& entry) { return entry.second.last_used_ms; }));
  std::string secret = to_base64url(sasl::secure_random(32));
  by_secret_.emplace(secret, std::move(session));
  return secret;
}

const Session* Sessions::find(std::string_view cookie, int64_t now_ms) {
  const auto found = by_secret_.find(parse_session_cookie(cookie));
  if (found == by_secret_.end()) return nullptr;
  if (now_ms - found->second.last_used_ms > session_idle_timeout_ms) {
    by_secret_.erase(found);
    return nullptr;
  }
  found->second.last_used_ms = now_ms;
  return &found->second;
}

void Sessions::end(std::string_view cookie) {
  if (const auto found = by_secret_.find(parse_session_cookie(cookie)); found != by_secret_.end())
    by_secret_.erase(found);
}

}  // namespace moldau::console
