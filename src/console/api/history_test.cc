#include "console/api/history.h"

#include <gtest/gtest.h>

#include <cmath>
#include <set>

namespace moldau::console {
namespace {

// Topics with one partition each, and the group "g", sampled every ten seconds.
struct SampledCluster {
  History history;
  int64_t time_ms = 0;
  std::map<std::string, int64_t> ends;  // -1 if the leader does not respond
  std::map<std::string, int64_t> commits;
  server::OffsetSample::Latencies produce{};

  std::set<std::string> asleep{};

  void sample() {
    auto image = std::make_shared<metadata::MetadataImage>();
    server::OffsetSample sample{.produce = produce};
    for (const auto& [name, end] : ends) {
      auto topic = std::make_shared<metadata::Topic>();
      topic->name = name;
      topic->partitions = {{.index = 0, .leader_epoch = 0}};
      topic->id = {1, static_cast<int64_t>(std::hash<std::string>()(name))};
      image->topic_ids.insert_or_assign(name, topic->id);
      image->topics_by_id.insert_or_assign(topic->id, topic);
      ++image->partition_count;
      if (end >= 0 && !asleep.contains(name)) sample.logs.push_back({.topic = topic.get(), .high_watermark = end});
    }
    for (const auto& [topic, offset] : commits) sample.readers.push_back({"g", topic, {{.offset = offset}}});
    sample.is_sparse = !asleep.empty();
    for (const server::OffsetSample::Log& log : sample.logs)
      if (sample.is_sparse) sample.topics.push_back(log.topic);
    sample.image = std::move(image);
    history.record(std::move(sample), time_ms += 10'000);
  }
  [[nodiscard]] size_t rings() const {
    size_t count = 0;
    for (const auto& [name, topic] : history.topics()) count += topic.produced.has_ring() ? 1u : 0u;
    return count;
  }
};

TEST(History, computes_rates_and_lag_since_the_baseline) {
  SampledCluster cluster{.ends = {{"orders", 1000}, {"__consumer_offsets", 0}}, .commits = {{"orders", 900}}};
  cluster.sample();
  EXPECT_TRUE(cluster.history.totals().empty());
  cluster.ends = {{"orders", 1500}, {"new", 30}, {"__consumer_offsets", 70}};
  cluster.commits["orders"] = 1100;
  cluster.sample();
  const History::Totals& totals = cluster.history.totals().at(0);
  EXPECT_EQ(totals.produced, 53);
  EXPECT_EQ(totals.consumed, 20);
  EXPECT_EQ(totals.lag, 400);
  EXPECT_EQ(cluster.history.find_topic("orders")->produced.at(0), 50);
  EXPECT_EQ(cluster.history.find_group("g")->at("orders").lag.at(0), 400);
}

TEST(History, shows_no_gap_while_a_topic_sleeps_and_no_spike_when_it_wakes) {
  SampledCluster cluster{.ends = {{"orders", 0}, {"quiet", 5000}}, .asleep = {"quiet"}};
  cluster.sample();
  cluster.asleep = {"orders"};
  cluster.sample();
  EXPECT_EQ(cluster.history.totals().at(0).produced, 0);
  EXPECT_TRUE(cluster.history.totals().at(0).is_complete);
  cluster.ends["quiet"] += 100;
  cluster.sample();
  EXPECT_EQ(cluster.history.totals().at(1).produced, 10);
}

TEST(History, shows_a_gap_and_no_spike_when_a_leader_does_not_respond) {
  SampledCluster cluster{.commits = {{"orders", 0}}};
  for (const int64_t end : {0, 100, -1, 300, 400}) {
    cluster.ends["orders"] = end;
    cluster.sample();
  }
  const Series& produced = cluster.history.find_topic("orders")->produced;
  EXPECT_EQ(produced.at(0), 10);
  EXPECT_TRUE(std::isnan(produced.at(1)) && std::isnan(produced.at(2)));
  EXPECT_EQ(produced.at(3), 10);
  EXPECT_TRUE(std::isnan(cluster.history.find_group("g")->at("orders").lag.at(1)));
  EXPECT_FALSE(cluster.history.totals().at(1).is_complete);
}

TEST(History, new_partition_that_is_not_open_yet_is_no_gap) {
  SampledCluster cluster;
  cluster.sample();
  cluster.ends["new"] = -1;
  cluster.sample();
  EXPECT_TRUE(cluster.history.totals().back().is_complete);
}

TEST(History, keeps_one_hour_and_frees_idle_series) {
  SampledCluster cluster{.ends = {{"idle", 5}, {"once", 0}}};
  cluster.sample();
  cluster.ends["once"] = 10;
  for (int i = 0; i < 360; ++i) cluster.sample();
  EXPECT_EQ(cluster.rings(), 1u);
  EXPECT_EQ(cluster.history.find_topic("once")->produced.at(cluster.history.first_point()), 1);
  cluster.sample();
  EXPECT_EQ(cluster.history.totals().size(), 360u);
  EXPECT_EQ(cluster.rings(), 0u);
}

TEST(History, keeps_the_busiest_series_and_exact_totals) {
  SampledCluster cluster;
  cluster.sample();
  for (int i = 1; i <= 1200; ++i) cluster.ends[std::to_string(i)] = 10 * i;
  cluster.sample();
  EXPECT_EQ(cluster.rings(), History::max_series);
  EXPECT_EQ(cluster.history.totals().back().produced, 1200 * 1201 / 2);
  EXPECT_EQ(cluster.history.find_topic("201")->produced.at(0), 201);
  EXPECT_TRUE(std::isnan(cluster.history.find_topic("200")->produced.at(0))) << "not kept is not 0";
  cluster.ends["1"] += 90'000;
  cluster.sample();
  EXPECT_EQ(cluster.rings(), History::max_series);
  EXPECT_TRUE(std::isnan(cluster.history.find_topic("1")->produced.at(0)));
  EXPECT_EQ(cluster.history.find_topic("1")->produced.at(1), 9000);
}

TEST(History, latency_covers_only_the_requests_since_the_previous_point) {
  const auto bucket = [](uint64_t us) { return static_cast<size_t>(LatencyHistogram::bucket_of(us)); };
  SampledCluster cluster;
  cluster.produce[bucket(5'000'000)] = 1000;
  cluster.sample();
  cluster.produce[bucket(1000)] = 98;
  cluster.produce[bucket(30'000)] = 2;
  cluster.sample();
  EXPECT_NEAR(cluster.history.totals().back().produce.median, 1.1, 0.1);
  EXPECT_NEAR(cluster.history.totals().back().produce.p99, 33, 3);
  cluster.sample();
  EXPECT_TRUE(std::isnan(cluster.history.totals().back().produce.median));
}

}  // namespace
}  // namespace moldau::console
