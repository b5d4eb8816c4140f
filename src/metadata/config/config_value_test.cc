#include "metadata/config/config_value.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

#include "metadata/config/config_tables.h"
#include "metadata/config/host_port.h"
#include "metadata/config/iso_duration.h"

namespace moldau::metadata {
namespace {

using ::testing::HasSubstr;

const ConfigKey& key(std::string_view name) {
  const auto* found = find_node_key(name);
  if (!found) found = find_config_key(ConfigTable::topic, name);
  if (!found) found = find_config_key(ConfigTable::group, name);
  return *found;
}

bool is_accepted(std::string_view name, std::string_view text) {
  return parse_config_value(key(name), text).has_value();
}

std::string parse_error(std::string_view name, std::string_view text) {
  const auto value = parse_config_value(key(name), text);
  return value ? "accepted" : value.error().message;
}

TEST(ConfigValue, validates_numeric_type_and_range) {
  EXPECT_EQ(parse_config_value(key("num.partitions"), " 12 ").value(), ConfigValue(int64_t{12}));
  EXPECT_TRUE(is_accepted("num.partitions", "+1"));
  EXPECT_FALSE(is_accepted("num.partitions", "+-1"));
  EXPECT_FALSE(is_accepted("num.partitions", "0"));
  EXPECT_FALSE(is_accepted("num.partitions", "1.0"));
  EXPECT_FALSE(is_accepted("num.partitions", ""));
  EXPECT_FALSE(is_accepted("num.partitions", "2147483648"));
  EXPECT_TRUE(is_accepted("log.retention.bytes", "9223372036854775807"));
  EXPECT_FALSE(is_accepted("offsets.topic.replication.factor", "32768"));
  EXPECT_TRUE(is_accepted("compression.gzip.level", "-1"));
  EXPECT_FALSE(is_accepted("compression.gzip.level", "0"));
  EXPECT_FALSE(is_accepted("compression.gzip.level", "10"));
  EXPECT_TRUE(is_accepted("min.cleanable.dirty.ratio", "1e-1"));
  EXPECT_FALSE(is_accepted("min.cleanable.dirty.ratio", "1.01"));
  EXPECT_FALSE(is_accepted("min.cleanable.dirty.ratio", "NaN")) << "Kafka accepts NaN, but it is never useful";
}

TEST(ConfigValue, error_includes_key_value_and_valid_values) {
  const auto text = parse_error("log.segment.bytes", "100");
  EXPECT_THAT(text, HasSubstr("log.segment.bytes"));
  EXPECT_THAT(text, HasSubstr("Invalid value 100"));
  EXPECT_THAT(text, HasSubstr("1048576"));
  EXPECT_THAT(parse_error("compression.type", "brotli"), HasSubstr("uncompressed, zstd, lz4, snappy, gzip, producer"));
  EXPECT_THAT(parse_error("auto.create.topics.enable", "yes"), HasSubstr("true or false"));
}

TEST(ConfigValue, error_truncates_long_values) {
  EXPECT_LT(parse_error("num.partitions", std::string(100000, 'x')).size(), 400U);
}

TEST(ConfigValue, lists_drop_duplicates_and_reject_empty_entries) {
  EXPECT_EQ(parse_config_value(key("cleanup.policy"), "compact , delete").value(),
            ConfigValue(std::vector<std::string>{"compact", "delete"}));
  EXPECT_TRUE(is_accepted("cleanup.policy", "")) << "infinite retention";
  EXPECT_EQ(parse_config_value(key("cleanup.policy"), "delete,delete").value(),
            ConfigValue(std::vector<std::string>{"delete"}));
  EXPECT_FALSE(is_accepted("cleanup.policy", "delete,"));
  EXPECT_FALSE(is_accepted("cleanup.policy", "Delete"));
  EXPECT_FALSE(is_accepted("process.roles", ""));
  EXPECT_TRUE(is_accepted("follower.replication.throttled.replicas", "0:1,1:2"));
  EXPECT_TRUE(is_accepted("follower.replication.throttled.replicas", "*"));
  EXPECT_FALSE(is_accepted("follower.replication.throttled.replicas", "0:1,*"));
  EXPECT_FALSE(is_accepted("follower.replication.throttled.replicas", "0-1"));
}

TEST(ConfigValue, validates_voter_and_bootstrap_addresses) {
  EXPECT_TRUE(is_accepted("controller.quorum.voters", "1@localhost:9093,2@[::1]:9093"));
  EXPECT_TRUE(is_accepted("controller.quorum.voters", ""));
  EXPECT_FALSE(is_accepted("controller.quorum.voters", "localhost:9093"));
  EXPECT_FALSE(is_accepted("controller.quorum.voters", "a@localhost:9093"));
  EXPECT_FALSE(is_accepted("controller.quorum.bootstrap.servers", "localhost"));
  EXPECT_FALSE(is_accepted("controller.quorum.bootstrap.servers", "local host:1"));
  EXPECT_TRUE(is_ipv4("0.0.0.0"));
  EXPECT_FALSE(is_ipv4("0.0.0"));
  EXPECT_FALSE(is_ipv4("1.2.3.4.5"));
  EXPECT_TRUE(is_ipv6("::1"));
}

TEST(ConfigValue, formats_doubles_like_java) {
  EXPECT_EQ(format_java_double(0.5), "0.5");
  EXPECT_EQ(format_java_double(1), "1.0");
  EXPECT_EQ(format_java_double(std::numeric_limits<double>::max()), "1.7976931348623157E308");
  EXPECT_EQ(format_java_double(2147483647), "2.147483647E9");
  EXPECT_EQ(format_java_double(0.0001), "1.0E-4");
  EXPECT_EQ(format_java_double(9999999), "9999999.0");
  EXPECT_EQ(format_java_double(-0.0), "-0.0");
  EXPECT_EQ(format_java_double(std::nan("")), "NaN");
}

TEST(ConfigValue, every_default_is_valid) {
  for (const auto table : {ConfigTable::broker, ConfigTable::moldau, ConfigTable::topic, ConfigTable::group,
                           ConfigTable::client_metrics, ConfigTable::user_client_quota, ConfigTable::ip_quota}) {
    for (const auto& config_key : config_keys(table)) {
      const auto value = default_config_value(config_key);
      if (!config_key.default_value) continue;
      EXPECT_EQ(format_config_value(value), *config_key.default_value) << config_key.name;
      EXPECT_TRUE(parse_config_value(config_key, *config_key.default_value)) << config_key.name;
    }
  }
}

TEST(IsoDuration, parses_like_java) {
  EXPECT_EQ(parse_iso_duration_ms("PT1H"), 3600000);
  EXPECT_EQ(parse_iso_duration_ms("P2DT3H4M5.5S"), 2 * 86400000 + 3 * 3600000 + 4 * 60000 + 5500);
  EXPECT_EQ(parse_iso_duration_ms("-PT1S"), -1000);
  EXPECT_EQ(parse_iso_duration_ms("pt1s"), 1000);
  for (const auto* bad : {"", "P", "PT", "P1", "1H", "P1H", "PT1D", "PT1S1H", "PT99999999999999999999S", "P1DT"})
    EXPECT_EQ(parse_iso_duration_ms(bad), std::nullopt) << bad;
  EXPECT_FALSE(is_accepted("share.auto.offset.reset", "by_duration:-PT1H"));
  EXPECT_TRUE(is_accepted("share.auto.offset.reset", "by_duration:PT1H"));
}

}  // namespace
}  // namespace moldau::metadata
