#include "client/groups/group_membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "client/groups/consumer_protocol.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/sync_group_request.h"
#include "protocol/messages/sync_group_response.h"

namespace moldau::client {

using protocol::ErrorCode;
using protocol::HeartbeatResponse;
using protocol::JoinGroupResponse;
using protocol::LeaveGroupResponse;
using protocol::SyncGroupResponse;

namespace {

constexpr const char* protocol_type = "consumer";
constexpr const char* assignor_name = "range";

template <class Response>
ErrorCode code_of(const Response& response) {
  return response.error_code;
}

// Since LeaveGroup version 3, each leaving member has its own error code.
ErrorCode leave_group_error(const LeaveGroupResponse& response) {
  if (response.error_code != ErrorCode::none || response.members.empty()) return response.error_code;
  return response.members.front().error_code;
}

bool requires_rejoin(ErrorCode code) {
  return code == ErrorCode::rebalance_in_progress || code == ErrorCode::illegal_generation ||
         code == ErrorCode::unknown_member_id || code == ErrorCode::member_id_required;
}

}  // namespace

void GroupMembership::on_error(ErrorCode code) {
  has_joined_ = false;
  if (code == ErrorCode::unknown_member_id || code == ErrorCode::fenced_instance_id) member_id_.clear();
}

task<client_result<>> GroupMembership::join() {
  const int64_t deadline_us = cluster_.retry_deadline_us();
  has_joined_ = false;
  while (true) {
    auto join_result = co_await join_once();
    if (join_result) co_return join_result;
    const Error& error = join_result.error();
    const bool is_retriable = error.kind != Error::Kind::server || requires_rejoin(error.code) || should_retry(error);
    if (!is_retriable) co_return join_result;
    // KIP-394: the first join only obtains a member id, so retry without backoff.
    if (error.code == ErrorCode::member_id_required) continue;
    if (!co_await cluster_.back_off(deadline_us)) co_return join_result;
  }
}

task<client_result<>> GroupMembership::join_once() {
  protocol::JoinGroupRequest request;
  request.group_id = options_.group_id;
  request.session_timeout_ms = options_.session_timeout_ms;
  request.rebalance_timeout_ms = options_.rebalance_timeout_ms;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = protocol_type;
  auto& supported_protocol = request.protocols.emplace_back();
  supported_protocol.name = assignor_name;
  supported_protocol.metadata = encode_subscription(options_.topics);
  MOLDAU_CO_TRY(auto response, co_await cluster_.call_coordinator<JoinGroupResponse>(
                                   options_.group_id, std::move(request), code_of<JoinGroupResponse>, INT16_MAX,
                                   options_.rebalance_timeout_ms));
  const JoinGroupResponse& join_response = response.message;
  if (const ErrorCode code = code_of(join_response); code != ErrorCode::none) {
    on_error(code);
    if (code == ErrorCode::member_id_required) member_id_ = join_response.member_id;
    co_return fail(server_error(code, "cannot join group " + options_.group_id));
  }
  member_id_ = join_response.member_id;
  generation_ = join_response.generation_id;
  is_leader_ = join_response.leader == member_id_;
  assignment_.clear();
  co_return co_await sync(join_response);
}

task<client_result<std::map<std::string, int32_t>>> GroupMembership::count_partitions(
    const std::vector<Subscriber>& subscribers) {
  std::map<std::string, int32_t> counts;
  for (const Subscriber& entry : subscribers) {
    for (const std::string& name : entry.topics) {
      if (counts.contains(name)) continue;
      cluster_.invalidate_topic(name);  // the cached partition count may be stale
      const auto topic = co_await cluster_.topic(name);
      if (topic)
        counts[name] = static_cast<int32_t>((*topic)->partitions.size());
      else if (topic.error().code != ErrorCode::unknown_topic_or_partition)
        co_return fail(Error(topic.error()));
    }
  }
  co_return counts;
}

task<client_result<>> GroupMembership::sync(const JoinGroupResponse& join_response) {
  protocol::SyncGroupRequest request;
  request.group_id = options_.group_id;
  request.generation_id = join_response.generation_id;
  request.member_id = join_response.member_id;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = protocol_type;
  request.protocol_name = join_response.protocol_name.value_or(std::string(assignor_name));
  if (join_response.leader == join_response.member_id && !join_response.skip_assignment) {
    std::vector<Subscriber> subscribers;
    for (const auto& member : join_response.members)
      subscribers.push_back({.member_id = member.member_id,
                             .instance_id = member.group_instance_id,
                             .topics = decode_subscription(member.metadata)});
    MOLDAU_CO_TRY(const auto counts, co_await count_partitions(subscribers));
    for (const auto& [member_id, partitions] : assign_ranges(std::move(subscribers), counts)) {
      auto& entry = request.assignments.emplace_back();
      entry.member_id = member_id;
      entry.assignment = encode_assignment(partitions);
    }
  }
  MOLDAU_CO_TRY(auto response, co_await cluster_.call_coordinator<SyncGroupResponse>(
                                   options_.group_id, std::move(request), code_of<SyncGroupResponse>, INT16_MAX,
                                   options_.rebalance_timeout_ms));
  if (const ErrorCode code = code_of(response.message); code != ErrorCode::none) {
    on_error(code);
    co_return fail(server_error(code, "cannot get an assignment in group " + options_.group_id));
  }
  assignment_ = decode_assignment(response.message.assignment);
  has_joined_ = true;
  last_heartbeat_us_ = runtime::Shard::current().now_us();
  co_return client_result<>{};
}

task<client_result<bool>> GroupMembership::maybe_heartbeat() {
  if (!has_joined_) co_return false;
  const int64_t now_us = runtime::Shard::current().now_us();
  if (now_us - last_heartbeat_us_ < options_.heartbeat_interval_ms * 1000) co_return true;
  protocol::HeartbeatRequest request;
  request.group_id = options_.group_id;
  request.generation_id = generation_;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  MOLDAU_CO_TRY(auto response, co_await cluster_.call_coordinator<HeartbeatResponse>(
                                   options_.group_id, std::move(request), code_of<HeartbeatResponse>));
  last_heartbeat_us_ = now_us;
  const ErrorCode code = code_of(response.message);
  if (code == ErrorCode::none) co_return true;
  on_error(code);
  if (requires_rejoin(code)) co_return false;
  co_return fail(server_error(code, "heartbeat failed for group " + options_.group_id));
}

task<client_result<>> GroupMembership::leave_via(Cluster& cluster) {
  if (member_id_.empty()) co_return client_result<>{};
  protocol::LeaveGroupRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  auto& member = request.members.emplace_back();
  member.member_id = member_id_;
  member.group_instance_id = options_.instance_id;
  on_error(ErrorCode::unknown_member_id);
  MOLDAU_CO_TRY(auto response, co_await cluster.call_coordinator<LeaveGroupResponse>(
                                   options_.group_id, std::move(request), leave_group_error));
  const ErrorCode code = leave_group_error(response.message);
  if (code != ErrorCode::none && code != ErrorCode::unknown_member_id)  // an unknown member has already left
    co_return fail(server_error(code, "cannot leave group " + options_.group_id));
  co_return client_result<>{};
}

}  // namespace moldau::client
