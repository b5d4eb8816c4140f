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

bool Membership::is_follower_in(LeaderEpoch epoch) const {
  return !stop_.is_stopping() && quorum_.epoch() == epoch &&
         quorum_.elections().role() == raft::Elections::Role::follower;
}

// Whether the voter set in the log has this voter's current endpoints.
bool Membership::is_voter_entry_current() const {
  const auto self = std::ranges::find(quorum_.voters(), quorum_.node_id(), &raft::Voter::id);
  return quorum_.kraft_version() > 0 && self != quorum_.voters().end() && self->endpoints == quorum_.endpoints();
}

task<void> Membership::reconcile(LeaderEpoch epoch) {
  while (is_follower_in(epoch)) {
    const bool is_voter = quorum_.elections().is_voter();
    if (is_voter ? is_voter_entry_current() : !options_.auto_join) co_return;
    const int32_t id = quorum_.elections().leader();
    if (const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(id, options_.listener_name)) {
      const raft::Server leader{id, endpoint->host, endpoint->port};
      if (!is_voter)
        co_await join_voter_set(leader);
      else if (co_await send_update_voter(leader))
        co_return;
    }
    if (is_follower_in(epoch)) co_await stop_.sleep_ms(options_.retry_interval_ms);
  }
}

static void add_listeners(auto& request, const std::vector<raft::VoterEndpoint>& endpoints) {
  for (const raft::VoterEndpoint& endpoint : endpoints)
    request.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
}

task<bool> Membership::send_update_voter(raft::Server leader) {
  protocol::UpdateRaftVoterRequest request;
  request.cluster_id = options_.cluster_id;
  request.current_leader_epoch = quorum_.epoch().value();
  request.voter_id = quorum_.node_id();
  request.voter_directory_id = quorum_.elections().self().directory_id;
  add_listeners(request, quorum_.endpoints());
  request.kraft_version_feature.min_supported_version = raft::min_kraft_version;
  request.kraft_version_feature.max_supported_version = raft::max_kraft_version;
  const auto connection = co_await peers_.connect(std::move(leader));
  if (connection == nullptr) co_return false;
  const auto response = co_await connection->call<protocol::UpdateRaftVoterResponse>(std::move(request));
  // Leaders older than Kafka 3.9 do not support UpdateRaftVoter, so do not retry.
  if (!response) co_return response.error().kind == client::Error::Kind::unsupported;
  co_return response->message.error_code == ErrorCode::none;
}

// After a disk replacement, the node's old voter entry must be removed before the node can rejoin: the entry has the
// old directory ID, so it can never vote again, and the voter set allows only one entry per node ID.
static protocol::RemoveRaftVoterRequest make_remove_voter_request(const raft::Voter& voter,
                                                                  const std::string& cluster_id) {
  protocol::RemoveRaftVoterRequest request;
  request.cluster_id = cluster_id;
  request.voter_id = voter.id;
  request.voter_directory_id = voter.directory_id;
  return request;
}

task<void> Membership::join_voter_set(raft::Server leader) {
  const auto old_entry = std::ranges::find(quorum_.voters(), quorum_.node_id(), &raft::Voter::id);
  if (old_entry != quorum_.voters().end()) {
    const auto remove_response = co_await peers_.call<protocol::RemoveRaftVoterResponse>(
        leader, make_remove_voter_request(*old_entry, options_.cluster_id));
    if (!remove_response || remove_response->error_code != ErrorCode::none) co_return;
  }
  protocol::AddRaftVoterRequest request;
  request.cluster_id = options_.cluster_id;
  request.timeout_ms = static_cast<int32_t>(options_.request_timeout_ms);
  request.voter_id = quorum_.node_id();
  request.voter_directory_id = quorum_.elections().self().directory_id;
  request.ack_when_committed = false;
  add_listeners(request, quorum_.endpoints());
  const auto add_response = co_await peers_.call<protocol::AddRaftVoterResponse>(leader, std::move(request));
  if (add_response && add_response->error_code != ErrorCode::none)
    log_info("this node cannot join the metadata quorum as a voter yet: {}",
             add_response->error_message.value_or(std::string(protocol::error_message(add_response->error_code))));
}

void Membership::stop() { stop_.request_stop(); }

}  // namespace moldau::quorum
