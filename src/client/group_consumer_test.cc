#include "client/group_consumer.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>

#include "client/consumer_protocol.h"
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

const Uuid id_of_t(0, 7);

struct Range {
  int64_t first = 0;
  int64_t end = 0;
};

// Leads topic `t` and coordinates a group whose leader is the member under test. Each generation gets the next canned
// assignment; the last one repeats.
struct GroupBroker {
  std::vector<Range> logs;  // the offset range of each partition
  std::map<int32_t, int64_t> committed;
  std::deque<std::vector<int32_t>> assignments;
  std::deque<ErrorCode> heartbeat_refusals, commit_refusals;
  std::vector<std::string> events;  // joins and commits, in order

  void operator()(ScriptedConnection& connection, const ScriptedRequest& request) {
    switch (request.key) {
      case ApiKey::api_versions:
        return connection.answer(request, all_api_versions());
      case ApiKey::metadata:
        return connection.answer(request, metadata());
      case ApiKey::find_coordinator:
        return connection.answer(request, only_coordinator());
      case ApiKey::join_group: {
        events.emplace_back("join");
        protocol::JoinGroupResponse response;
        response.member_id = response.leader = "member";
        response.protocol_name = "range";
        response.members.emplace_back().member_id = "member";
        response.members.back().metadata = encode_subscription({"t"});
        return connection.answer(request, response);
      }
      case ApiKey::sync_group: {
        std::vector<TopicPartition> given;
        for (const int32_t partition : assignments.front()) given.emplace_back("t", partition);
        if (assignments.size() > 1) assignments.pop_front();
        protocol::SyncGroupResponse response;
        response.assignment = encode_assignment(given);
        return connection.answer(request, response);
      }
      case ApiKey::heartbeat: {
        protocol::HeartbeatResponse response;
        response.error_code = take(heartbeat_refusals);
        return connection.answer(request, response);
      }
      case ApiKey::leave_group:
        events.emplace_back("leave");
        return connection.answer(request, protocol::LeaveGroupResponse{});
      case ApiKey::offset_fetch:
        return connection.answer(request, offsets());
      case ApiKey::offset_commit:
        return connection.answer(request, commit(decode<protocol::OffsetCommitRequest>(request)));
      case ApiKey::list_offsets:
        return connection.answer(request, list(decode<protocol::ListOffsetsRequest>(request)));
      case ApiKey::fetch:
        return fetch(connection, request);
      default:
        return connection.end();
    }
  }

  protocol::MetadataResponse metadata() const {
    protocol::MetadataResponse response = only_topic(id_of_t);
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
      auto& one = topic.partitions.emplace_back();
      one.partition_index = partition;
      one.committed_offset = offset;
    }
    return response;
  }

  protocol::OffsetCommitResponse commit(const protocol::OffsetCommitRequest& request) {
    const ErrorCode refusal = take(commit_refusals);
    protocol::OffsetCommitResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    for (const auto& one : request.topics.at(0).partitions) {
      topic.partitions.emplace_back().partition_index = one.partition_index;
      topic.partitions.back().error_code = refusal;
      if (refusal != ErrorCode::none) continue;
      committed[one.partition_index] = one.committed_offset;
      events.push_back(fmt::format("commit {}:{}", one.partition_index, one.committed_offset));
    }
    return response;
  }

  protocol::ListOffsetsResponse list(const protocol::ListOffsetsRequest& request) const {
    protocol::ListOffsetsResponse response;
    auto& topic = response.topics.emplace_back();
    topic.name = "t";
    for (const auto& asked : request.topics.at(0).partitions) {
      const Range& log = logs.at(static_cast<size_t>(asked.partition_index));
      auto& one = topic.partitions.emplace_back();
      one.partition_index = asked.partition_index;
      one.offset = asked.timestamp == earliest_offset ? log.first : log.end;
    }
    return response;
  }

  void fetch(ScriptedConnection& connection, const ScriptedRequest& request) const {
    const auto asked = decode<protocol::FetchRequest>(request);
    protocol::FetchResponse response;
    auto& topic = response.responses.emplace_back();
    topic.topic_id = id_of_t;
    std::deque<Bytes> batches;  // the response refers to them
    for (const auto& wanted : asked.topics.at(0).partitions) {
      const Range& log = logs.at(static_cast<size_t>(wanted.partition));
      auto& one = topic.partitions.emplace_back();
      one.partition_index = wanted.partition;
      if (wanted.fetch_offset < log.first || wanted.fetch_offset > log.end)
        one.error_code = ErrorCode::offset_out_of_range;
      else if (wanted.fetch_offset < log.end) {
        protocol::BatchBuilder builder({.base_offset = Offset(wanted.fetch_offset)});
        for (int64_t offset = wanted.fetch_offset; offset < log.end; ++offset)
          builder.append(1000, std::nullopt, as_bytes("x"));
        one.records = protocol::Records(batches.emplace_back(builder.finish()));
      }
    }
    connection.answer(request, response);
  }
};

using GroupStory = std::function<task<void>(GroupConsumer&)>;

task<void> live(ScriptedEnvironment& environment, const GroupStory& story, GroupConsumerOptions options) {
  ClusterOptions cluster_options;
  cluster_options.bootstrap = {{"script", 9092}};
  cluster_options.retry_backoff_ms = 1;
  Cluster cluster(environment, cluster_options);
  {
    GroupConsumer consumer(cluster, std::move(options));
    co_await story(consumer);
  }
  co_await cluster.close();
}

// Heartbeats are always due, and periodic commits never are.
const GroupConsumerOptions default_options{
    .group_id = "g", .topic = "t", .heartbeat_interval_ms = 0, .commit_interval_ms = 3'600'000};

void consume(GroupBroker& broker, const GroupStory& story, const GroupConsumerOptions& options = default_options) {
  ScriptedEnvironment environment(
      [&broker](ScriptedConnection& connection, const ScriptedRequest& request) { broker(connection, request); });
  environment.run([&]() -> task<void> { return live(environment, story, options); });
}

// Polls once, marks everything as processed, and returns the fetched ranges as "partition:first-last".
task<std::vector<std::string>> read_once(GroupConsumer& consumer) {
  std::vector<std::string> read;
  const auto stayed = co_await consumer.stay();
  EXPECT_TRUE(stayed) << (stayed ? "" : stayed.error().to_string());
  const auto fetched = co_await consumer.poll(1);
  EXPECT_TRUE(fetched) << (fetched ? "" : fetched.error().to_string());
  if (!fetched) co_return read;
  for (const FetchedPartition& one : *fetched) {
    if (one.records.empty()) continue;
    read.push_back(
        fmt::format("{}:{}-{}", one.partition.partition, one.records.front().offset, one.records.back().offset));
    consumer.done(one.partition, one.next_offset);
  }
  std::ranges::sort(read);
  co_return read;
}

TEST(GroupConsumer, starts_at_committed_offsets_and_commits_reset_positions) {
  for (const bool from_first : {false, true}) {
    GroupBroker broker{.logs = {{0, 5}, {2, 9}}, .committed = {{0, 3}}, .assignments = {{0, 1}}};
    GroupConsumerOptions options = default_options;
    options.begins_at_first_record = from_first;
    consume(
        broker,
        [from_first](GroupConsumer& consumer) -> task<void> {
          const auto read = co_await read_once(consumer);
          if (from_first)
            EXPECT_THAT(read, ElementsAre("0:3-4", "1:2-8"));
          else
            EXPECT_THAT(read, ElementsAre("0:3-4"));
        },
        options);
    // The partition's next owner must not start at a later offset.
    EXPECT_THAT(broker.events, ElementsAre("join", from_first ? "commit 1:2" : "commit 1:9"));
  }
}

TEST(GroupConsumer, commits_processed_offsets_before_rejoining_and_leaving) {
  GroupBroker broker{.logs = {{0, 5}, {0, 5}},
                     .committed = {{0, 0}, {1, 0}},
                     .assignments = {{0, 1}, {1}},
                     .heartbeat_refusals = {ErrorCode::rebalance_in_progress}};
  consume(broker, [&broker](GroupConsumer& consumer) -> task<void> {
    EXPECT_THAT(co_await read_once(consumer), ElementsAre("0:0-4", "1:0-4"));
    broker.logs[1].end = 7;
    EXPECT_THAT(co_await read_once(consumer), ElementsAre("1:5-6"));
    EXPECT_EQ(consumer.assignments(), 2);
    EXPECT_TRUE(co_await consumer.leave(consumer.cluster()));
  });
  EXPECT_THAT(broker.events, ElementsAre("join", "commit 0:5", "commit 1:5", "join", "commit 1:7", "leave"));
}

// For example, the member was removed from the group while its output was blocked.
TEST(GroupConsumer, resumes_after_processed_records_when_commit_is_rejected) {
  std::vector<std::string> told;
  GroupConsumerOptions options = default_options;
  options.tell = [&told](const std::string& what) { told.push_back(what); };
  GroupBroker broker{.logs = {{0, 5}, {0, 5}},
                     .committed = {{0, 0}, {1, 0}},
                     .assignments = {{0, 1}, {1}},
                     .heartbeat_refusals = {ErrorCode::unknown_member_id},
                     .commit_refusals = {ErrorCode::unknown_member_id}};
  consume(
      broker,
      [&broker](GroupConsumer& consumer) -> task<void> {
        EXPECT_EQ((co_await read_once(consumer)).size(), 2U);
        broker.logs[1].end = 7;
        EXPECT_THAT(co_await read_once(consumer), ElementsAre("1:5-6"));
        EXPECT_TRUE(co_await consumer.leave(consumer.cluster()));
      },
      options);
  EXPECT_EQ(broker.committed.at(1), 7);
  ASSERT_EQ(told.size(), 1U);
  EXPECT_THAT(told[0], HasSubstr("t-0 was reassigned to another member before offset 5 was committed"));
}

TEST(GroupConsumer, resets_to_log_start_when_committed_offset_is_out_of_range) {
  std::vector<std::string> told;
  GroupConsumerOptions options = default_options;
  options.begins_at_first_record = true;
  options.tell = [&told](const std::string& what) { told.push_back(what); };
  GroupBroker broker{.logs = {{10, 15}, {0, 2}}, .committed = {{0, 4}, {1, 0}}, .assignments = {{0, 1}}};
  consume(
      broker,
      [](GroupConsumer& consumer) -> task<void> {
        EXPECT_THAT(co_await read_once(consumer), ElementsAre("1:0-1"));
        EXPECT_THAT(co_await read_once(consumer), ElementsAre("0:10-14"));
      },
      options);
  EXPECT_THAT(told, ElementsAre("t-0: offset 4 is out of range; resetting to offset 10"));
}

TEST(GroupConsumer, consumes_added_partitions_from_the_beginning) {
  GroupBroker broker{.logs = {{0, 5}}, .assignments = {{0}, {0, 1}}};
  GroupConsumerOptions options = default_options;
  options.new_partitions_interval_ms = 0;
  consume(
      broker,
      [&broker](GroupConsumer& consumer) -> task<void> {
        EXPECT_THAT(co_await read_once(consumer), IsEmpty());  // only new records
        broker.logs.push_back({0, 3});
        EXPECT_THAT(co_await read_once(consumer), ElementsAre("1:0-2"));
      },
      options);
}

}  // namespace
}  // namespace moldau::client
