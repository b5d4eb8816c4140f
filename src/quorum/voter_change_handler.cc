#include "quorum/voter_change_handler.h"

#include <algorithm>

#include "base/log.h"
#include "metadata/features.h"

namespace moldau::quorum {

using protocol::AddRaftVoterRequest;
using protocol::AddRaftVoterResponse;
using protocol::ErrorCode;
using protocol::RemoveRaftVoterRequest;
using protocol::RemoveRaftVoterResponse;
using protocol::UpdateRaftVoterRequest;
using protocol::UpdateRaftVoterResponse;
using raft::VoterChangeError;
using runtime::task;
using ChangeResult = result<void, VoterChangeError>;

static constexpr int64_t max_catch_up_wait_ms = 30'000;
static constexpr int64_t catch_up_check_interval_ms = 20;

static std::vector<raft::VoterEndpoint> endpoints_of(const auto& listeners) {
  std::vector<raft::VoterEndpoint> endpoints;
  for (const auto& listener : listeners) endpoints.push_back({listener.name, listener.host, listener.port});
  return endpoints;
}

template <class Response>
static Response response_of(const ChangeResult& status) {
  Response response;
  if (status) return response;
  response.error_code = status.error().error;
  response.error_message = status.error().message;
  return response;
}

ChangeResult VoterChangeHandler::check_cluster_id(const std::optional<std::string>& cluster_id) const {
  if (!cluster_id || *cluster_id == cluster_id_) return {};
  return fail(VoterChangeError{
      ErrorCode::inconsistent_cluster_id,
      fmt::format("The given id \"{}\" doesn't match the cluster id \"{}\"", *cluster_id, cluster_id_)});
}

// --- AddRaftVoter ---

task<AddRaftVoterResponse> VoterChangeHandler::serve(AddRaftVoterRequest request) {
  const int32_t id = request.voter_id;
  const ChangeResult added = co_await add(std::move(request));
  if (added)
    log_info("added node {} as a metadata quorum voter", id);
  else
    log_warning("cannot add node {} as a metadata quorum voter: {}", id, added.error().message);
  co_return response_of<AddRaftVoterResponse>(added);
}

task<ChangeResult> VoterChangeHandler::add(AddRaftVoterRequest request) {
  MOLDAU_CO_CHECK(check_cluster_id(request.cluster_id));
  const raft::Voter voter{request.voter_id, request.voter_directory_id, endpoints_of(request.listeners)};
  const auto operation = [&voter](const std::vector<raft::Voter>& voters) { return raft::add_voter(voters, voter); };
  if (voter.id < 0 || voter.directory_id.is_reserved_directory())
    co_return fail(VoterChangeError{
        ErrorCode::invalid_request,
        "A voter requires a node ID and the ID of its metadata directory (directory.id in meta.properties)."});
  if (auto error = quorum_.voter_change_error()) co_return fail(*std::move(error));
  MOLDAU_CO_CHECK(operation(quorum_.voters()));  // reject an invalid change before waiting
  const auto endpoint = std::ranges::find(voter.endpoints, listener_name_, &raft::VoterEndpoint::name);
  if (endpoint == voter.endpoints.end())
    co_return fail(VoterChangeError{
        ErrorCode::invalid_request,
        fmt::format("Node {} has no endpoint for the controller listener {}.", voter.id, listener_name_)});
  MOLDAU_CO_CHECK(co_await check_kraft_version_support({voter.id, endpoint->host, endpoint->port}));
  MOLDAU_CO_CHECK(co_await wait_to_catch_up({voter.id, voter.directory_id}, request.timeout_ms / 2));
  co_return co_await controller_.change_voters(operation, request.ack_when_committed);
}

task<ChangeResult> VoterChangeHandler::check_kraft_version_support(raft::Server server) {
  const auto connection = co_await peers_.connect(server);
  if (connection == nullptr)
    co_return fail(VoterChangeError{
        ErrorCode::request_timed_out,
        fmt::format("Node {} is not responding at {}:{}: start it, and check that this node can reach that address.",
                    server.id, server.host, server.port)});
  const int16_t level = quorum_.kraft_version();
  for (const auto& feature : connection->api_versions().supported_features)
    if (feature.name == metadata::kraft_version_feature && feature.min_version <= level && feature.max_version >= level)
      co_return ChangeResult{};
  co_return fail(
      VoterChangeError{ErrorCode::invalid_request,
                       fmt::format("Node {} does not support kraft.version {}: upgrade it.", server.id, level)});
}

task<ChangeResult> VoterChangeHandler::wait_to_catch_up(raft::ReplicaKey voter, int64_t timeout_ms) {
  const runtime::Shard& shard = runtime::Shard::current();
  const int64_t deadline_ms = shard.now_ms() + std::clamp<int64_t>(timeout_ms, 0, max_catch_up_wait_ms);
  const Offset end = quorum_.log_end().end_offset;
  while (quorum_.followers().end_offset_of(voter) < end) {
    if (auto error = quorum_.voter_change_error(); error && error->error == ErrorCode::not_leader_or_follower)
      co_return fail(*std::move(error));
    const Uuid fetch_directory_id = quorum_.followers().directory_id_of(voter.id);
    if (!fetch_directory_id.is_zero() && fetch_directory_id != voter.directory_id)
      co_return fail(
          VoterChangeError{ErrorCode::invalid_request, fmt::format("Node {} has the metadata directory ID {}, not {}.",
                                                                   voter.id, fetch_directory_id, voter.directory_id)});
    if (shard.now_ms() >= deadline_ms)
      co_return fail(
          VoterChangeError{ErrorCode::request_timed_out,
                           fmt::format("Node {} has not caught up with the metadata log yet: check that it runs "
                                       "as a controller of this cluster, and try again.",
                                       voter.id)});
    co_await runtime::sleep_ms(catch_up_check_interval_ms);
  }
  co_return ChangeResult{};
}

// --- RemoveRaftVoter ---

task<RemoveRaftVoterResponse> VoterChangeHandler::serve(RemoveRaftVoterRequest request) {
  const raft::ReplicaKey removed{request.voter_id, request.voter_directory_id};
  ChangeResult status = check_cluster_id(request.cluster_id);
  if (status)
    status = co_await controller_.change_voters(
        [removed](const std::vector<raft::Voter>& voters) { return raft::remove_voter(voters, removed); }, true);
  if (status)
    log_info("removed node {} from the metadata quorum voters", removed.id);
  else
    log_warning("cannot remove node {} from the metadata quorum voters: {}", removed.id, status.error().message);
  co_return response_of<RemoveRaftVoterResponse>(status);
}

// --- UpdateRaftVoter ---

// With kraft.version 0, the request is validated but not stored: a later upgrade takes the voters' directory IDs from
// their fetches, and their endpoints from the configuration.
task<UpdateRaftVoterResponse> VoterChangeHandler::serve(UpdateRaftVoterRequest request, std::string request_listener) {
  const raft::Voter voter{request.voter_id, request.voter_directory_id, endpoints_of(request.listeners)};
  const auto& supported_versions = request.kraft_version_feature;
  ChangeResult status = check_cluster_id(request.cluster_id);
  if (status && LeaderEpoch(request.current_leader_epoch) != quorum_.epoch())
    status = fail(VoterChangeError{LeaderEpoch(request.current_leader_epoch) < quorum_.epoch()
                                       ? ErrorCode::fenced_leader_epoch
                                       : ErrorCode::unknown_leader_epoch,
                                   ""});
  const bool has_controller_endpoint = std::ranges::any_of(
      voter.endpoints, [this](const raft::VoterEndpoint& endpoint) { return endpoint.name == listener_name_; });
  const bool is_usable = has_controller_endpoint &&
                         supported_versions.min_supported_version <= quorum_.kraft_version() &&
                         supported_versions.max_supported_version >= quorum_.kraft_version();
  if (status && !is_usable) status = fail(VoterChangeError{ErrorCode::invalid_request, ""});
  if (status && quorum_.elections().role() != raft::Elections::Role::leader)
    status = fail(VoterChangeError{ErrorCode::not_leader_or_follower, ""});
  if (status && std::ranges::count(quorum_.voters(), voter.id, &raft::Voter::id) == 0)
    status = fail(VoterChangeError{ErrorCode::voter_not_found, ""});
  if (status && quorum_.kraft_version() > 0)
    status = co_await controller_.change_voters(
        [&voter](const std::vector<raft::Voter>& voters) { return raft::update_voter(voters, voter); }, false);
  UpdateRaftVoterResponse response;
  if (!status) response.error_code = status.error().error;
  response.current_leader.leader_id = quorum_.elections().leader();
  response.current_leader.leader_epoch = quorum_.epoch().value();
  if (const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(response.current_leader.leader_id, request_listener)) {
    response.current_leader.host = endpoint->host;
    response.current_leader.port = endpoint->port;
  }
  co_return response;
}

}  // namespace moldau::quorum
