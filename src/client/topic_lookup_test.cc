// Tests that a topic's metadata is requested once regardless of its partition count, and that stale leader epochs are
// ignored.
#include <gtest/gtest.h>

#include "client/fetcher.h"
#include "client/offsets.h"
#include "client/scripted_broker_for_test.h"
#include "protocol/messages/metadata_response.h"

namespace moldau::client {
namespace {

constexpr int32_t partition_count = 50;

// A broker with the topic `t`, all of whose partitions have the same leader, or none (-1).
struct MetadataBroker {
  int32_t leader_id = -1;
  int metadata_requests = 0;
  int32_t leader_epoch = 0;
  Uuid topic_id;

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    if (request.key == protocol::ApiKey::api_versions) return connection.respond(request, all_api_versions());
    ASSERT_EQ(request.key, protocol::ApiKey::metadata);
    ++metadata_requests;
    protocol::MetadataResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    topic.topic_id = topic_id;
    for (int32_t index = 0; index < partition_count; ++index) {
      auto& partition = topic.partitions.emplace_back();
      partition.partition_index = index;
      partition.leader_id = leader_id;
      partition.leader_epoch = leader_epoch;
    }
    connection.respond(request, response);
  }
};

void run(MetadataBroker& broker, std::function<task<void>(Cluster&)> work) {
  ScriptedEnvironment environment([&](auto& connection, const auto& request) { broker(connection, request); });
  const auto work_and_close = [](runtime::Environment& env, auto& operation) -> task<void> {
    Cluster cluster(env, {.retry_timeout_ms = 0, .retry_backoff_ms = 1});
    co_await operation(cluster);
    co_await cluster.close();
  };
  environment.run([&] { return work_and_close(environment, work); });
}

task<void> look_up_twice(Cluster& cluster) {
  const auto first = co_await cluster.topic("t");
  const auto second = co_await cluster.topic("t");
  EXPECT_TRUE(first && second && *first == *second);
}

task<void> find_all_offsets(Cluster& cluster) {
  std::vector<OffsetQuery> queries;
  for (int32_t index = 0; index < partition_count; ++index) queries.push_back({{"t", index}, latest_offset});
  const auto found = co_await find_offsets(cluster, queries);
  EXPECT_TRUE(found && found->size() == partition_count);
}

task<void> poll_all_partitions(Cluster& cluster) {
  Fetcher fetcher(cluster, {});
  for (int32_t index = 0; index < partition_count; ++index) fetcher.assign({"t", index}, 0);
  const auto fetched = co_await fetcher.poll(0);
  EXPECT_TRUE(fetched && fetched->size() == partition_count);
}

task<void> expect_leader(Cluster& cluster, int32_t leader_id) {
  cluster.invalidate_topic("t");
  const auto topic = co_await cluster.topic("t");
  EXPECT_TRUE(topic && (*topic)->partitions.back().leader_id == leader_id);
}

TEST(TopicLookup, older_leader_epoch_is_accepted_only_for_recreated_topic) {
  MetadataBroker broker{.leader_id = 2, .leader_epoch = 5, .topic_id = Uuid{1, 1}};
  run(broker, [&broker](Cluster& cluster) -> task<void> {
    co_await expect_leader(cluster, 2);
    broker.leader_id = 1;
    broker.leader_epoch = 4;
    co_await expect_leader(cluster, 2);
    broker.topic_id = Uuid{1, 2};
    co_await expect_leader(cluster, 1);
  });
}

TEST(TopicLookup, cached_topic_is_not_refetched_or_copied) {
  MetadataBroker broker{.leader_id = 1};
  run(broker, look_up_twice);
  EXPECT_EQ(broker.metadata_requests, 1);
}

TEST(TopicLookup, find_offsets_sends_one_metadata_request_per_topic) {
  MetadataBroker broker;
  run(broker, find_all_offsets);
  EXPECT_EQ(broker.metadata_requests, 1);
}

TEST(TopicLookup, poll_sends_one_metadata_request_per_topic) {
  MetadataBroker broker;
  run(broker, poll_all_partitions);
  EXPECT_EQ(broker.metadata_requests, 1);
}

}  // namespace

}  // namespace moldau::client
