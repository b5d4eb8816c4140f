#include "client/groups/group_consumer.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>

#include "client/groups/consumer_protocol.h"
#include "client/scripted_broker_for_test.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/join_group_response.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/messages/sync_group_response.h"

namespace moldau::client {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const Uuid test_topic_id(0, 7);

struct OffsetRange {
  int64_t first = 0;
  int64_t end = 0;
};

// A fake broker that leads topic `t` and coordinates a group whose leader is the member under test. Each generation
// gets the next canned assignment; the last assignment is repeated.
struct GroupBroker {
  std::vector<OffsetRange> logs;  // the offset range of each partition
  std::map<int32_t, int64_t> committed;
  std::deque<std::vector<int32_t>> assignments;
  std::deque<ErrorCode> heartbeat_errors, commit_errors;
  std::vector<std::string> events;  // joins and commits, in order

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions:
        return connection.respond(request, all_api_versions());
      case ApiKey::metadata:
        return connection.respond(request, metadata());
      case ApiKey::find_coordinator:
        return connection.respond(request, scripted_coordinator());
      case ApiKey::join_group: {
        events.emplace_back("join");
        protocol::JoinGroupResponse response;
        response.member_id = response.leader = "member";
        response.protocol_name = "range";
        response.members.emplace_back().member_id = "member";
        response.members.back().metadata = encode_subscription({"t"});
        return connection.respond(request, response);
      }
      case ApiKey::sync_group: {
        std::vector<TopicPartition> assignment;
        for (const int32_t partition : assignments.front()) assignment.emplace_back("t", partition);
        if (assignments.size() > 1) assignments.pop_front();
        protocol::SyncGroupResponse response;
        response.assignment = encode_assignment(assignment);
        return connection.respond(request, response);
      }
      case ApiKey::heartbeat: {
        protocol::HeartbeatResponse response;
        response.error_code = next_injected_error(heartbeat_errors);
        return connection.respond(request, response);
      }
      case ApiKey::leave_group:
        events.emplace_back("leave");
        return connection.respond(request, protocol::LeaveGroupResponse{});
      case ApiKey::offset_fetch:
        return connection.respond(request, offsets());
      case ApiKey::offset_commit:
        return connection.respond(request, commit(decode<protocol::OffsetCommitRequest>(request)));
      case ApiKey::list_offsets:
        return connection.respond(request, list(decode<protocol::ListOffsetsRequest>(request)));
      case ApiKey::fetch:
        return fetch(connection, request);
      default:
        return connection.close_from_broker();
    }
  }

  protocol::MetadataResponse metadata() const {
    protocol::MetadataResponse response = single_topic_metadata(test_topic_id);
    auto& partitions = response.topics.front().partitions;
    partitions.resize(logs.size(), partitions.front());
    for (size_t i = 0; i < logs.size(); ++i) partitions[i].partition_index = static_cast<int32_t>(i);
    return response;
  }

  protocol::OffsetFetchResponse offsets() const {
    protocol::OffsetFetchResponse response;
    auto& topic = response.groups.emplace_back().topics.emplace_back();
    topic.name = "t";
    for (const auto& [partition, offset] : committed) {
      auto& entry = topic.partitions.emplace_back();
      entry.partition_index = partition;
      entry.committed_offset = offset;
    }
    return response;
  }

  protocol::OffsetCommitResponse commit(const protocol::OffsetCommitRequest& request) {
    const ErrorCode error = next_injected_error(commit_errors);
    protocol::OffsetCommitResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    for (const auto& entry : request.topics.at(0).partitions) {
      topic.partitions.emplace_back().partition_index = entry.partition_index;
      topic.partitions.back().error_code = error;
      if (error != ErrorCode::none) continue;
      committed[entry.partition_index] = entry.committed_offset;
      events.push_back(fmt::format("commit {}:{}", entry.partition_index, entry.committed_offset));
    }
    return response;
  }

  protocol::ListOffsetsResponse list(const protocol::ListOffsetsRequest& request) const {
    protocol::ListOffsetsResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    for (const auto& query : request.topics.at(0).partitions) {
      const OffsetRange& log = logs.at(static_cast<size_t>(query.partition_index));
      auto& entry = topic.partitions.emplace_back();
      entry.partition_index = query.partition_index;
      entry.offset = query.timestamp == earliest_offset ? log.first : log.end;
    }
    return response;
  }

  void fetch(ScriptedConnection& connection, const ScriptedRequest& request) const {
    const auto fetch_request = decode<protocol::FetchRequest>(request);
    protocol::FetchResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = test_topic_id;
    std::deque<Bytes> batches;  // owns the record bytes that the response points to
    for (const auto& query : fetch_request.topics.at(0).partitions) {
      const OffsetRange& log = logs.at(static_cast<size_t>(query.partition));
      auto& entry = topic.partitions.emplace_back();
      entry.partition_index = query.partition;
      if (query.fetch_offset < log.first || query.fetch_offset > log.end)
        entry.error_code = ErrorCode::offset_out_of_range;
      else if (query.fetch_offset < log.end) {
        protocol::BatchBuilder builder({.base_offset = Offset(query.fetch_offset)});
        for (int64_t offset = query.fetch_offset; offset < log.end; ++offset)
          builder.append(1000, std::nullopt, as_bytes("x"));
        entry.records = protocol::Records(batches.emplace_back(builder.finish()));
      }
    }
    connection.respond(request, response);
  }
};

using GroupScenario = std::function<task<void>(GroupConsumer&)>;

task<void> run_consumer(ScriptedEnvironment& environment, const GroupScenario& scenario, GroupConsumerOptions options) {
  ClusterOptions cluster_options;
  cluster_options.bootstrap = {{"script", 9092}};
  cluster_options.retry_backoff_ms = 1;
  Cluster cluster(environment, cluster_options);
  {
    GroupConsumer consumer(cluster, std::move(options));
    co_await scenario(consumer);
  }
  co_await cluster.close();
}

// With these options, a heartbeat is always due and a periodic commit is never due.
const GroupConsumerOptions default_options{
    .group_id = "g", .topics = {"t"}, .heartbeat_interval_ms = 0, .commit_interval_ms = 3'600'000};

void consume(GroupBroker& broker, const GroupScenario& scenario,
             const GroupConsumerOptions& options = default_options) {
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  environment.run([&]() -> task<void> { return run_consumer(environment, scenario, options); });
}

// Polls once, marks everything as processed, and returns the fetched ranges as "partition:first-last".
task<std::vector<std::string>> poll_once(GroupConsumer& consumer) {
  std::vector<std::string> ranges;
  const auto active = co_await consumer.ensure_active();
  EXPECT_TRUE(active) << (active ? "" : active.error().to_string());
  const auto fetched = co_await consumer.poll(1);
  EXPECT_TRUE(fetched) << (fetched ? "" : fetched.error().to_string());
  if (!fetched) co_return ranges;
  for (const FetchedPartition& entry : *fetched) {
    if (entry.records.empty()) continue;
    ranges.push_back(
        fmt::format("{}:{}-{}", entry.partition.partition, entry.records.front().offset, entry.records.back().offset));
    consumer.mark_processed(entry.partition, entry.next_offset);
  }
  std::ranges::sort(ranges);
  co_return ranges;
}

TEST(GroupConsumer, starts_at_committed_offsets_and_commits_reset_positions) {
  for (const bool use_earliest : {false, true}) {
    GroupBroker broker{.logs = {{0, 5}, {2, 9}}, .committed = {{0, 3}}, .assignments = {{0, 1}}};
    GroupConsumerOptions options = default_options;
    options.reset_to_earliest = use_earliest;
    consume(
        broker,
        [use_earliest](GroupConsumer& consumer) -> task<void> {
          const auto ranges = co_await poll_once(consumer);
          if (use_earliest)
            EXPECT_THAT(ranges, ElementsAre("0:3-4", "1:2-8"));
          else
            EXPECT_THAT(ranges, ElementsAre("0:3-4"));
        },
        options);
    // The reset position is committed, so that the partition's next owner does not start at a later offset.
    EXPECT_THAT(broker.events, ElementsAre("join", use_earliest ? "commit 1:2" : "commit 1:9"));
  }
}

TEST(GroupConsumer, commits_processed_offsets_before_rejoining_and_leaving) {
  GroupBroker broker{.logs = {{0, 5}, {0, 5}},
                     .committed = {{0, 0}, {1, 0}},
                     .assignments = {{0, 1}, {1}},
                     .heartbeat_errors = {ErrorCode::rebalance_in_progress}};
  consume(broker, [&broker](GroupConsumer& consumer) -> task<void> {
    EXPECT_THAT(co_await poll_once(consumer), ElementsAre("0:0-4", "1:0-4"));
    broker.logs[1].end = 7;
    EXPECT_THAT(co_await poll_once(consumer), ElementsAre("1:5-6"));
    EXPECT_EQ(consumer.assignment_count(), 2);
    EXPECT_TRUE(co_await consumer.leave(consumer.cluster()));
  });
  EXPECT_THAT(broker.events, ElementsAre("join", "commit 0:5", "commit 1:5", "join", "commit 1:7", "leave"));
}

// A commit is rejected if, for example, the member's session expired while the application was blocked on its output.
TEST(GroupConsumer, resumes_after_processed_records_when_commit_is_rejected) {
  std::vector<std::string> warnings;
  GroupConsumerOptions options = default_options;
  options.on_warning = [&warnings](const std::string& message) { warnings.push_back(message); };
  GroupBroker broker{.logs = {{0, 5}, {0, 5}},
                     .committed = {{0, 0}, {1, 0}},
                     .assignments = {{0, 1}, {1}},
                     .heartbeat_errors = {ErrorCode::unknown_member_id},
                     .commit_errors = {ErrorCode::unknown_member_id}};
  consume(
      broker,
      [&broker](GroupConsumer& consumer) -> task<void> {
        EXPECT_EQ((co_await poll_once(consumer)).size(), 2U);
        broker.logs[1].end = 7;
        EXPECT_THAT(co_await poll_once(consumer), ElementsAre("1:5-6"));
        EXPECT_TRUE(co_await consumer.leave(consumer.cluster()));
      },
      options);
  EXPECT_EQ(broker.committed.at(1), 7);
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_THAT(warnings[0], HasSubstr("t-0 was reassigned to another member before offset 5 was committed"));
}

TEST(GroupConsumer, resets_to_log_start_when_committed_offset_is_out_of_range) {
  std::vector<std::string> warnings;
  GroupConsumerOptions options = default_options;
  options.reset_to_earliest = true;
  options.on_warning = [&warnings](const std::string& message) { warnings.push_back(message); };
  GroupBroker broker{.logs = {{10, 15}, {0, 2}}, .committed = {{0, 4}, {1, 0}}, .assignments = {{0, 1}}};
  consume(
      broker,
      [](GroupConsumer& consumer) -> task<void> {
        EXPECT_THAT(co_await poll_once(consumer), ElementsAre("1:0-1"));
        EXPECT_THAT(co_await poll_once(consumer), ElementsAre("0:10-14"));
      },
      options);
  EXPECT_THAT(warnings, ElementsAre("t-0: offset 4 is out of range; resetting to offset 10"));
}

TEST(GroupConsumer, consumes_added_partitions_from_the_beginning) {
  GroupBroker broker{.logs = {{0, 5}}, .assignments = {{0}, {0, 1}}};
  GroupConsumerOptions options = default_options;
  options.partition_check_interval_ms = 0;
  consume(
      broker,
      [&broker](GroupConsumer& consumer) -> task<void> {
        EXPECT_THAT(co_await poll_once(consumer), IsEmpty());  // starts at the latest offset
        broker.logs.push_back({0, 3});
        EXPECT_THAT(co_await poll_once(consumer), ElementsAre("1:0-2"));
      },
      options);
}

}  // namespace
}  // namespace moldau::client
