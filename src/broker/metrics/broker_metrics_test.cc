#include "broker/metrics/broker_metrics.h"

#include <gtest/gtest.h>

namespace moldau::broker {
namespace {

// A two-broker cluster with the topic `orders`. The local broker, 1, leads partition 0, which is under-replicated, and
// follows partition 1.
struct MetricsFixture {
  BrokerStats stats{.broker_id = 1, .replicas = {.all = 2, .leaders = 1, .under_replicated = 1}};

  MetricsFixture() {
    auto topic = std::make_shared<metadata::Topic>();
    topic->name = "orders";
    topic->partitions = {{.index = 0, .replicas = {1, 2}, .isr = {1}, .leader = 1},
                         {.index = 1, .replicas = {1, 2}, .isr = {1, 2}, .leader = 2}};
    // One partition per shard.
    stats.logs = {{{.topic = topic.get(),
                    .state = &topic->partitions[0],
                    .size_bytes = 100,
                    .high_watermark = 7,
                    .is_leader = true,
                    .is_under_replicated = true}},
                  {{.topic = topic.get(), .state = &topic->partitions[1], .size_bytes = 20, .high_watermark = 5}}};
    auto image = std::make_shared<metadata::MetadataImage>();
    image->topics_by_id.insert_or_assign(topic->id, topic);
    stats.image = std::move(image);
  }
  // Formats each sample of a metric as its label values followed by its value.
  std::string series(std::string_view name, SeriesGranularity granularity = SeriesGranularity::partitions) const {
    std::string text;
    for (const MetricFamily& family : broker_metrics(stats, granularity)) {
      if (family.name != name) continue;
      for (const MetricSample& sample : family.samples) {
        for (const auto& [label, value] : sample.labels) text += value + " ";
        text += std::to_string(static_cast<int64_t>(sample.value)) + "; ";
      }
    }
    return text;
  }
};

TEST(BrokerMetrics, kafka_exporter_metrics_cover_only_leaders_and_native_metrics_all_replicas) {
  const MetricsFixture fixture;
  EXPECT_EQ(fixture.series("moldau_log_size_bytes"), "orders 0 100; orders 1 20; ");
  EXPECT_EQ(fixture.series("moldau_partitions"), "2; ");
  EXPECT_EQ(fixture.series("moldau_under_replicated_partitions"), "1; ");
  EXPECT_EQ(fixture.series("kafka_topic_partition_current_offset"), "orders 0 7; ");
  EXPECT_EQ(fixture.series("kafka_topic_partition_in_sync_replica"), "orders 0 1; ");
  EXPECT_EQ(fixture.series("kafka_topic_partitions"), "orders 2; ") << "reported by the leader of partition 0";
}

TEST(BrokerMetrics, can_be_aggregated_by_topic) {
  const MetricsFixture fixture;
  EXPECT_EQ(fixture.series("moldau_log_size_bytes", SeriesGranularity::topics), "orders 120; ");
  EXPECT_EQ(fixture.series("kafka_topic_partition_leader", SeriesGranularity::topics), "")
      << "broker ids cannot be summed";
}

TEST(BrokerMetrics, omit_an_unknown_lag_and_the_sum_that_it_belongs_to) {
  MetricsFixture fixture;
  fixture.stats.offsets = {
      {.group = "billing", .topic = "orders", .partition = 0, .offset = 4, .lag = {{.records = 3}}},
      {.group = "billing", .topic = "orders", .partition = 9, .offset = 2}};
  EXPECT_EQ(fixture.series("moldau_group_committed_offset"), "billing orders 0 4; billing orders 9 2; ");
  EXPECT_EQ(fixture.series("moldau_group_lag_records"), "billing orders 0 3; ");
  EXPECT_EQ(fixture.series("kafka_consumergroup_current_offset_sum"), "billing orders 6; ");
  EXPECT_EQ(fixture.series("kafka_consumergroup_lag_sum"), "");
  fixture.stats.offsets.back().set_lag(5, 0);
  EXPECT_EQ(fixture.series("kafka_consumergroup_lag_sum"), "billing orders 8; ");
}

}  // namespace
}  // namespace moldau::broker
