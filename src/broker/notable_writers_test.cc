#include "broker/notable_writers.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace moldau::broker {
namespace {

TEST(NotableWritersTest, acks_all_writes_within_the_default_size_limit_are_not_tracked) {
  EXPECT_FALSE((TopicWrite{.acks = -1, .largest_batch_bytes = default_max_message_bytes}.is_notable()));
  EXPECT_TRUE((TopicWrite{.acks = -1, .largest_batch_bytes = default_max_message_bytes + 1}.is_notable()));
  EXPECT_TRUE((TopicWrite{.acks = 1}.is_notable()));
  EXPECT_FALSE((TopicWrite{.acks = 2}.is_notable())) << "acks=2 is rejected";
}

TEST(NotableWritersTest, records_timestamps_of_unsafe_and_oversized_writes) {
  NotableWriters writers;
  writers.record("orders", "shop", {.acks = 1}, 10);
  writers.record("orders", "shop", {.acks = -1, .largest_batch_bytes = 3'000'000}, 20);
  writers.record("orders", "shop", {.acks = -1, .largest_batch_bytes = 2'000'000}, 30);
  writers.record("clicks", "shop", {.acks = 0}, 40);
  ASSERT_EQ(writers.all().size(), 2);
  EXPECT_EQ(writers.all()[0], (NotableWriter{.topic = "orders",
                                             .client_id = "shop",
                                             .acks = 1,
                                             .last_unsafe_timestamp = 10,
                                             .largest_batch_bytes = 3'000'000,
                                             .last_oversized_timestamp = 30}));
}

TEST(NotableWritersTest, evicts_the_least_recently_seen_client) {
  NotableWriters writers;
  for (size_t i = 0; i < NotableWriters::max_writers; ++i)
    writers.record("orders", "client-" + std::to_string(i), {.acks = 1}, static_cast<int64_t>(i));
  writers.record("orders", "client-0", {.acks = 1}, 1000);
  writers.record("orders", "new", {.acks = 1}, 1001);
  const auto contains = [&](std::string_view id) {
    return std::ranges::find(writers.all(), id, &NotableWriter::client_id) != writers.all().end();
  };
  EXPECT_EQ(writers.all().size(), NotableWriters::max_writers);
  EXPECT_TRUE(contains("new") && contains("client-0"));
  EXPECT_FALSE(contains("client-1"));
}

}  // namespace
}  // namespace moldau::broker
