#include "server/network/connection_quotas.h"

#include <gtest/gtest.h>

namespace moldau::server {
namespace {

constexpr int64_t second_us = 1'000'000;

// Two listeners; the second is the inter-broker listener.
ConnectionLimits two_listener_limits() {
  ConnectionLimits limits;
  limits.listeners.resize(2);
  limits.listeners[1].is_protected = true;
  return limits;
}

TEST(ConnectionQuotas, node_limit_delays_clients_but_not_brokers) {
  ConnectionQuotas quotas(2);
  ConnectionLimits limits = two_listener_limits();
  limits.max_connections = 2;
  quotas.set_limits(limits);
  EXPECT_TRUE(quotas.admit(0, "a", 0));
  EXPECT_TRUE(quotas.admit(0, "b", 0));
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::node);
  EXPECT_EQ(quotas.wait(1, 0).limit_kind, LimitKind::none);
  EXPECT_FALSE(quotas.exceeds_max_connections());
  EXPECT_TRUE(quotas.admit(1, "broker", 0));
  EXPECT_TRUE(quotas.exceeds_max_connections()) << "a client's connection must be closed";
  quotas.release(0, "a");
  EXPECT_FALSE(quotas.exceeds_max_connections());
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::node);
  quotas.release(0, "b");
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::none);
}

TEST(ConnectionQuotas, a_single_listener_is_not_protected_because_clients_use_it_too) {
  ConnectionQuotas quotas(1);
  ConnectionLimits limits;
  limits.max_connections = 1;
  limits.listeners = {{.is_protected = true}};
  quotas.set_limits(limits);
  EXPECT_TRUE(quotas.admit(0, "a", 0));
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::node);
}

TEST(ConnectionQuotas, a_listener_has_its_own_limit) {
  ConnectionQuotas quotas(2);
  ConnectionLimits limits = two_listener_limits();
  limits.listeners[1].max_connections = 1;
  quotas.set_limits(limits);
  EXPECT_TRUE(quotas.admit(1, "a", 0));
  EXPECT_EQ(quotas.wait(1, 0).limit_kind, LimitKind::listener)
      << "the inter-broker listener is exempt only from the node-wide limit";
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::none);
}

TEST(ConnectionQuotas, per_ip_limit_uses_default_or_override) {
  ConnectionQuotas quotas(2);
  ConnectionLimits limits = two_listener_limits();
  limits.max_connections_per_ip = 1;
  limits.max_connections_per_ip_overrides = {{"10.0.0.9", 2}, {"10.0.0.8", 0}};
  quotas.set_limits(limits);
  EXPECT_TRUE(quotas.admit(0, "10.0.0.1", 0));
  EXPECT_FALSE(quotas.admit(1, "10.0.0.1", 0)) << "counted over all listeners";
  EXPECT_TRUE(quotas.admit(0, "10.0.0.9", 0));
  EXPECT_TRUE(quotas.admit(0, "10.0.0.9", 0));
  EXPECT_FALSE(quotas.admit(0, "10.0.0.9", 0));
  EXPECT_FALSE(quotas.admit(0, "10.0.0.8", 0));
  EXPECT_EQ(quotas.total(), 3) << "rejected connections do not count";
  quotas.release(0, "10.0.0.1");
  EXPECT_TRUE(quotas.admit(0, "10.0.0.1", 0));
}

TEST(ConnectionQuotas, the_rate_allows_a_burst_and_then_delays_connections) {
  ConnectionQuotas quotas(2);
  ConnectionLimits limits = two_listener_limits();
  limits.max_creation_rate_per_s = 5;
  quotas.set_limits(limits);
  int64_t now_us = 7 * second_us;
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(quotas.wait(0, now_us).limit_kind, LimitKind::none) << i;
    ASSERT_TRUE(quotas.admit(0, "a", now_us));
  }
  EXPECT_EQ(quotas.wait(0, now_us).limit_kind, LimitKind::rate);
  EXPECT_EQ(quotas.wait(0, now_us).delay_us, second_us / 5);
  EXPECT_EQ(quotas.wait(1, now_us).limit_kind, LimitKind::none) << "clients do not slow down brokers";
  now_us += second_us / 5;
  EXPECT_EQ(quotas.wait(0, now_us).limit_kind, LimitKind::none);
  EXPECT_TRUE(quotas.admit(0, "a", now_us));
  EXPECT_EQ(quotas.wait(0, now_us).limit_kind, LimitKind::rate);
}

TEST(ConnectionQuotas, changed_limit_applies_immediately) {
  ConnectionQuotas quotas(2);
  quotas.set_limits(two_listener_limits());
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(quotas.admit(0, "a", 0));
  ConnectionLimits limits = two_listener_limits();
  limits.max_connections = 2;
  quotas.set_limits(limits);
  EXPECT_EQ(quotas.wait(0, 0).limit_kind, LimitKind::node);
  EXPECT_TRUE(quotas.exceeds_max_connections());
}

TEST(ConnectionQuotas, enforces_per_ip_connection_creation_rate) {
  ConnectionQuotas quotas(2);
  ConnectionLimits limits = two_listener_limits();
  limits.max_creation_rate_per_ip_per_s = 2;
  limits.max_creation_rate_per_ip_overrides["free"] = no_limit;
  quotas.set_limits(limits);
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(quotas.admit(0, "a", 0)) << "a burst of ten seconds' worth";
  EXPECT_FALSE(quotas.admit(0, "a", 0));
  EXPECT_EQ(quotas.total(), 20);
  EXPECT_TRUE(quotas.admit(0, "b", 0));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(quotas.admit(0, "free", 0));
  EXPECT_TRUE(quotas.admit(0, "a", second_us / 2));
  EXPECT_FALSE(quotas.admit(0, "a", second_us / 2));
}

}  // namespace
}  // namespace moldau::server
