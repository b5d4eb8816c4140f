#include "quorum/voter.h"

#include <algorithm>

#include "base/log.h"
#include "protocol/topic_name.h"
#include "quorum/raft/format.h"

namespace moldau::quorum {

using protocol::BeginQuorumEpochRequest;
using protocol::BeginQuorumEpochResponse;
using protocol::EndQuorumEpochRequest;
using protocol::EndQuorumEpochResponse;
using protocol::ErrorCode;
using protocol::VoteRequest;
using protocol::VoteResponse;
using runtime::task;
using Status = result<void, std::string>;

static constexpr int16_t first_vote_version_with_pre_vote = 2;  // since Kafka 4.0

Voter::Voter(runtime::Environment& environment, MetadataState& state, raft::Quorum& quorum,
             ActiveController& controller, VoterOptions options)
    : state_(state),
      quorum_(quorum),
      controller_(controller),
      options_(std::move(options)),
      peers_(environment, quorum.node_id(), options_.request_timeout_ms, options_.security),
      voter_change_handler_(quorum, controller, peers_, options_.cluster_id, options_.listener_name),
      membership_(quorum, peers_,
                  {.cluster_id = options_.cluster_id,
                   .listener_name = options_.listener_name,
                   .auto_join = options_.auto_join,
                   .request_timeout_ms = options_.request_timeout_ms,
                   .retry_interval_ms = options_.fetch_timeout_ms}),
      persisted_state_(state.saved_quorum_state().value_or(raft::QuorumState{})),
      has_blank_marker_(quorum.elections().is_blank()) {}

// --- main loop ---

task<void> Voter::start() {
  quorum_.refresh_voters(now_ms());
  update_candidacy();
  if (quorum_.history().end() > Offset(0))
    elections().treat_as_blank_until(now_ms() + options_.fetch_timeout_ms * 5 / 2);
  // A blank voter (one that may have lost its log and quorum state) may have forgotten that it voted in a newer epoch.
  // Its fetches could then let the leader of an older epoch commit records that the new leader lacks. Delay fetching
  // until any such stale leader has resigned (see check_quorum).
  if (elections().is_blank() && elections().is_voter()) fetch_start_ms_ = now_ms() + options_.fetch_timeout_ms * 2;
  elections().tick(now_ms());
  (void)co_await persist_and_apply();
  background_.spawn(run());
}

task<Status> Voter::wait_until_active_if_sole() {
  if (!quorum_.is_only_voter()) co_return Status{};
  while (activation_result_ && !controller_.is_active()) co_await changed_.wait();
  co_return activation_result_;
}

task<void> Voter::run() {
  while (!background_.is_stopping()) {
    const int64_t next_tick_ms = is_leader() ? now_ms() + options_.fetch_timeout_ms / 8 : elections().next_tick_ms();
    if (next_tick_ms == INT64_MAX || controller_.has_failed())
      co_await changed_.wait();
    else if (next_tick_ms > now_ms())
      (void)co_await changed_.wait_until(next_tick_ms * 1000);
    if (background_.is_stopping()) break;
    update_candidacy();
    // A leader removed from the voter set resigns only once the removal is committed (Raft dissertation, section
    // 4.2.2).
    const bool is_removed =
        is_leader() && !elections().is_voter() && quorum_.high_watermark() > quorum_.history().quorum_change_offset();
    if (is_removed || (is_leader() && should_resign_for_disk()))
      co_await transfer_leadership();
    else if (is_leader())
      check_quorum();
    else if (!controller_.has_failed())
      elections().tick(now_ms());
    if (!co_await persist_and_apply()) co_await back_off(options_.fetch_timeout_ms);
  }
}

// Every commit waits for the leader's disk, so a leader with a full, hung or slow disk should resign. A slow write
// counts only if the followers then replicated it quickly: if all disks are slow, an election would only make things
// worse.
bool Voter::should_resign_for_disk() const {
  if (controller_.should_hand_over()) {
    log_warning("resigning as the metadata quorum leader: it cannot append to the metadata log");
    return true;
  }
  const MetadataLog::AppendLatency latency = state_.log().append_latency();
  const std::vector<raft::ReplicaKey>& voters = quorum_.elections().voters();
  const Offset followers_end = quorum_.followers().majority_end_offset(voters, quorum_.elections().self(), Offset(0));
  const bool is_stalled = latency.pending_ms > 2 * options_.fetch_timeout_ms || state_.log().is_disk_hung();
  const bool is_slow = latency.last_duration_ms > options_.fetch_timeout_ms &&
                       latency.since_last_append_ms < options_.fetch_timeout_ms / 2 &&
                       followers_end >= latency.last_end_offset;
  if (voters.size() < 3 || !(is_stalled || is_slow)) return false;
  log_warning("resigning as the metadata quorum leader: its disk is hung or slow; a metadata log write took {} ms",
              std::max(latency.pending_ms, latency.last_duration_ms));
  return true;
}

// Check quorum (Raft dissertation, section 6.2): a leader that a majority no longer fetches from cannot commit and may
// already have been replaced, so it resigns.
void Voter::check_quorum() {
  if (last_leader_epoch_ != elections().epoch()) return;
  if (quorum_.is_only_voter()) return options_.on_up_to_date(INT64_MAX / 1000);  // no other node can become leader
  if (controller_.has_failed()) return elections().resign(now_ms());
  const int64_t last_fetch_ms = std::max(
      leading_since_ms_, quorum_.followers().majority_contact_ms(elections().voters(), elections().self(), now_ms()));
  if (now_ms() - last_fetch_ms < options_.fetch_timeout_ms * 3 / 2) {
    options_.on_up_to_date(last_fetch_ms);
    return;
  }
  log_warning("resigning as the metadata quorum leader: no fetch from a majority of voters for {} ms",
              now_ms() - last_fetch_ms);
  elections().resign(now_ms());
}

task<void> Voter::back_off(int64_t ms) {
  const int64_t deadline_us = runtime::Shard::current().now_us() + ms * 1000;
  while (!background_.is_stopping() && runtime::Shard::current().now_us() < deadline_us)
    (void)co_await changed_.wait_until(deadline_us);
}

// --- persistence and state transitions ---

task<bool> Voter::persist_election_state() {
  const runtime::Mutex::Guard guard = co_await state_mutex_.lock();
  const raft::QuorumState current = elections().quorum_state(quorum_.kraft_version());
  if (current != persisted_state_) {
    if (const Status written = co_await state_.save_quorum_state(current); !written) {
      if (!std::exchange(is_state_unwritable_, true))
        log_warning("cannot participate in metadata quorum elections: {}", written.error());
      co_return false;
    }
    is_state_unwritable_ = false;
    if (current.voted_id >= 0 &&
        (current.voted_id != persisted_state_.voted_id || current.leader_epoch != persisted_state_.leader_epoch)) {
      fetch_start_ms_ = 0;  // a vote cast since startup, as in a new cluster, ends the blank voter's fetch delay
      changed_.notify_all();
    }
    persisted_state_ = current;
  }
  if (has_blank_marker_ && !elections().is_blank()) {
    if (const Status removed = co_await state_.log().set_marker(raft::blank_log_key, false); !removed)
      log_warning("{}", removed.error());
    has_blank_marker_ = false;
  }
  co_return true;
}

// Persists the election state, then acts on it. Returns false if the write failed.
task<bool> Voter::persist_and_apply() {
  const bool was_persisted = co_await persist_election_state();
  if (was_persisted) apply_election_state();
  co_return was_persisted;
}

void Voter::apply_election_state() {
  if (background_.is_stopping()) return;
  changed_.notify_all();
  if (const auto vote_round = elections().vote_round(); vote_round && vote_round->number != last_sent_vote_round_) {
    last_sent_vote_round_ = vote_round->number;
    for (const raft::ReplicaKey& voter : elections().voters())
      if (!voter.matches(elections().self())) background_.spawn(request_vote(*vote_round, voter.id));
  }
  if (is_leader() && last_leader_epoch_ != elections().epoch()) {
    last_leader_epoch_ = elections().epoch();
    is_leading_ = true;
    leading_since_ms_ = now_ms();
    background_.spawn(lead(last_leader_epoch_));
  } else if (!is_leader() && std::exchange(is_leading_, false)) {
    background_.spawn(controller_.step_down());
  }
  if (elections().role() == Role::follower && last_follower_epoch_ != elections().epoch()) {
    last_follower_epoch_ = elections().epoch();
    background_.spawn(membership_.reconcile(last_follower_epoch_));
  }
}

task<void> Voter::lead(LeaderEpoch epoch) {
  if (!quorum_.is_only_voter()) log_info("this node is the metadata quorum leader in epoch {}", epoch);
  broadcast_begin_quorum_epoch(epoch);
  activation_result_ = co_await controller_.lead();
  if (!activation_result_) {
    if (!quorum_.is_only_voter())
      log_error("this node cannot lead the metadata quorum: {}", activation_result_.error());
    elections().resign(now_ms());
  }
  changed_.notify_all();
}

void Voter::broadcast_begin_quorum_epoch(LeaderEpoch epoch) {
  for (const raft::ReplicaKey& voter : elections().voters())
    if (!voter.matches(elections().self()) && begin_epoch_tasks_.emplace(epoch, voter.id).second)
      background_.spawn(send_begin_quorum_epoch(epoch, voter.id));
}

// --- FetchListener ---

task<LeaderEpoch> Voter::wait_until_not_leader() {
  while (!background_.is_stopping() && now_ms() < fetch_start_ms_)
    (void)co_await changed_.wait_until(fetch_start_ms_ * 1000);
  while (!background_.is_stopping() && is_leader()) co_await changed_.wait();
  co_return elections().epoch();
}

task<bool> Voter::observe_epoch(LeaderEpoch epoch, int32_t leader) {
  if (epoch < elections().epoch()) co_return false;
  if (!elections().observe_epoch(epoch, leader, now_ms())) {
    log_error("nodes {} and {} both claim to lead the metadata quorum in epoch {}", leader,
              elections().quorum_state(0).leader_id, epoch);
    co_return false;
  }
  if (!co_await persist_and_apply()) {
    co_await back_off(options_.fetch_timeout_ms / 4);  // the leader would respond to the next fetch at once
    co_return false;
  }
  co_return elections().epoch() == epoch&& elections().role() == Role::follower;
}

void Voter::update_candidacy() {
  const bool may_be_voter = quorum_.history().may_be_voter(elections().self(), state_.committed_end());
  elections().set_removal_pending(may_be_voter && !elections().is_voter(), now_ms());
  elections().set_missing_committed_records(state_.is_missing_committed_records());
}

void Voter::on_leader_response(bool is_caught_up) {
  elections().on_leader_response(is_caught_up, now_ms());
  if (has_blank_marker_ && !elections().is_blank()) changed_.notify_all();
}

void Voter::on_leader_lost(int32_t node) {
  if (elections().leader() != node) return;
  elections().on_leader_lost(now_ms());
  changed_.notify_all();
}

void Voter::on_log_changed() {
  const bool was_voter = elections().is_voter();
  const int64_t next_tick_ms = elections().next_tick_ms();
  quorum_.refresh_voters(now_ms());
  update_candidacy();
  if (elections().next_tick_ms() != next_tick_ms) changed_.notify_all();
  if (was_voter && !elections().is_voter())
    log_warning(
        "this node is no longer a metadata quorum voter and is now an observer. The voters are in the metadata log, "
        "not in controller.quorum.voters; to make it one: moldau cluster add-voter {}",
        quorum_.node_id());
  if (!was_voter && elections().is_voter()) log_info("this node is now a metadata quorum voter");
}

std::vector<raft::Server> Voter::servers() const {
  std::vector<raft::Server> known =
      raft::with_voters(options_.servers, quorum_.voters(), quorum_.node_id(), options_.listener_name);
  if (known.empty())
    if (const auto self = server_of(quorum_.node_id())) known.push_back(*self);
  return known;
}

// --- outbound requests ---

raft::ReplicaKey Voter::key_of(int32_t voter) const {
  const auto& voters = quorum_.elections().voters();
  const auto found = std::ranges::find(voters, voter, &raft::ReplicaKey::id);
  return found == voters.end() ? raft::ReplicaKey{voter, {}} : *found;
}

std::optional<raft::Server> Voter::server_of(int32_t voter) const {
  const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(voter, options_.listener_name);
  return endpoint == nullptr ? std::nullopt : std::optional(raft::Server{voter, endpoint->host, endpoint->port});
}

std::optional<raft::Server> Voter::leader() const {
  const int32_t id = quorum_.elections().leader();
  if (id < 0) return std::nullopt;
  const std::optional<raft::Server> known = server_of(id);
  return known || announced_leader_.id != id ? known : announced_leader_;
}

// Returns null if there is no response.
template <class Response>
task<std::optional<Response>> Voter::call(int32_t voter, client::AnyRequest request) {
  std::optional<raft::Server> server = server_of(voter);
  if (!server) co_return std::nullopt;
  auto response = co_await peers_.call<Response>(*std::move(server), std::move(request));
  if (!response) co_return std::nullopt;
  const bool is_wrong_voter = !response->topics.empty() && !response->topics[0].partitions.empty() &&
                              response->topics[0].partitions[0].error_code == ErrorCode::invalid_voter_key;
  if (is_wrong_voter || response->error_code == ErrorCode::inconsistent_cluster_id) peers_.disconnect(voter);
  // The node may lead a quorum of its own, so ignore its epoch and leader.
  if (is_wrong_voter) response->topics[0].partitions[0].leader_epoch = -1;
  co_return response;
}

// Adds the metadata partition to a request or response, and returns it.
static auto& add_metadata_partition(auto& message) {
  auto& topic = message.topics.emplace_back();
  topic.topic_name = protocol::cluster_metadata_topic;
  return topic.partitions.emplace_back();
}

task<void> Voter::request_vote(raft::Elections::VoteRound vote_round, int32_t voter) {
  while (!background_.is_stopping() && elections().vote_round() == vote_round) {
    const raft::EpochEnd log_end = quorum_.log_end();
    VoteRequest request;
    request.cluster_id = options_.cluster_id;
    request.voter_id = voter;
    auto& partition_request = add_metadata_partition(request);
    partition_request.replica_epoch = vote_round.epoch.value();
    partition_request.replica_id = quorum_.node_id();
    partition_request.replica_directory_id = elections().self().directory_id;
    partition_request.voter_directory_id = key_of(voter).directory_id;
    partition_request.last_offset_epoch = log_end.epoch.value();
    partition_request.last_offset = log_end.end_offset.value();
    partition_request.pre_vote = vote_round.is_pre_vote;
    partition_request.knows_blank_logs = true;
    client::AnyRequest versioned_request(std::move(request));
    versioned_request.versions.min = first_vote_version_with_pre_vote;
    const auto response = co_await call<VoteResponse>(voter, std::move(versioned_request));
    if (response && !response->topics.empty() && !response->topics[0].partitions.empty()) {
      const auto& outcome = response->topics[0].partitions[0];
      // Use the leader ID in the response only if the vote was denied. A voter that grants a vote has lost contact with
      // the leader that it reports.
      if (!outcome.vote_granted)
        (void)elections().observe_epoch(LeaderEpoch(outcome.leader_epoch), outcome.leader_id, now_ms());
      elections().on_vote_response(vote_round, voter,
                                   {.is_granted = outcome.vote_granted, .is_blank = outcome.is_blank}, now_ms());
      (void)co_await persist_and_apply();
      co_return;
    }
    co_await back_off(options_.retry_backoff_ms);
  }
}

// Sends BeginQuorumEpoch to a voter, so that the voter need not discover the leader. Resends the request whenever the
// voter is not fetching.
task<void> Voter::send_begin_quorum_epoch(LeaderEpoch epoch, int32_t voter) {
  const auto should_continue = [&] {
    return !background_.is_stopping() && is_leader() && elections().epoch() == epoch &&
           std::ranges::find(elections().voters(), voter, &raft::ReplicaKey::id) != elections().voters().end();
  };
  while (should_continue()) {
    const auto last_fetch_ms = quorum_.followers().last_contact_ms(key_of(voter));
    if (!last_fetch_ms || now_ms() - *last_fetch_ms >= options_.fetch_timeout_ms / 2) {
      BeginQuorumEpochRequest request;
      request.cluster_id = options_.cluster_id;
      request.voter_id = voter;
      auto& partition_request = add_metadata_partition(request);
      partition_request.voter_directory_id = key_of(voter).directory_id;
      partition_request.leader_id = quorum_.node_id();
      partition_request.leader_epoch = epoch.value();
      for (const raft::VoterEndpoint& endpoint : quorum_.endpoints())
        request.leader_endpoints.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
      const auto response = co_await call<BeginQuorumEpochResponse>(voter, std::move(request));
      if (response && !response->topics.empty() && !response->topics[0].partitions.empty()) {
        const auto& outcome = response->topics[0].partitions[0];
        (void)elections().observe_epoch(LeaderEpoch(outcome.leader_epoch), outcome.leader_id, now_ms());
        (void)co_await persist_and_apply();
      }
    }
    if (should_continue()) co_await back_off(options_.fetch_timeout_ms / 2);
  }
  begin_epoch_tasks_.erase({epoch, voter});
}

// --- inbound requests ---

static bool targets_metadata_log(const auto& request) {
  return request.topics.size() == 1 && request.topics[0].topic_name == protocol::cluster_metadata_topic &&
         request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].partition_index == 0;
}

// Whether the request is meant for this voter. Older request versions do not identify the target voter, and are always
// accepted.
static bool is_addressed_to(const raft::ReplicaKey& self, const auto& request) {
  return self.matches(
      {request.voter_id < 0 ? self.id : request.voter_id, request.topics[0].partitions[0].voter_directory_id});
}

// Epochs are int32 and never decrease, so adopting an epoch close to INT32_MAX would prevent all future elections.
static bool is_plausible_epoch(int32_t epoch, LeaderEpoch local_epoch) {
  return epoch <= std::max<int64_t>(INT32_MAX / 2, int64_t{local_epoch.value()} + 1000);
}

// Builds the common part of a response: a top-level error if the request is invalid, otherwise the current leader.
template <class Response, class Request>
Response Voter::make_response(const Request& request, const std::string& listener_name) const {
  Response response;
  if (request.cluster_id && *request.cluster_id != options_.cluster_id)
    response.error_code = ErrorCode::inconsistent_cluster_id;
  else if (!targets_metadata_log(request))
    response.error_code = ErrorCode::invalid_request;
  if (response.error_code != ErrorCode::none) return response;
  auto& partition = add_metadata_partition(response);
  partition.leader_id = quorum_.elections().leader();
  partition.leader_epoch = quorum_.epoch().value();
  if (const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(partition.leader_id, listener_name))
    response.node_endpoints.push_back({partition.leader_id, endpoint->host, endpoint->port, {}});
  return response;
}

task<VoteResponse> Voter::serve(VoteRequest request, std::string listener_name) {
  auto initial_response = make_response<VoteResponse>(request, listener_name);
  if (initial_response.error_code != ErrorCode::none) co_return initial_response;
  const auto& partition_request = request.topics[0].partitions[0];
  raft::Elections::VoteResult outcome;
  if (!is_plausible_epoch(partition_request.replica_epoch, elections().epoch())) {
    outcome.error = ErrorCode::invalid_request;
  } else if (!is_addressed_to(elections().self(), request)) {
    outcome.error = ErrorCode::invalid_voter_key;
  } else if (controller_.has_failed() || background_.is_stopping()) {
    outcome.error = ErrorCode::broker_not_available;
  } else {
    outcome = elections().vote(
        {.candidate = {partition_request.replica_id, partition_request.replica_directory_id},
         .epoch = LeaderEpoch(partition_request.replica_epoch),
         .log_end = {LeaderEpoch(partition_request.last_offset_epoch), Offset(partition_request.last_offset)},
         .is_pre_vote = partition_request.pre_vote,
         .knows_blank_logs = partition_request.knows_blank_logs},
        quorum_.log_end(), now_ms());
    if (!co_await persist_and_apply()) outcome = {.error = ErrorCode::broker_not_available};
  }
  VoteResponse response = make_response<VoteResponse>(request, listener_name);
  auto& partition = response.topics[0].partitions[0];
  partition.error_code = outcome.error;
  partition.vote_granted = outcome.is_granted;
  partition.is_blank = outcome.is_blank;
  co_return response;
}

task<BeginQuorumEpochResponse> Voter::serve(BeginQuorumEpochRequest request, std::string listener_name) {
  auto response = make_response<BeginQuorumEpochResponse>(request, listener_name);
  if (response.error_code != ErrorCode::none) co_return response;
  const auto& partition_request = request.topics[0].partitions[0];
  const bool is_for_former_disk =
      request.voter_id == quorum_.node_id() && !is_addressed_to(elections().self(), request);
  if (is_for_former_disk && quorum_.is_only_voter() &&
      !quorum_.history().may_be_voter({partition_request.leader_id, {}}, Offset(0)))
    options_.on_fatal_error(
        fmt::format("this node was formatted as a standalone controller, but cluster {} already has a metadata quorum, "
                    "led by node {}. "
                    "To rejoin it, list all controllers in controller.quorum.bootstrap.servers, move this node's log "
                    "directories aside, "
                    "and start it without --standalone",
                    options_.cluster_id, partition_request.leader_id));
  ErrorCode error = ErrorCode::none;
  if (!is_addressed_to(elections().self(), request))
    error = ErrorCode::invalid_voter_key;
  else if (LeaderEpoch(partition_request.leader_epoch) < elections().epoch())
    error = ErrorCode::fenced_leader_epoch;
  else if (!is_plausible_epoch(partition_request.leader_epoch, elections().epoch()))
    error = ErrorCode::invalid_request;
  else if (!co_await observe_epoch(LeaderEpoch(partition_request.leader_epoch), partition_request.leader_id))
    error = ErrorCode::broker_not_available;  // any other error is fatal to an Apache Kafka leader
  for (const auto& endpoint : request.leader_endpoints)
    if (error == ErrorCode::none && endpoint.name == options_.listener_name)
      announced_leader_ = {partition_request.leader_id, endpoint.host, endpoint.port};
  response = make_response<BeginQuorumEpochResponse>(request, listener_name);
  response.topics[0].partitions[0].error_code = error;
  co_return response;
}

task<EndQuorumEpochResponse> Voter::serve(EndQuorumEpochRequest request, std::string listener_name) {
  auto response = make_response<EndQuorumEpochResponse>(request, listener_name);
  if (response.error_code != ErrorCode::none) co_return response;
  const auto& partition_request = request.topics[0].partitions[0];
  std::vector<int32_t> successors = partition_request.preferred_successors;
  for (const auto& candidate : partition_request.preferred_candidates) successors.push_back(candidate.candidate_id);
  ErrorCode error = ErrorCode::none;
  if (LeaderEpoch(partition_request.leader_epoch) < elections().epoch()) {
    error = ErrorCode::fenced_leader_epoch;
  } else if (!is_plausible_epoch(partition_request.leader_epoch, elections().epoch())) {
    error = ErrorCode::invalid_request;
  } else if (co_await observe_epoch(LeaderEpoch(partition_request.leader_epoch), partition_request.leader_id)) {
    const auto rank = std::ranges::find(successors, quorum_.node_id()) - successors.begin();
    elections().on_leader_resigned(LeaderEpoch(partition_request.leader_epoch), static_cast<size_t>(rank), now_ms());
    changed_.notify_all();
  }
  response = make_response<EndQuorumEpochResponse>(request, listener_name);
  response.topics[0].partitions[0].error_code = error;
  co_return response;
}

// --- voter changes ---

task<protocol::AddRaftVoterResponse> Voter::serve(protocol::AddRaftVoterRequest request, std::string /*listener*/) {
  auto response = co_await voter_change_handler_.serve(std::move(request));
  if (is_leader()) broadcast_begin_quorum_epoch(elections().epoch());
  co_return response;
}

task<protocol::RemoveRaftVoterResponse> Voter::serve(protocol::RemoveRaftVoterRequest request,
                                                     std::string /*listener*/) {
  auto response = co_await voter_change_handler_.serve(std::move(request));
  changed_.notify_all();  // the leader may have removed itself
  co_return response;
}

// --- shutdown ---

task<void> Voter::send_end_quorum_epoch(int32_t voter, EndQuorumEpochRequest request) {
  (void)co_await call<EndQuorumEpochResponse>(voter, std::move(request));
}

task<void> Voter::transfer_leadership() {
  const LeaderEpoch epoch = elections().epoch();
  std::vector<raft::ReplicaKey> others = elections().voters();
  std::erase_if(others, [this](const raft::ReplicaKey& voter) { return voter.matches(elections().self()); });
  std::ranges::sort(others, std::ranges::greater{},
                    [this](const auto& key) { return quorum_.followers().end_offset_of(key); });
  elections().resign(now_ms());
  runtime::Scope requests;
  for (const raft::ReplicaKey& voter : others) {
    EndQuorumEpochRequest request;
    request.cluster_id = options_.cluster_id;
    auto& partition = add_metadata_partition(request);
    partition.leader_id = quorum_.node_id();
    partition.leader_epoch = epoch.value();
    for (const raft::ReplicaKey& other : others) {
      partition.preferred_successors.push_back(other.id);
      partition.preferred_candidates.push_back({other.id, other.directory_id, {}});
    }
    for (const raft::VoterEndpoint& endpoint : quorum_.endpoints())
      request.leader_endpoints.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
    requests.spawn(send_end_quorum_epoch(voter.id, std::move(request)));
  }
  co_await requests.join();
}

task<void> Voter::stop() {
  if (is_leader() && !quorum_.is_only_voter() && !controller_.has_failed()) co_await transfer_leadership();
  elections().resign(now_ms());  // this node may have been reelected while it waited for EndQuorumEpoch responses
  background_.request_stop();
  changed_.notify_all();
  membership_.stop();
  co_await peers_.stop();
  co_await controller_.step_down();
  co_await background_.join();
}

}  // namespace moldau::quorum
