#include "client/groups/consumer_membership.h"

#include <algorithm>

namespace moldau::client {

using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ErrorCode;

namespace {

constexpr int32_t leave_epoch = -1;

bool is_membership_lost(ErrorCode code) {
  return code == ErrorCode::fenced_member_epoch || code == ErrorCode::unknown_member_id ||
         code == ErrorCode::group_id_not_found || code == ErrorCode::fenced_instance_id;
}

}  // namespace

ConsumerMembership::ConsumerMembership(Cluster& cluster, ConsumerMembershipOptions options)
    : cluster_(cluster), options_(std::move(options)) {
  const auto random = [this] { return static_cast<int64_t>(cluster_.environment().random()); };
  member_id_ = Uuid{random(), random()}.to_string();
}

ConsumerGroupHeartbeatRequest ConsumerMembership::next_heartbeat() const {
  ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  request.member_epoch = epoch_;
  request.instance_id = options_.instance_id;
  if (needs_full_heartbeat_) {
    request.rebalance_timeout_ms = options_.rebalance_timeout_ms;
    request.subscribed_topic_names = options_.topics;
    request.server_assignor = options_.assignor;
  }
  if (!needs_full_heartbeat_ && !owned_changed_) return request;
  auto& topics = request.topic_partitions.emplace();
  for (const auto& [topic_id, partition] : owned_) {
    if (topics.empty() || topics.back().topic_id != topic_id) topics.emplace_back().topic_id = topic_id;
    topics.back().partitions.push_back(partition);
  }
  return request;
}

// Does not use Cluster::call_coordinator, which would resend an incremental heartbeat. After a lost response, the next
// heartbeat must include all fields (KIP-848).
task<client_result<ConsumerMembership::Response>> ConsumerMembership::send_heartbeat() {
  MOLDAU_CO_TRY(const BrokerPtr coordinator, co_await cluster_.coordinator(options_.group_id));
  auto decoded = co_await coordinator->call<Response>(next_heartbeat());
  if (!decoded) co_return fail(std::move(decoded).error());
  const Response& response = decoded->message;
  if (should_retry(response.error_code))
    co_return fail(server_error(response.error_code, "heartbeat to group " + options_.group_id));
  co_return std::move(decoded->message);
}

task<client_result<ConsumerMembership::AssignmentChange>> ConsumerMembership::maybe_heartbeat() {
  const bool is_due = runtime::Shard::current().now_us() - last_heartbeat_us_ >= heartbeat_interval_ms_ * 1000;
  if (epoch_ > 0 && !needs_full_heartbeat_ && !owned_changed_ && !is_due) co_return AssignmentChange::none;
  const int64_t deadline_us = cluster_.retry_deadline_us();
  while (true) {
    const int64_t sent_us = runtime::Shard::current().now_us();
    auto response = co_await send_heartbeat();
    if (response) {
      if (response->error_code == ErrorCode::none) last_heartbeat_us_ = sent_us;
      co_return co_await handle_response(*response);
    }
    needs_full_heartbeat_ = true;
    cluster_.invalidate_coordinator(options_.group_id);
    if (!should_retry(response.error()) || !co_await cluster_.back_off(deadline_us))
      co_return fail(std::move(response).error());
  }
}

task<client_result<ConsumerMembership::AssignmentChange>> ConsumerMembership::handle_response(
    const Response& response) {
  if (is_membership_lost(response.error_code) && epoch_ > 0) co_return reset_membership();
  if (response.error_code != ErrorCode::none)
    co_return fail(server_error(response.error_code, "ConsumerGroupHeartbeat failed for group " + options_.group_id,
                                response.error_message ? *response.error_message : std::string_view{}));
  epoch_ = response.member_epoch;
  heartbeat_interval_ms_ = response.heartbeat_interval_ms;
  needs_full_heartbeat_ = owned_changed_ = false;
  if (response.assignment) {
    assigned_.clear();
    for (const auto& topic : response.assignment->topic_partitions)
      for (const int32_t partition : topic.partitions) assigned_.emplace(topic.topic_id, partition);
    auto resolved = co_await resolve_topic_names();
    needs_full_heartbeat_ = !resolved;  // the response to a full heartbeat repeats the assignment
    if (!resolved) co_return fail(std::move(resolved).error());
  }
  co_return assigned_ == owned_ ? AssignmentChange::none : AssignmentChange::assigned;
}

ConsumerMembership::AssignmentChange ConsumerMembership::reset_membership() {
  epoch_ = 0;
  assigned_.clear();
  owned_.clear();
  needs_full_heartbeat_ = true;
  return AssignmentChange::lost;
}

task<client_result<>> ConsumerMembership::resolve_topic_names() {
  const auto is_known = [this](const auto& partition) { return topic_names_.contains(partition.first); };
  if (std::ranges::all_of(assigned_, is_known)) co_return client_result<>{};
  for (const std::string& name : options_.topics) {
    cluster_.invalidate_topic(name);  // the topic may have been recreated with a new id
    const auto topic = co_await cluster_.topic(name);
    if (topic)
      topic_names_[(*topic)->id] = name;
    else if (topic.error().code != ErrorCode::unknown_topic_or_partition)
      co_return fail(Error(topic.error()));
  }
  co_return client_result<>{};
}

void ConsumerMembership::acknowledge_assignment() {
  owned_changed_ = owned_changed_ || owned_ != assigned_;
  owned_ = assigned_;
}

std::vector<TopicPartition> ConsumerMembership::assignment() const {
  std::vector<TopicPartition> partitions;
  for (const auto& [topic_id, partition] : assigned_)
    if (const auto name = topic_names_.find(topic_id); name != topic_names_.end())
      partitions.push_back({name->second, partition});
  std::ranges::sort(partitions);
  return partitions;
}

task<client_result<>> ConsumerMembership::leave() {
  if (epoch_ == 0) co_return client_result<>{};
  ConsumerGroupHeartbeatRequest request;
  request.group_id = options_.group_id;
  request.member_id = member_id_;
  request.instance_id = options_.instance_id;
  request.member_epoch = options_.instance_id ? static_leave_epoch : leave_epoch;
  reset_membership();
  MOLDAU_CO_TRY(auto decoded, co_await cluster_.call_coordinator<Response>(
                                  options_.group_id, std::move(request),
                                  [](const Response& response) { return response.error_code; }));
  const ErrorCode code = decoded.message.error_code;
  if (code != ErrorCode::none && !is_membership_lost(code))
    co_return fail(server_error(code, "cannot leave group " + options_.group_id));
  co_return client_result<>{};
}

}  // namespace moldau::client
