// Test support: a Kafka Streams thread. Like the Java client, it revokes tasks before acknowledging the revocation.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "groups/streams/streams_group.h"
#include "groups/test_world.h"

namespace moldau::groups {

using StreamsRequest = protocol::StreamsGroupHeartbeatRequest;
using StreamsResponse = protocol::StreamsGroupHeartbeatResponse;

inline StreamsRequest::TopicInfo internal_topic_info(const std::string& name) {
  StreamsRequest::TopicInfo topic;
  topic.name = name;
  return topic;
}

// Subtopology 0 reads `lines` and writes `words`; subtopology 1 counts the words.
inline StreamsRequest::Topology word_count() {
  StreamsRequest::Subtopology split;
  split.subtopology_id = "0";
  split.source_topics = {"lines"};
  split.repartition_sink_topics = {"words"};
  StreamsRequest::Subtopology count;
  count.subtopology_id = "1";
  count.repartition_source_topics = {internal_topic_info("words")};
  count.state_changelog_topics = {internal_topic_info("counts")};
  StreamsRequest::Topology topology;
  topology.subtopologies = {split, count};
  return topology;
}

// Disables the initial rebalance delay and the assignment interval.
inline GroupConfig no_delay_streams_config() {
  GroupConfig config;
  config.streams.initial_rebalance_delay_ms.value = 0;
  config.streams.assignment_interval_ms.value = 0;
  return config;
}

struct StreamsClient {
  TestWorld& world;
  std::string id;
  std::string process = id;
  std::optional<std::string> instance_id = std::nullopt;
  StreamsRequest::Topology topology = word_count();
  int32_t epoch = 0;
  Tasks owned{};
  StreamsResponse last_response{};

  StreamsRequest request() const {
    StreamsRequest request;
    request.group_id = "g";
    request.member_id = id;
    request.member_epoch = epoch;
    request.instance_id = instance_id;
    put_tasks(request.active_tasks.emplace(), owned.active);
    put_tasks(request.standby_tasks.emplace(), owned.standby);
    put_tasks(request.warmup_tasks.emplace(), owned.warmup);
    if (epoch == 0) {
      request.rebalance_timeout_ms = 60'000;
      request.process_id = process;
      request.topology = topology;
    }
    return request;
  }
  // Handles a response. After an error, the client drops all its tasks and rejoins.
  void handle_response(const StreamsResponse& response) {
    last_response = response;
    epoch = response.member_epoch;
    if (response.error_code != ErrorCode::none) {
      epoch = 0;
      owned = {};
    } else if (response.active_tasks) {
      owned = {tasks_in(*response.active_tasks), tasks_in(*response.standby_tasks), tasks_in(*response.warmup_tasks)};
    }
  }
  ErrorCode heartbeat() {
    handle_response(world.round_trip<StreamsHeartbeatResult>(request(), 1).response);
    return last_response.error_code;
  }
  ErrorCode leave(int32_t member_epoch = leave_epoch) {
    StreamsRequest leave_request;
    leave_request.group_id = "g";
    leave_request.member_id = id;
    leave_request.member_epoch = member_epoch;
    leave_request.instance_id = instance_id;
    epoch = 0;
    owned = {};
    return world.round_trip<StreamsHeartbeatResult>(leave_request, 1).response.error_code;
  }
  // The status codes in the last response.
  [[nodiscard]] std::vector<StreamsStatus> statuses() const {
    std::vector<StreamsStatus> codes;
    for (const auto& status : last_response.status.value_or(std::vector<StreamsResponse::Status>{}))
      codes.push_back(static_cast<StreamsStatus>(status.status_code));
    return codes;
  }
};

}  // namespace moldau::groups
