// Test support: a KIP-848 consumer that behaves like the Java client. It revokes partitions before acknowledging the
// revocation, and reports its owned partitions only when they have changed.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "groups/test_world.h"

namespace moldau::groups {

struct ConsumerClient {
  using Request = protocol::ConsumerGroupHeartbeatRequest;
  using Response = protocol::ConsumerGroupHeartbeatResponse;
  using OwnedPartitions = std::set<std::pair<Uuid, int32_t>>;

  TestWorld& world;
  std::string id;
  std::string group = "g";
  std::vector<std::string> topics = {"t"};
  std::optional<std::string> regex = std::nullopt;
  std::optional<std::string> instance_id = std::nullopt;
  std::optional<std::string> assignor = std::nullopt;
  int32_t rebalance_timeout_ms = 60'000;
  int32_t epoch = 0;
  OwnedPartitions owned{};
  bool must_report_owned = false;  // `owned` has changed since the last heartbeat

  Request request() const {
    Request request;
    request.group_id = group;
    request.member_id = id;
    request.member_epoch = epoch;
    request.instance_id = instance_id;
    if (epoch == 0) {
      request.rebalance_timeout_ms = rebalance_timeout_ms;
      request.subscribed_topic_names = topics;
      request.subscribed_topic_regex = regex;
      request.server_assignor = assignor;
    }
    if (epoch == 0 || must_report_owned) {
      request.topic_partitions.emplace();
      for (const auto& [topic_id, partition] : owned) {
        auto& topics_owned = *request.topic_partitions;
        if (topics_owned.empty() || topics_owned.back().topic_id != topic_id)
          topics_owned.emplace_back().topic_id = topic_id;
        topics_owned.back().partitions.push_back(partition);
      }
    }
    return request;
  }
  ReplyToken send() { return world.send(ConsumerHeartbeat{request()}, 1, "client"); }
  // Handles a response. A fenced client drops all of its partitions and rejoins with the next heartbeat.
  void handle_response(const Response& response) {
    must_report_owned = false;
    if (response.error_code != ErrorCode::none) {
      const bool is_fenced = response.error_code == ErrorCode::fenced_member_epoch ||
                             response.error_code == ErrorCode::unknown_member_id ||
                             response.error_code == ErrorCode::group_id_not_found;
      if (is_fenced) reset_membership();
      return;
    }
    epoch = response.member_epoch;
    if (!response.assignment) return;
    OwnedPartitions assigned;
    for (const auto& topic : response.assignment->topic_partitions)
      for (const int32_t partition : topic.partitions) assigned.emplace(topic.topic_id, partition);
    must_report_owned = assigned != owned;
    owned = std::move(assigned);
  }
  Response heartbeat() {
    const auto response = world.take_response<Response>(send());
    handle_response(response);
    return response;
  }
  Response leave(int32_t with_epoch = -1) {
    Request leave_request;
    leave_request.group_id = group;
    leave_request.member_id = id;
    leave_request.member_epoch = with_epoch;
    leave_request.instance_id = instance_id;
    const auto response = world.round_trip<Response>(ConsumerHeartbeat{leave_request}, 1);
    reset_membership();
    return response;
  }
  void reset_membership() {
    epoch = 0;
    owned.clear();
    must_report_owned = false;
  }
};

// Has every client send `rounds` heartbeats, five seconds apart. The default is enough for the group to stabilize.
inline void run_heartbeats(TestWorld& world, const std::vector<ConsumerClient*>& clients, int rounds = 12) {
  for (int i = 0; i < rounds; ++i) {
    world.advance(5'000);
    for (ConsumerClient* client : clients) client->heartbeat();
  }
}

}  // namespace moldau::groups
