#include "http/series_limiter.h"

#include <gtest/gtest.h>

#include <map>

namespace moldau::http {
namespace {

using Values = std::map<std::string, double>;

MetricFamily family_of(std::string name, const std::string& label, const Values& values) {
  MetricFamily family{.name = std::move(name)};
  family.kind = family.name.ends_with("_total") ? MetricKind::counter : MetricKind::gauge;
  for (const auto& [subject, value] : values) family.samples.push_back({.labels = {{label, subject}}, .value = value});
  return family;
}

Values values_of(const MetricFamily& family) {
  Values values;
  for (const MetricSample& sample : family.samples) values[sample.labels.front().second] += sample.value;
  return values;
}

TEST(SeriesLimiter, keeps_unhealthy_and_large_topics_and_sums_the_rest) {
  std::vector families{family_of("moldau_log_size_bytes", "topic", {{"a", 1}, {"b", 2}, {"large", 90}, {"sick", 0}}),
                       family_of("kafka_cluster_partition_underminisr", "topic", {{"a", 0}, {"sick", 1}}),
                       family_of("kafka_client_records", "topic", {{"a", 7}})};
  SeriesLimiter({.topics = 2}).apply(families);
  EXPECT_EQ(values_of(families[0]), (Values{{"large", 90}, {"sick", 0}, {"(other)", 3}}));
  EXPECT_EQ(values_of(families[2]), (Values{{"a", 7}}));
  EXPECT_EQ(values_of(families.back()), (Values{{"topic", 2}, {"group", 0}}));
}

TEST(SeriesLimiter, counter_of_the_rest_never_falls_and_loses_no_increase) {
  SeriesLimiter limiter({.topics = 1});
  const auto scrape = [&limiter](const Values& values) {
    std::vector families{family_of("moldau_partition_received_bytes_total", "topic", values)};
    limiter.apply(families);
    return values_of(families[0]);
  };
  EXPECT_EQ(scrape({{"a", 100}, {"b", 90}, {"c", 5}}), (Values{{"a", 100}, {"(other)", 95}}));
  EXPECT_EQ(scrape({{"a", 101}, {"b", 150}, {"c", 5}}), (Values{{"a", 101}, {"(other)", 155}})) << "b is not twice a";
  EXPECT_EQ(scrape({{"a", 102}, {"b", 250}, {"c", 5}}), (Values{{"b", 250}, {"(other)", 256}}));
  EXPECT_EQ(scrape({{"b", 300}, {"c", 6}}), (Values{{"b", 300}, {"(other)", 257}})) << "a was deleted";
}

TEST(SeriesLimiter, keeps_lagging_groups_and_reports_the_largest_lag_of_the_rest) {
  std::vector families{
      family_of("moldau_group_lag_seconds", "group",
                {{"live", 700}, {"old", 9000}, {"older", 9900}, {"x", 800}, {"y", 0}}),
      family_of("moldau_group_members", "group", {{"live", 1}, {"old", 0}, {"older", 0}, {"x", 0}, {"y", 3}})};
  SeriesLimiter({.group_series = 4}).apply(families);
  EXPECT_EQ(values_of(families[0]), (Values{{"live", 700}, {"older", 9900}, {"(other)", 9000}}));
  EXPECT_EQ(values_of(families[1]), (Values{{"live", 1}, {"older", 0}, {"(other)", 3}}));
  EXPECT_EQ(values_of(families.back()), (Values{{"topic", 0}, {"group", 3}}));
}

TEST(SeriesLimiter, sums_partitions_before_it_omits_a_group) {
  std::vector<MetricFamily> families{{.name = "moldau_group_lag_records", .kind = MetricKind::gauge}};
  for (const char* partition : {"0", "1", "2"})
    families[0].samples.push_back({.labels = {{"group", "g"}, {"topic", "t"}, {"partition", partition}}, .value = 5});
  SeriesLimiter({.group_series = 2}).apply(families);
  ASSERT_EQ(families[0].samples.size(), 1u);
  EXPECT_EQ(values_of(families[0]), (Values{{"g", 15}}));
}

}  // namespace
}  // namespace moldau::http
