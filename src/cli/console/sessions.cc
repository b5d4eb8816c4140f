#include "cli/console/sessions.h"

#include <algorithm>

#include "base/base64.h"
#include "sasl/crypto.h"

namespace moldau::cli::console {

static constexpr size_t most_sessions = 1000;
static constexpr int64_t longest_pause_ms = 8LL * 3600 * 1000;

// "a=1; moldau=SECRET" -> SECRET
static std::string_view secret_in(std::string_view cookie) {
  constexpr std::string_view name = "moldau=";
  while (!cookie.empty()) {
    while (cookie.starts_with(' ')) cookie.remove_prefix(1);
    const size_t end = std::min(cookie.find(';'), cookie.size());
    if (cookie.starts_with(name)) return cookie.substr(name.size(), end - name.size());
    cookie.remove_prefix(std::min(end + 1, cookie.size()));
  }
  return {};
}

std::string Sessions::begin(Session session) {
  if (by_secret_.size() >= most_sessions)
    by_secret_.erase(std::ranges::min_element(by_secret_, {}, [](const auto& one) { return one.second.used_ms; }));
  std::string secret = to_base64url(sasl::secure_random(32));
  by_secret_.emplace(secret, std::move(session));
  return secret;
}

const Session* Sessions::find(std::string_view cookie, int64_t now_ms) {
  const auto found = by_secret_.find(secret_in(cookie));
  if (found == by_secret_.end()) return nullptr;
  if (now_ms - found->second.used_ms > longest_pause_ms) {
    by_secret_.erase(found);
    return nullptr;
  }
  found->second.used_ms = now_ms;
  return &found->second;
}

void Sessions::end(std::string_view cookie) {
  if (const auto found = by_secret_.find(secret_in(cookie)); found != by_secret_.end()) by_secret_.erase(found);
}

}  // namespace moldau::cli::console
