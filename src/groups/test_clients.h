// Test support: request builders, and simulated group members that track their member id and generation.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "groups/test_world.h"

namespace moldau::groups {

using protocol::HeartbeatRequest;
using protocol::HeartbeatResponse;
using protocol::JoinGroupRequest;
using protocol::JoinGroupResponse;
using protocol::LeaveGroupRequest;
using protocol::LeaveGroupResponse;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;
using protocol::OffsetDeleteRequest;
using protocol::OffsetDeleteResponse;
using protocol::SyncGroupRequest;
using protocol::SyncGroupResponse;
using FetchedGroup = protocol::OffsetFetchResponse::OffsetFetchResponseGroup;

// A version 1 subscription without user data or owned partitions.
inline Bytes subscription(const std::vector<std::string>& topics) {
  std::string text("\0\1", 2);
  const auto int32 = [&](uint32_t n) {
    for (int shift = 24; shift >= 0; shift -= 8) text += static_cast<char>(n >> shift);
  };
  int32(static_cast<uint32_t>(topics.size()));
  for (const std::string& topic : topics) {
    text += static_cast<char>(topic.size() >> 8);
    text += static_cast<char>(topic.size());
    text += topic;
  }
  int32(0xFFFF'FFFF);
  int32(0);
  return to_bytes(text);
}

// A client in a group. Tests may change its fields between requests to imitate any client.
struct Member {
  TestWorld& world;
  std::string group = "g";
  std::string client_id = "client";
  std::string id;
  int32_t generation = -1;
  std::optional<std::string> instance_id;
  int16_t join_version = 9;
  int32_t session_timeout_ms = 10'000;
  int32_t rebalance_timeout_ms = 60'000;
  std::string protocol_type = "consumer";
  std::vector<std::pair<std::string, Bytes>> protocols = {{"range", subscription({"t"})}};
  ReplyToken pending_token = 0;
  std::string leader;
  std::vector<std::string> seen_members;  // the member list from JoinGroup; leader only

  JoinGroupRequest join_request() const {
    JoinGroupRequest request;
    request.group_id = group;
    request.member_id = id;
    request.group_instance_id = instance_id;
    request.session_timeout_ms = session_timeout_ms;
    request.rebalance_timeout_ms = rebalance_timeout_ms;
    request.protocol_type = protocol_type;
    for (const auto& [name, metadata] : protocols) {
      auto& entry = request.protocols.emplace_back();
      entry.name = name;
      entry.metadata = metadata;
    }
    return request;
  }
  // Sends JoinGroup, retrying after MEMBER_ID_REQUIRED (version 4 and later), and leaves the request pending.
  void join() {
    pending_token = world.send(join_request(), join_version, client_id);
    if (!world.has_response(pending_token)) return;
    if (join_version < 4 || !id.empty() || instance_id) return;
    if (world.peek<JoinGroupResponse>(pending_token).error_code != ErrorCode::member_id_required) return;
    id = world.take_response<JoinGroupResponse>(pending_token).member_id;
    pending_token = world.send(join_request(), join_version, client_id);
  }
  bool joined() const { return world.has_response(pending_token); }
  JoinGroupResponse take_join_response() {
    auto response = world.take_response<JoinGroupResponse>(pending_token);
    if (response.error_code == ErrorCode::none) {
      id = response.member_id;
      generation = response.generation_id;
      leader = response.leader;
      seen_members.clear();
      for (const auto& entry : response.members) seen_members.push_back(entry.member_id);
    }
    return response;
  }
  bool is_leader() const { return leader == id; }

  SyncGroupRequest sync_request(const std::vector<std::pair<std::string, std::string>>& assignments = {}) const {
    SyncGroupRequest request;
    request.group_id = group;
    request.member_id = id;
    request.group_instance_id = instance_id;
    request.generation_id = generation;
    request.protocol_type = protocol_type;
    request.protocol_name = protocols.front().first;
    for (const auto& [member, assignment] : assignments) {
      auto& entry = request.assignments.emplace_back();
      entry.member_id = member;
      entry.assignment = to_bytes(assignment);
    }
    return request;
  }
  // Sends SyncGroup and leaves the request pending. A leader assigns "parts of <id>" to each known member.
  void sync() {
    std::vector<std::pair<std::string, std::string>> assignments;
    for (const std::string& member : seen_members) assignments.emplace_back(member, "parts of " + member);
    pending_token = world.send(sync_request(assignments), 5, client_id);
  }
  SyncGroupResponse take_sync_response() { return world.take_response<SyncGroupResponse>(pending_token); }

  ErrorCode heartbeat() {
    HeartbeatRequest request;
    request.group_id = group;
    request.member_id = id;
    request.group_instance_id = instance_id;
    request.generation_id = generation;
    return world.round_trip<HeartbeatResponse>(request, 4, client_id).error_code;
  }
  LeaveGroupResponse leave() {
    LeaveGroupRequest request;
    request.group_id = group;
    auto& entry = request.members.emplace_back();
    entry.member_id = id;
    entry.group_instance_id = instance_id;
    return world.round_trip<LeaveGroupResponse>(request, 5, client_id);
  }
  OffsetCommitRequest commit_request(const std::string& topic, int32_t partition, int64_t offset) const {
    OffsetCommitRequest request;
    request.group_id = group;
    request.member_id = id;
    request.group_instance_id = instance_id;
    request.generation_id_or_member_epoch = generation;
    auto& topic_entry = request.topics.emplace_back();
    topic_entry.name = topic;
    auto& entry = topic_entry.partitions.emplace_back();
    entry.partition_index = partition;
    entry.committed_offset = offset;
    return request;
  }
  ErrorCode commit(const std::string& topic, int32_t partition, int64_t offset, int16_t version = 9) {
    const auto response = world.round_trip<OffsetCommitResponse>(commit_request(topic, partition, offset), version);
    return response.topics.front().partitions.front().error_code;
  }
};

// Commits an offset in the producer's transaction. Returns the error code.
inline ErrorCode commit_in_transaction(const Member& member, int64_t producer_id, const std::string& topic,
                                       int32_t partition, int64_t offset) {
  TransactionalCommit commit;
  commit.request.group_id = member.group;
  commit.request.member_id = member.id;
  commit.request.group_instance_id = member.instance_id;
  commit.request.generation_id_or_member_epoch = member.generation;
  commit.request.producer_id = producer_id;
  commit.request.producer_epoch = 0;
  auto& topic_entry = commit.request.topics.emplace_back();
  topic_entry.name = topic;
  auto& entry = topic_entry.partitions.emplace_back();
  entry.partition_index = partition;
  entry.committed_offset = offset;
  const auto response = member.world.round_trip<protocol::TxnOffsetCommitResponse>(commit, 5);
  return response.topics.front().partitions.front().error_code;
}
inline protocol::TransactionMarker marker(int64_t producer_id, bool is_commit) {
  return {.producer_id = ProducerId(producer_id), .producer_epoch = ProducerEpoch(0), .is_commit = is_commit};
}
inline ErrorCode end_transaction(TestWorld& world, int64_t producer_id, bool is_commit) {
  return world.round_trip<WriteMarkerResult>(marker(producer_id, is_commit), 1).error_code;
}

inline OffsetFetchGroup fetch_request(const std::string& group, const std::string& topic,
                                      std::vector<int32_t> partitions, bool require_stable = false) {
  OffsetFetchGroup request;
  request.group.group_id = group;
  request.group.topics.emplace();
  auto& topic_entry = request.group.topics->emplace_back();
  topic_entry.name = topic;
  topic_entry.partition_indexes = std::move(partitions);
  request.require_stable = require_stable;
  return request;
}
inline int64_t committed(TestWorld& world, const std::string& group, const std::string& topic, int32_t partition,
                         bool require_stable = false) {
  const auto response = world.round_trip<FetchedGroup>(fetch_request(group, topic, {partition}, require_stable), 8);
  return response.topics.front().partitions.front().committed_offset;
}

// Joins all members, waits for the initial delay, and syncs them. The group becomes Stable, with the first member as
// leader.
inline void stabilize(TestWorld& world, const std::vector<Member*>& members) {
  for (Member* member : members) member->join();
  while (!members.front()->joined()) world.advance(500);
  for (Member* member : members) member->take_join_response();
  for (Member* member : members) member->sync();
  for (Member* member : members) member->take_sync_response();
}

}  // namespace moldau::groups
