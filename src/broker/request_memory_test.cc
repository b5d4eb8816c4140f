#include "broker/request_memory.h"

#include <gtest/gtest.h>

#include <deque>

namespace moldau::broker {
namespace {

constexpr size_t mib = 1 << 20;

struct ChargedConnection {
  explicit ChargedConnection(RequestMemory& memory) : account(memory, [this] { account.mark_closed(); }) {}
  RequestMemory::Account account;
  RequestMemory::Charge charge;
};

struct RequestMemoryTest : testing::Test {
  ChargedConnection& add_connection(size_t bytes, bool is_protected = false) {
    ChargedConnection& connection = connections.emplace_back(memory);
    connection.charge = RequestMemory::Charge(connection.account, bytes, is_protected);
    return connection;
  }
  bool is_memory_low = false;
  RequestMemory memory{10 * mib, [this] { return is_memory_low; }};
  std::deque<ChargedConnection> connections;
};

TEST_F(RequestMemoryTest, evicts_the_connection_that_uses_the_most_memory) {
  const ChargedConnection& huge = add_connection(50 * mib);
  const ChargedConnection& large = add_connection(9 * mib);
  const ChargedConnection& small = add_connection(2 * mib);
  EXPECT_FALSE(huge.account.is_closed()) << "one response may exceed the limit";
  const ChargedConnection& last = add_connection(20 * mib);
  EXPECT_TRUE(huge.account.is_closed());
  EXPECT_FALSE(large.account.is_closed() || small.account.is_closed() || last.account.is_closed());
}

TEST_F(RequestMemoryTest, does_not_evict_protected_producers) {
  const ChargedConnection& producer = add_connection(5 * mib, true);
  for (int i = 0; i < 13; ++i) add_connection(mib);
  EXPECT_FALSE(producer.account.is_closed());
  EXPECT_TRUE(connections[1].account.is_closed());
}

TEST_F(RequestMemoryTest, rejects_large_requests_while_closed_connections_hold_too_much_memory) {
  for (int i = 0; i < 6; ++i) add_connection(8 * mib);
  EXPECT_TRUE(add_connection(mib).account.is_closed());
  EXPECT_FALSE(add_connection(RequestMemory::guaranteed_bytes).account.is_closed());
  connections.clear();
  EXPECT_EQ(memory.used_bytes(), 0U);
}

TEST_F(RequestMemoryTest, connection_with_high_usage_cannot_start_another_request) {
  EXPECT_TRUE(add_connection(mib).account.can_start_request());
  EXPECT_FALSE(add_connection(20 * mib).account.can_start_request());
  EXPECT_FALSE(connections.front().account.can_start_request()) << "the shard is over its limit";
}

TEST_F(RequestMemoryTest, low_memory_reduces_the_limit_for_connections_with_high_usage) {
  const ChargedConnection& small = add_connection(mib / 2);
  const ChargedConnection& large = add_connection(4 * mib);
  add_connection(3 * mib);
  is_memory_low = true;
  EXPECT_FALSE(add_connection(2 * mib).account.is_closed() || small.account.is_closed());
  EXPECT_TRUE(large.account.is_closed());
}

}  // namespace
}  // namespace moldau::broker
