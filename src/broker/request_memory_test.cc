#include "broker/request_memory.h"

#include <gtest/gtest.h>

#include <deque>

namespace moldau::broker {
namespace {

constexpr size_t mib = 1 << 20;

struct ChargedConnection {
  explicit ChargedConnection(RequestMemory& memory) : holder(memory, [this] { holder.mark_closed(); }) {}
  RequestMemory::Holder holder;
  RequestMemory::Charge charge;
};

struct RequestMemoryTest : testing::Test {
  ChargedConnection& hold(size_t bytes, bool is_protected = false) {
    ChargedConnection& connection = connections.emplace_back(memory);
    connection.charge = RequestMemory::Charge(connection.holder, bytes, is_protected);
    return connection;
  }
  bool is_memory_low = false;
  RequestMemory memory{10 * mib, [this] { return is_memory_low; }};
  std::deque<ChargedConnection> connections;
};

TEST_F(RequestMemoryTest, evicts_the_connection_that_uses_the_most_memory) {
  const ChargedConnection& huge = hold(50 * mib);
  const ChargedConnection& large = hold(9 * mib);
  const ChargedConnection& small = hold(2 * mib);
  EXPECT_FALSE(huge.holder.is_closed()) << "one response may exceed the limit";
  const ChargedConnection& last = hold(20 * mib);
  EXPECT_TRUE(huge.holder.is_closed());
  EXPECT_FALSE(large.holder.is_closed() || small.holder.is_closed() || last.holder.is_closed());
}

TEST_F(RequestMemoryTest, does_not_evict_protected_producers) {
  const ChargedConnection& producer = hold(5 * mib, true);
  for (int i = 0; i < 13; ++i) hold(mib);
  EXPECT_FALSE(producer.holder.is_closed());
  EXPECT_TRUE(connections[1].holder.is_closed());
}

TEST_F(RequestMemoryTest, rejects_large_requests_while_closed_connections_hold_too_much_memory) {
  for (int i = 0; i < 6; ++i) hold(8 * mib);
  EXPECT_TRUE(hold(mib).holder.is_closed());
  EXPECT_FALSE(hold(RequestMemory::allowance_bytes).holder.is_closed());
  connections.clear();
  EXPECT_EQ(memory.used_bytes(), 0U);
}

TEST_F(RequestMemoryTest, connection_with_high_usage_cannot_start_another_request) {
  EXPECT_TRUE(hold(mib).holder.may_hold_more());
  EXPECT_FALSE(hold(20 * mib).holder.may_hold_more());
  EXPECT_FALSE(connections.front().holder.may_hold_more()) << "the shard is over its limit";
}

TEST_F(RequestMemoryTest, low_memory_reduces_the_limit_for_connections_with_high_usage) {
  const ChargedConnection& small = hold(mib / 2);
  const ChargedConnection& large = hold(4 * mib);
  hold(3 * mib);
  is_memory_low = true;
  EXPECT_FALSE(hold(2 * mib).holder.is_closed() || small.holder.is_closed());
  EXPECT_TRUE(large.holder.is_closed());
}

}  // namespace
}  // namespace moldau::broker
