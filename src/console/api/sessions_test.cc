#include "console/api/sessions.h"

#include <gtest/gtest.h>

namespace moldau::console {
namespace {

TEST(Sessions, found_by_cookie_until_logout_or_expiration) {
  Sessions sessions;
  const std::string cookie =
      "theme=dark; moldau=" + sessions.create({.user = "alice", .credentials = nullptr, .last_used_ms = 0});
  const std::string other = "moldau=" + sessions.create({.user = "bob", .credentials = nullptr, .last_used_ms = 0});
  constexpr int64_t hour = 3'600'000;
  ASSERT_NE(sessions.find(cookie, 7 * hour), nullptr);
  EXPECT_EQ(sessions.find(cookie, 14 * hour)->user, "alice") << "each use extends the session";
  EXPECT_EQ(sessions.find(other, 9 * hour), nullptr);
  EXPECT_EQ(sessions.find("moldau=guess", 0), nullptr);
  EXPECT_EQ(sessions.find("", 0), nullptr);
  sessions.end(cookie);
  EXPECT_EQ(sessions.find(cookie, 14 * hour), nullptr);
}

}  // namespace
}  // namespace moldau::console
