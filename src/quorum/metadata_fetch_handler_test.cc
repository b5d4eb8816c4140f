// Tests for replicating a controller's metadata log to other nodes.
#include "quorum/metadata_fetch_handler.h"

#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "quorum/observer_for_test.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::quorum {
namespace {

using replicas::create;
using replicas::Machine;

const metadata::MetadataImage& image_of(TestBroker& node) { return *node.broker().replicas.first_shard().image; }

task<void> poll(Observer& observer, int64_t& response_time_us) {
  (void)co_await observer.fetch(30'000);
  response_time_us = runtime::Shard::current().now_us();
}

task<void> fetch_log_then_long_poll(TestBroker& node) {
  Observer observer(node, 7);
  const auto first = co_await observer.fetch();
  EXPECT_EQ(first.error_code, ErrorCode::fenced_leader_epoch) << "the observer does not know the leader epoch yet";
  EXPECT_EQ(first.current_leader.leader_id, 1);
  co_await create(node, "t", 3);
  co_await observer.fetch_to_end();
  EXPECT_TRUE(same_content(observer.image(), image_of(node)));
  EXPECT_EQ(observer.high_watermark, observer.end);

  // A fetch at the log end offset waits for the next record.
  int64_t response_time_us = 0;
  runtime::Scope polls;
  const int64_t request_time_us = runtime::Shard::current().now_us();
  polls.spawn(poll(observer, response_time_us));
  co_await runtime::sleep_ms(2000);
  EXPECT_EQ(response_time_us, 0);
  co_await create(node, "u", 1);
  co_await polls.join();
  EXPECT_LT(response_time_us - request_time_us, 3'000'000);
  EXPECT_NE(observer.image().find_topic("u"), nullptr);

  // A fetch with a stale high watermark returns immediately, even without records (KIP-1166).
  observer.high_watermark = observer.high_watermark - 1;
  const int64_t before_us = runtime::Shard::current().now_us();
  EXPECT_EQ((co_await observer.fetch(30'000)).high_watermark, observer.end.value());
  EXPECT_LT(runtime::Shard::current().now_us() - before_us, 1'000'000);
}

TEST(MetadataFetchHandler, serves_whole_log_then_long_polls) { server::with_broker(fetch_log_then_long_poll); }

// Returns the response's only partition, and checks that the response includes the leader endpoint.
task<FetchResponse::PartitionData> fetch_partition(Observer& observer, FetchRequest request) {
  const FetchResponse response = co_await observer.send(std::move(request));
  EXPECT_EQ(response.node_endpoints.at(0).host, "10.0.0.1");
  EXPECT_EQ(response.node_endpoints.at(0).port, 9093);
  co_return response.responses.at(0).partitions.at(0);
}

task<void> send_invalid_fetches(TestBroker& node) {
  Observer observer(node, 7);
  (void)co_await observer.fetch();
  co_await observer.fetch_to_end();
  FetchRequest request = observer.request();
  request.cluster_id = "another";
  EXPECT_EQ((co_await observer.send(request)).error_code, ErrorCode::inconsistent_cluster_id);
  request = observer.request();
  request.topics[0].topic_id = {7, 7};
  EXPECT_EQ((co_await observer.send(request)).error_code, ErrorCode::invalid_request);

  request = observer.request();
  ++request.topics[0].partitions[0].current_leader_epoch;
  EXPECT_EQ((co_await fetch_partition(observer, request)).error_code, ErrorCode::unknown_leader_epoch);
  request = observer.request();
  request.topics[0].partitions[0].fetch_offset = -1;
  EXPECT_EQ((co_await fetch_partition(observer, request)).error_code, ErrorCode::invalid_request);

  // The fetch offset is past the leader's log end offset.
  request = observer.request(30'000);
  request.topics[0].partitions[0].fetch_offset += 5;
  const auto diverging = (co_await fetch_partition(observer, request)).diverging_epoch;
  EXPECT_EQ(diverging.end_offset, observer.end.value());
  EXPECT_EQ(diverging.epoch, observer.last_epoch.value());
}

TEST(MetadataFetchHandler, error_responses_include_current_leader) { server::with_broker(send_invalid_fetches); }

task<protocol::DescribeQuorumResponse::PartitionData> describe_quorum(TestBroker& node) {
  protocol::DescribeQuorumRequest request;
  request.topics.push_back({"__cluster_metadata", {{0, {}}}, {}});
  const auto response = co_await node.send<protocol::DescribeQuorumResponse>(std::move(request));
  co_return response.topics.at(0).partitions.at(0);
}

task<void> list_observers(TestBroker& node) {
  EXPECT_TRUE((co_await describe_quorum(node)).observers.empty());
  Observer observer(node, 7);
  (void)co_await observer.fetch();
  co_await observer.fetch_to_end();
  const auto observers = (co_await describe_quorum(node)).observers;
  EXPECT_EQ(observers.size(), 1U);
  if (observers.empty()) co_return;
  EXPECT_EQ(observers[0].replica_id, 7);
  EXPECT_EQ(observers[0].log_end_offset, observer.end.value());
  EXPECT_GT(observers[0].last_caught_up_timestamp, 0);
  co_await runtime::sleep_ms(301'000);
  EXPECT_TRUE((co_await describe_quorum(node)).observers.empty());
}

TEST(MetadataFetchHandler, fetching_node_is_listed_as_observer) { Machine().run(list_observers, {}); }

task<raft::Snapshot> download_snapshot(TestBroker& node, raft::SnapshotId id, LeaderEpoch leader_epoch) {
  TestBroker connection = connect_to_controller(node);
  Bytes bytes;
  int64_t size_bytes = 1;
  while (static_cast<int64_t>(bytes.size()) < size_bytes) {
    FetchSnapshotRequest request;
    request.max_bytes = 1000;
    auto& topic = request.topics.emplace_back();
    topic.name = "__cluster_metadata";
    auto& partition_request = topic.partitions.emplace_back();
    partition_request.current_leader_epoch = leader_epoch.value();
    partition_request.snapshot_id.end_offset = id.end_offset.value();
    partition_request.snapshot_id.epoch = id.epoch.value();
    partition_request.position = static_cast<int64_t>(bytes.size());
    const auto response = co_await connection.send<FetchSnapshotResponse>(std::move(request));
    const auto& chunk = response.topics.at(0).partitions.at(0);
    EXPECT_EQ(chunk.error_code, ErrorCode::none);
    if (chunk.error_code != ErrorCode::none) co_return raft::Snapshot{};
    size_bytes = chunk.size;
    bytes.insert(bytes.end(), chunk.unaligned_records.bytes.begin(), chunk.unaligned_records.bytes.end());
  }
  auto snapshot = raft::read_snapshot(bytes);
  EXPECT_TRUE(snapshot.has_value()) << snapshot.error();
  co_return std::move(*snapshot);
}

task<void> start_from_snapshot(TestBroker& node) {
  for (int i = 0; i < 40; ++i) co_await create(node, fmt::format("topic-{}", i), 2);
  co_await runtime::sleep_ms(60'000);  // the controller writes snapshots periodically
  co_await create(node, "later", 1);

  Observer observer(node, 7);
  (void)co_await observer.fetch();
  const auto snapshot_id = (co_await observer.fetch(30'000)).snapshot_id;
  const raft::SnapshotId id{Offset(snapshot_id.end_offset), LeaderEpoch(snapshot_id.epoch)};
  EXPECT_GT(id.end_offset, Offset(0));
  if (id.end_offset <= Offset(0)) co_return;
  observer.load_snapshot(id, co_await download_snapshot(node, id, observer.leader_epoch));
  EXPECT_EQ(observer.image().find_topic("later"), nullptr);
  co_await observer.fetch_to_end();
  EXPECT_TRUE(same_content(observer.image(), image_of(node)));
}

TEST(MetadataFetchHandler, redirects_new_follower_to_latest_snapshot) {
  Machine().run(start_from_snapshot, {"metadata.log.max.record.bytes.between.snapshots=5000"});
}

// --- full disk ---

// Fetches continuously, even while an append is being flushed.
task<void> fetch_until(Observer& observer, const bool& is_done) {
  (void)co_await observer.fetch();
  runtime::Signal timer;
  while (!is_done) {
    EXPECT_LT((co_await observer.fetch()).diverging_epoch.end_offset, 0) << "fetched records that were rolled back";
    (void)co_await timer.wait_until(runtime::Shard::current().now_us() + 20);
  }
}

// An append that runs out of disk space is rolled back, and its offsets are reused.
TEST(MetadataFetchHandler, never_serves_records_that_may_be_rolled_back) {
  Machine machine;
  machine.run(
      [&](TestBroker& node) -> task<void> {
        Observer observer(node, 7);
        bool is_done = false;
        runtime::Scope fetch_tasks;
        fetch_tasks.spawn(fetch_until(observer, is_done));
        for (uint64_t free_bytes = 0; free_bytes < 3000; free_bytes += 23) {
          machine.node.disk.capacity_bytes = machine.node.disk.used_bytes() + free_bytes;
          protocol::CreateTopicsRequest request;
          request.topics.push_back({fmt::format("topic-{}", free_bytes), 1, 1, {}, {}, {}});
          (void)co_await node.send<protocol::CreateTopicsResponse>(std::move(request));
          machine.node.disk.capacity_bytes = UINT64_MAX;
        }
        is_done = true;
        co_await fetch_tasks.join();
        co_await observer.fetch_to_end();
        Observer new_observer(node, 8);
        co_await new_observer.fetch_to_end();
        EXPECT_EQ(observer.log, new_observer.log);
      },
      {"log.dirs=/a", "metadata.log.dir=/a"});
}

}  // namespace
}  // namespace moldau::quorum
