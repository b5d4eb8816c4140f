#include "cli/cluster/balancer_lock.h"

#include "balancer/executor.h"
#include "client/groups/groups.h"
#include "protocol/messages/heartbeat_request.h"
#include "protocol/messages/heartbeat_response.h"
#include "protocol/messages/join_group_request.h"
#include "protocol/messages/join_group_response.h"
#include "protocol/messages/leave_group_request.h"
#include "protocol/messages/leave_group_response.h"
#include "protocol/messages/sync_group_request.h"
#include "protocol/messages/sync_group_response.h"

namespace moldau::cli {

using balancer::lock_group;
using protocol::ErrorCode;

namespace {

template <class Response, class Request>
auto call_lock_coordinator(client::Cluster& cluster, Request request, const std::string& member_id) {
  request.group_id = lock_group;
  request.member_id = member_id;
  return cluster.call_coordinator<Response>(
      std::string(lock_group), std::move(request), [](const Response& response) { return response.error_code; },
      INT16_MAX, BalancerLock::session_timeout_ms);
}

}  // namespace

BalancerLock::BalancerLock(const Context& context, client::Cluster& cluster, Purpose purpose)
    : context_(context),
      cluster_(cluster),
      purpose_(purpose),
      protocol_name_(purpose == Purpose::drain ? "drain" : std::to_string(cluster.environment().random())) {}

task<client::client_result<>> BalancerLock::acquire(StopRequest& stop) {
  const int64_t deadline_ms = runtime::Shard::current().now_ms() + session_timeout_ms + 2000;
  while (!stop.is_requested) {
    const auto is_held = co_await try_hold();
    if (stop.is_requested) break;
    if (!is_held) warn(context_, "continuing without the lock against other balancers: " + is_held.error().message);
    if (!is_held || *is_held || runtime::Shard::current().now_ms() >= deadline_ms) {
      is_in_use_ = is_held.has_value();
      co_return co_await renew();
    }
    co_await stop.changed.wait_until(runtime::Shard::current().now_us() + 500'000);
  }
  co_return fail(client::Error{.kind = client::Error::Kind::server, .message = "interrupted"});
}

task<client::client_result<>> BalancerLock::renew() {
  if (!is_in_use_) co_return client::client_result<>{};
  const auto is_held = co_await try_hold();
  is_locked_out_ = is_held && !*is_held;  // without a coordinator, nobody else can acquire the lock either
  if (!is_locked_out_) co_return client::client_result<>{};
  co_return fail(client::Error{
      .kind = client::Error::Kind::server,
      .message = purpose_ == Purpose::drain ? "moldau cluster balance is running, and may refill the broker"
                                            : "another moldau cluster balance is running on this cluster, or a drain",
      .advice = "Wait for it, or interrupt it; moldau group describe moldau-balancer shows its host"});
}

task<client::client_result<bool>> BalancerLock::try_hold() {
  // Joining would create the offsets topic, whose replication factor may make the drain impossible. Until that topic
  // exists, nobody holds the lock.
  if (purpose_ == Purpose::drain && generation_ < 0) {
    const std::vector<std::string> names{"__consumer_offsets"};
    MOLDAU_CO_TRY(const auto metadata, co_await cluster_.metadata(names));
    for (const auto& topic : metadata.topics)
      if (topic.error_code == ErrorCode::unknown_topic_or_partition) co_return true;
  }
  const int64_t deadline_us = cluster_.retry_deadline_us();
  while (true) {
    auto attempt = generation_ < 0 ? join() : heartbeat();
    MOLDAU_CO_TRY(const ErrorCode code, co_await std::move(attempt));
    if (code == ErrorCode::none) co_return true;
    generation_ = -1;
    if (code == ErrorCode::inconsistent_group_protocol) co_return false;
    if (code == ErrorCode::unknown_member_id) member_id_.clear();
    const bool must_rejoin = code == ErrorCode::member_id_required || code == ErrorCode::unknown_member_id ||
                             code == ErrorCode::illegal_generation || code == ErrorCode::rebalance_in_progress;
    if (must_rejoin && co_await cluster_.back_off(deadline_us)) continue;
    co_return fail(client::server_error(code, fmt::format("cannot join group {}", lock_group)));
  }
}

task<client::client_result<ErrorCode>> BalancerLock::join() {
  protocol::JoinGroupRequest request;
  request.session_timeout_ms = request.rebalance_timeout_ms = session_timeout_ms;
  request.protocol_type = "lock";
  request.protocols.emplace_back().name = protocol_name_;
  MOLDAU_CO_TRY(const auto joined,
                co_await call_lock_coordinator<protocol::JoinGroupResponse>(cluster_, request, member_id_));
  if (!joined.message.member_id.empty()) member_id_ = joined.message.member_id;
  if (joined.message.error_code != ErrorCode::none) co_return joined.message.error_code;
  // SyncGroup persists the membership, so that it survives a move of the coordinator's partition.
  protocol::SyncGroupRequest sync;
  sync.generation_id = joined.message.generation_id;
  sync.protocol_type = request.protocol_type;
  sync.protocol_name = protocol_name_;
  sync.assignments.emplace_back().member_id = member_id_;
  MOLDAU_CO_TRY(const auto synced,
                co_await call_lock_coordinator<protocol::SyncGroupResponse>(cluster_, sync, member_id_));
  generation_ = sync.generation_id;
  co_return synced.message.error_code;
}

task<client::client_result<ErrorCode>> BalancerLock::heartbeat() {
  protocol::HeartbeatRequest request;
  request.generation_id = generation_;
  MOLDAU_CO_TRY(const auto response,
                co_await call_lock_coordinator<protocol::HeartbeatResponse>(cluster_, request, member_id_));
  co_return response.message.error_code;
}

task<void> BalancerLock::release() {
  if (std::exchange(generation_, -1) < 0) co_return;
  protocol::LeaveGroupRequest request;
  request.members.emplace_back().member_id = member_id_;
  const auto left = co_await call_lock_coordinator<protocol::LeaveGroupResponse>(cluster_, request, member_id_);
  if (left) (void)co_await client::delete_group(cluster_, lock_group);  // otherwise it expires
}

}  // namespace moldau::cli
