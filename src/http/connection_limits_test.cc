#include "http/connection_limits.h"

#include <gtest/gtest.h>

#include <vector>

namespace moldau::http {
namespace {

TEST(ConnectionLimits, evicts_oldest_connection_of_busiest_peer) {
  std::vector<ConnectionLoad> connections(max_http_connections, {.peer = *parse_ip_address("10.0.0.9")});
  connections[0].peer = *parse_ip_address("10.0.0.1");
  connections[1].is_protected = true;
  EXPECT_EQ(choose_eviction(connections), std::nullopt);
  connections.push_back(connections.back());
  EXPECT_EQ(choose_eviction(connections), 2U);
}

TEST(ConnectionLimits, shared_bodies_count_once_and_largest_is_excluded) {
  const int metrics = 0;
  const ConnectionLoad scrape{.body_bytes = 2 * max_http_body_bytes, .shared_body = &metrics};
  std::vector<ConnectionLoad> connections{{}, scrape, scrape, {.body_bytes = max_http_body_bytes}};
  EXPECT_EQ(choose_eviction(connections), std::nullopt);
  connections.push_back({.body_bytes = 1});
  EXPECT_EQ(choose_eviction(connections), 1U) << "closing the idle connection frees nothing";
}

}  // namespace
}  // namespace moldau::http
