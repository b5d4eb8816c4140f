#include "quorum/membership.h"

#include <algorithm>

#include "base/log.h"
#include "protocol/messages/add_raft_voter_request.h"
#include "protocol/messages/add_raft_voter_response.h"
#include "protocol/messages/remove_raft_voter_request.h"
#include "protocol/messages/remove_raft_voter_response.h"
#include "protocol/messages/update_raft_voter_request.h"
#include "protocol/messages/update_raft_voter_response.h"

namespace moldau::quorum {

using protocol::ErrorCode;
using runtime::task;

bool Membership::follows(LeaderEpoch epoch) const {
  return !stopping_ && quorum_.epoch() == epoch && quorum_.elections().role() == raft::Elections::Role::follower;
}

// Whether the voter set in the log has this voter's current endpoints.
bool Membership::is_listed_right() const {
  const auto self = std::ranges::find(quorum_.voters(), quorum_.node_id(), &raft::Voter::id);
  return quorum_.kraft_version() > 0 && self != quorum_.voters().end() && self->endpoints == quorum_.endpoints();
}

task<void> Membership::keep(LeaderEpoch epoch) {
  while (follows(epoch)) {
    const bool is_voter = quorum_.elections().is_voter();
    if (is_voter ? is_listed_right() : !options_.joins) co_return;
    const int32_t id = quorum_.elections().leader();
    if (const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(id, options_.listener_name)) {
      const raft::Server leader{id, endpoint->host, endpoint->port};
      if (!is_voter)
        co_await join(leader);
      else if (co_await tell_endpoints(leader))
        co_return;
    }
    const int64_t until_us = runtime::Shard::current().now_us() + options_.interval_ms * 1000;
    while (follows(epoch) && runtime::Shard::current().now_us() < until_us)
      (void)co_await stop_asked_.wait_until(until_us);
  }
}

static void add_listeners(auto& request, const std::vector<raft::VoterEndpoint>& endpoints) {
  for (const raft::VoterEndpoint& endpoint : endpoints)
    request.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
}

task<bool> Membership::tell_endpoints(raft::Server leader) {
  protocol::UpdateRaftVoterRequest request;
  request.cluster_id = options_.cluster_id;
  request.current_leader_epoch = quorum_.epoch().value();
  request.voter_id = quorum_.node_id();
  request.voter_directory_id = quorum_.elections().self().directory_id;
  add_listeners(request, quorum_.endpoints());
  request.kraft_version_feature.min_supported_version = raft::lowest_kraft_version;
  request.kraft_version_feature.max_supported_version = raft::highest_kraft_version;
  const auto connection = co_await peers_.connect(std::move(leader));
  if (connection == nullptr) co_return false;
  const auto reply = co_await connection->call<protocol::UpdateRaftVoterResponse>(std::move(request));
  // Leaders older than Kafka 3.9 do not support UpdateRaftVoter, so do not retry.
  if (!reply) co_return reply.error().kind == client::Error::Kind::unsupported;
  co_return reply->message.error_code == ErrorCode::none;
}

// After a disk replacement, the voter's old entry can never vote again, and the voter set allows only one entry per
// node.
static protocol::RemoveRaftVoterRequest removal_of(const raft::Voter& voter, const std::string& cluster_id) {
  protocol::RemoveRaftVoterRequest request;
  request.cluster_id = cluster_id;
  request.voter_id = voter.id;
  request.voter_directory_id = voter.directory_id;
  return request;
}

task<void> Membership::join(raft::Server leader) {
  const auto former = std::ranges::find(quorum_.voters(), quorum_.node_id(), &raft::Voter::id);
  if (former != quorum_.voters().end()) {
    const auto removed =
        co_await peers_.call<protocol::RemoveRaftVoterResponse>(leader, removal_of(*former, options_.cluster_id));
    if (!removed || removed->error_code != ErrorCode::none) co_return;
  }
  protocol::AddRaftVoterRequest request;
  request.cluster_id = options_.cluster_id;
  request.timeout_ms = static_cast<int32_t>(options_.request_timeout_ms);
  request.voter_id = quorum_.node_id();
  request.voter_directory_id = quorum_.elections().self().directory_id;
  request.ack_when_committed = false;
  add_listeners(request, quorum_.endpoints());
  const auto added = co_await peers_.call<protocol::AddRaftVoterResponse>(leader, std::move(request));
  if (added && added->error_code != ErrorCode::none)
    log_info("this node cannot join the metadata quorum as a voter yet: {}",
             added->error_message.value_or(std::string(protocol::error_message(added->error_code))));
}

void Membership::stop() {
  stopping_ = true;
  stop_asked_.notify_all();
}

}  // namespace moldau::quorum
