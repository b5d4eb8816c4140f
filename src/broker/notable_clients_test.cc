#include "broker/notable_clients.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace moldau::broker {
namespace {

TEST(NotableClientsTest, a_flood_of_one_behavior_evicts_only_its_own_oldest_entries) {
  NotableClients clients;
  clients.record({.behavior = 0, .client_id = "reader", .last_timestamp = 0});
  for (int64_t i = 1; i <= 1000; ++i)
    clients.record({.behavior = 6, .client_id = std::to_string(i), .last_timestamp = i});
  const auto contains = [&](std::string_view id) {
    return std::ranges::find(clients.all(), id, &NotableClient::client_id) != clients.all().end();
  };
  EXPECT_EQ(clients.all().size(), 1 + NotableClients::max_clients_per_behavior);
  EXPECT_TRUE(contains("reader") && contains("951") && contains("1000"));
  EXPECT_FALSE(contains("950"));
}

TEST(NotableClientsTest, long_strings_are_truncated_and_release_their_memory) {
  NotableClients clients;
  const std::string text(30'000, 'x');
  for (const char* suffix : {"a", "b"}) clients.record({.client_id = text + suffix, .user = text + suffix});
  ASSERT_EQ(clients.all().size(), 1);
  EXPECT_EQ(clients.all()[0].client_id.size(), NotableClients::max_text_bytes);
  EXPECT_LT(clients.all()[0].client_id.capacity() + clients.all()[0].user.capacity(), 1000);
}

TEST(NotableClientsTest, the_longest_throttle_time_is_kept_for_a_minute) {
  NotableClients clients;
  clients.record({.last_timestamp = 0, .throttle_time_ms = 6'000});
  clients.record({.last_timestamp = 1'000, .throttle_time_ms = 40'000});
  clients.record({.last_timestamp = 61'000, .throttle_time_ms = 7'000});
  EXPECT_EQ(clients.all(), std::vector{(NotableClient{.last_timestamp = 1'000, .throttle_time_ms = 40'000})});
  clients.record({.last_timestamp = 61'001, .throttle_time_ms = 7'000});
  EXPECT_EQ(clients.all(), std::vector{(NotableClient{.last_timestamp = 61'001, .throttle_time_ms = 7'000})});
}

TEST(NotableClientsTest, finds_unescaped_scram_names) {
  EXPECT_EQ(unescaped_scram_name("n,,n=a,b,r=nonce"), "a,b");
  EXPECT_EQ(unescaped_scram_name("n,,n=CN=a,r=b,r=nonce"), "CN=a,r=b");
  EXPECT_EQ(unescaped_scram_name("n,,n=a=,r=nonce"), "a=");
  for (const char* message :
       {"n,,n=a=2Cb=3D,r=nonce", "n,,n=a,r=nonce,tokenauth=true", "n,,n=,r=", "n,,n=a,b", "c=biws,r=nonce,p=proof", ""})
    EXPECT_EQ(unescaped_scram_name(message), std::nullopt) << message;
}

}  // namespace
}  // namespace moldau::broker
