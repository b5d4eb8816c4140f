#include "tooling/config_units.h"

#include <gtest/gtest.h>

namespace moldau::tooling {
namespace {

std::string converted(std::string_view name, std::string_view value) {
  const auto plain = plain_config_value(name, value);
  return plain ? *plain : plain.error().message;
}

TEST(ConfigUnits, converts_to_the_unit_in_the_name) {
  EXPECT_EQ(converted("retention.ms", "7d"), "604800000");
  EXPECT_EQ(converted("retention.ms", "1 day 12 hours"), "129600000");
  EXPECT_EQ(converted("retention.ms", "forever"), "-1");
  EXPECT_EQ(converted("log.retention.hours", "2d"), "48");
  EXPECT_EQ(converted("offsets.retention.minutes", "1.5h"), "90");
  EXPECT_EQ(converted("retention.ms", "PT1H"), "3600000");
  EXPECT_EQ(converted("segment.bytes", "1GiB"), "1073741824");
  EXPECT_EQ(converted("retention.bytes", "1.5 GB"), "1500000000");
  EXPECT_EQ(converted("leader.replication.throttled.rate", "50MB"), "50000000");
}

TEST(ConfigUnits, leaves_other_values_to_the_broker) {
  for (const char* value : {"1000", "-1", "", "soon", "99999999999999999999", "${env:RETENTION}"})
    EXPECT_EQ(converted("retention.ms", value), value);
  EXPECT_EQ(converted("moldau.schedule.target", "7d"), "7d");
  EXPECT_EQ(converted("segment.ms", "forever"), "forever");
}

TEST(ConfigUnits, rejects_a_unit_that_does_not_fit) {
  EXPECT_FALSE(plain_config_value("retention.ms", "0.1ms"));
  EXPECT_FALSE(plain_config_value("retention.bytes", "0.1B"));
  EXPECT_EQ(converted("retention.ms", "1GiB"), "retention.ms: '1GiB' is not a duration");
  EXPECT_EQ(converted("retention.ms", "1M"), "retention.ms: '1M' is not a duration");
  EXPECT_EQ(converted("retention.ms", "-1ms"), "retention.ms: '-1ms' is not a duration");
  EXPECT_EQ(converted("retention.bytes", "7d"), "retention.bytes: '7d' is not a size");
  EXPECT_EQ(converted("retention.bytes", "99999999.5TiB"), "retention.bytes: '99999999.5TiB' is not a size");
  EXPECT_EQ(converted("log.retention.hours", "90m"), "log.retention.hours: '90m' is not a whole number of hours");
}

}  // namespace
}  // namespace moldau::tooling
