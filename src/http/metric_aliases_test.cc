#include "http/metric_aliases.h"

#include <gtest/gtest.h>

namespace moldau::http {
namespace {

TEST(MetricAliases, alias_copies_metric_with_kafka_exporter_labels) {
  std::vector<MetricFamily> families{
      {.name = "moldau_group_lag_records",
       .help = "Records that a group has not read.",
       .kind = MetricKind::gauge,
       .samples = {{.labels = {{"group", "billing"}, {"topic", "orders"}, {"partition", "0"}}, .value = 7}}},
      {.name = "moldau_heap_bytes",
       .help = "Bytes of the heap.",
       .kind = MetricKind::gauge,
       .samples = {{.value = 1}}}};
  add_metric_aliases(families);
  ASSERT_EQ(families.size(), 3u);
  EXPECT_EQ(families[0].samples[0].labels[0].first, "group");
  EXPECT_EQ(families[2].name, "kafka_consumergroup_lag");
  EXPECT_EQ(families[2].samples[0].value, 7);
  EXPECT_EQ(families[2].samples[0].labels,
            (MetricLabels{{"consumergroup", "billing"}, {"topic", "orders"}, {"partition", "0"}}));
}

TEST(MetricAliases, report_records_per_topic_and_in_total_like_kafka) {
  std::vector<MetricFamily> families{{.name = "moldau_partition_records_total",
                                      .help = "Records appended.",
                                      .kind = MetricKind::counter,
                                      .samples = {{.labels = {{"topic", "orders"}, {"partition", "0"}}, .value = 7},
                                                  {.labels = {{"topic", "orders"}, {"partition", "1"}}, .value = 1},
                                                  {.labels = {{"topic", "clicks"}, {"partition", "0"}}, .value = 4}}}};
  add_metric_aliases(families);
  const MetricFamily& records = families.at(1);
  EXPECT_EQ(records.name, "kafka_server_brokertopicmetrics_messagesin_total");
  ASSERT_EQ(records.samples.size(), 3u);
  EXPECT_EQ(records.samples[0].labels, (MetricLabels{{"topic", "orders"}}));
  EXPECT_EQ(records.samples[0].value, 8);
  EXPECT_EQ(records.samples[2].labels, MetricLabels{});
  EXPECT_EQ(records.samples[2].value, 12);
}

}  // namespace
}  // namespace moldau::http
