#include "quorum/voter.h"

#include <algorithm>

#include "base/log.h"
#include "base/mutant.h"
#include "protocol/topic_name.h"
#include "raft/format.h"

namespace moldau::quorum {

using protocol::BeginQuorumEpochRequest;
using protocol::BeginQuorumEpochResponse;
using protocol::EndQuorumEpochRequest;
using protocol::EndQuorumEpochResponse;
using protocol::ErrorCode;
using protocol::VoteRequest;
using protocol::VoteResponse;
using runtime::task;
using Done = result<void, std::string>;

static constexpr int16_t first_vote_version_with_pre_vote = 2;  // since Kafka 4.0

Voter::Voter(runtime::Environment& environment, MetadataState& state, raft::Quorum& quorum,
             ActiveController& controller, VoterOptions options)
    : state_(state),
      quorum_(quorum),
      controller_(controller),
      options_(std::move(options)),
      peers_(environment, quorum.node_id(), options_.request_timeout_ms, options_.security),
      changes_(quorum, controller, peers_, options_.cluster_id, options_.listener_name),
      membership_(quorum, peers_,
                  {.cluster_id = options_.cluster_id,
                   .listener_name = options_.listener_name,
                   .joins = options_.joins,
                   .request_timeout_ms = options_.request_timeout_ms,
                   .interval_ms = options_.fetch_timeout_ms}),
      written_(state.saved_quorum_state().value_or(raft::QuorumState{})),
      is_blank_on_disk_(quorum.elections().is_blank()) {}

// --- main loop ---

task<Done> Voter::begin() {
  quorum_.voters_changed(now_ms());
  look_if_leaving();
  if (quorum_.history().end() > Offset(0) && !MOLDAU_MUTANT("first-two-voters-elect-at-once"))
    elections().await_all_voters_until(now_ms() + options_.fetch_timeout_ms * 5 / 2);
  // A blank voter may have lost its vote in a newer epoch. Its fetches could let the leader of an older epoch commit
  // records that the new leader lacks. Delay them until such a leader has resigned (check_quorum).
  if (elections().is_blank() && elections().is_voter() && !MOLDAU_MUTANT("blank-voter-follows-at-once"))
    follows_from_ms_ = now_ms() + options_.fetch_timeout_ms * 2;
  elections().tick(now_ms());
  (void)co_await settle();
  background_.spawn(run());
  if (!quorum_.is_only_voter()) co_return Done{};
  while (led_ && !controller_.is_active()) co_await changed_.wait();
  co_return led_;
}

task<void> Voter::run() {
  while (!stopping_) {
    const int64_t wake_ms = leads() ? now_ms() + options_.fetch_timeout_ms / 8 : elections().wake_ms();
    if (wake_ms == INT64_MAX || controller_.has_failed())
      co_await changed_.wait();
    else if (wake_ms > now_ms())
      (void)co_await changed_.wait_until(wake_ms * 1000);
    if (stopping_) break;
    look_if_leaving();
    // A leader removed from the voter set resigns only once the removal is committed (Raft dissertation, section
    // 4.2.2).
    if (leads() && !elections().is_voter() && quorum_.high_watermark() > quorum_.history().quorum_since())
      co_await hand_over();
    else if (leads() && is_slower_than_others())
      co_await hand_over();
    else if (leads())
      watch_majority();
    else if (!controller_.has_failed())
      elections().tick(now_ms());
    if (!co_await settle()) co_await pause(options_.fetch_timeout_ms);
  }
}

// The leader's disk bounds commit latency. But if all disks are slow, an election would only make things worse.
bool Voter::is_slower_than_others() const {
  const MetadataLog::WriteTimes times = state_.log().write_times();
  const std::vector<raft::ReplicaKey>& voters = quorum_.elections().voters();
  const Offset end_of_others = quorum_.followers().majority_end(voters, quorum_.elections().self(), Offset(0));
  const bool hangs = times.pending_ms > 5 * options_.fetch_timeout_ms;
  const bool is_slow = times.last_ms > options_.fetch_timeout_ms &&
                       times.since_last_ms < options_.fetch_timeout_ms / 2 && end_of_others >= times.last_end;
  if (voters.size() < 3 || !(hangs || is_slow) || MOLDAU_MUTANT("slow-controller-stays")) return false;
  log_warning("resigning as the metadata quorum leader: a metadata log write took {} ms",
              std::max(times.pending_ms, times.last_ms));
  return true;
}

// Check quorum (Raft dissertation, section 6.2): a leader that a majority no longer fetches from cannot commit and may
// already have been replaced, so it resigns.
void Voter::watch_majority() {
  if (led_epoch_ != elections().epoch()) return;
  if (quorum_.is_only_voter()) return options_.on_current(INT64_MAX / 1000);  // no other node can become leader
  if (controller_.has_failed()) return elections().resign(now_ms());
  const int64_t heard_ms = std::max(
      leading_since_ms_, quorum_.followers().majority_heard_ms(elections().voters(), elections().self(), now_ms()));
  if (now_ms() - heard_ms < options_.fetch_timeout_ms * 3 / 2) {
    options_.on_current(heard_ms);
    return;
  }
  log_warning("resigning as the metadata quorum leader: no fetch from a majority of voters for {} ms",
              now_ms() - heard_ms);
  elections().resign(now_ms());
}

task<void> Voter::pause(int64_t ms) {
  const int64_t deadline_us = runtime::Shard::current().now_us() + ms * 1000;
  while (!stopping_ && runtime::Shard::current().now_us() < deadline_us)
    (void)co_await changed_.wait_until(deadline_us);
}

// --- persistence and state transitions ---

task<bool> Voter::write_state() {
  const runtime::Mutex::Held held = co_await writing_.lock();
  const raft::QuorumState now = elections().quorum_state(quorum_.kraft_version());
  if (now != written_ && !MOLDAU_MUTANT("vote-not-persisted")) {
    if (const Done written = co_await state_.save_quorum_state(now); !written) {
      log_warning("cannot participate in metadata quorum elections: {}", written.error());
      co_return false;
    }
    if (now.voted_id >= 0 && (now.voted_id != written_.voted_id || now.leader_epoch != written_.leader_epoch)) {
      follows_from_ms_ = 0;  // voted since startup, as in a new cluster, so no delay is needed
      changed_.notify_all();
    }
    written_ = now;
  }
  if (is_blank_on_disk_ && !elections().is_blank()) {
    if (const Done removed = co_await state_.log().remove_mark(raft::blank_log_file_name); !removed)
      log_warning("{}", removed.error());
    is_blank_on_disk_ = false;
  }
  co_return true;
}

// Persists the election state, then acts on it. Returns false if the write failed.
task<bool> Voter::settle() {
  const bool is_written = co_await write_state();
  if (is_written) act();
  co_return is_written;
}

void Voter::act() {
  if (stopping_) return;
  changed_.notify_all();
  if (const auto ballot = elections().ballot(); ballot && ballot->number != asked_ballot_) {
    asked_ballot_ = ballot->number;
    for (const raft::ReplicaKey& voter : elections().voters())
      if (!voter.matches(elections().self())) background_.spawn(ask(*ballot, voter.id));
  }
  if (leads() && led_epoch_ != elections().epoch()) {
    led_epoch_ = elections().epoch();
    is_leading_ = true;
    leading_since_ms_ = now_ms();
    background_.spawn(lead(led_epoch_));
  } else if (!leads() && std::exchange(is_leading_, false)) {
    background_.spawn(controller_.step_down());
  }
  if (elections().role() == Role::follower && followed_epoch_ != elections().epoch()) {
    followed_epoch_ = elections().epoch();
    background_.spawn(membership_.keep(followed_epoch_));
  }
}

task<void> Voter::lead(LeaderEpoch epoch) {
  if (!quorum_.is_only_voter()) log_info("this node is the metadata quorum leader in epoch {}", epoch);
  announce_to_all(epoch);
  led_ = co_await controller_.lead();
  if (!led_) {
    if (!quorum_.is_only_voter()) log_error("this node cannot lead the metadata quorum: {}", led_.error());
    elections().resign(now_ms());
  }
  changed_.notify_all();
}

void Voter::announce_to_all(LeaderEpoch epoch) {
  for (const raft::ReplicaKey& voter : elections().voters())
    if (!voter.matches(elections().self()) && announced_.emplace(epoch, voter.id).second)
      background_.spawn(announce(epoch, voter.id));
}

// --- LeaderWatch ---

task<LeaderEpoch> Voter::wait_to_follow() {
  while (!stopping_ && now_ms() < follows_from_ms_) (void)co_await changed_.wait_until(follows_from_ms_ * 1000);
  while (!stopping_ && leads()) co_await changed_.wait();
  co_return elections().epoch();
}

task<bool> Voter::learn(LeaderEpoch epoch, int32_t leader) {
  if (epoch < elections().epoch()) co_return false;
  if (!elections().learn(epoch, leader, now_ms())) {
    log_error("nodes {} and {} both claim to lead the metadata quorum in epoch {}", leader,
              elections().quorum_state(0).leader_id, epoch);
    co_return false;
  }
  if (!co_await settle()) co_return false;
  co_return elections().epoch() == epoch&& elections().role() == Role::follower;
}

void Voter::look_if_leaving() {
  const bool may_be_voter = quorum_.history().may_be_voter(elections().self(), state_.committed_end());
  elections().set_leaving(may_be_voter && !elections().is_voter(), now_ms());
  elections().set_behind(state_.is_behind());
}

void Voter::hear_leader(bool is_caught_up) {
  elections().hear_leader(is_caught_up, now_ms());
  if (is_blank_on_disk_ && !elections().is_blank()) changed_.notify_all();
}

void Voter::lose_leader(int32_t node) {
  if (elections().leader() != node) return;
  elections().lose_leader(now_ms());
  changed_.notify_all();
}

void Voter::log_changed() {
  const bool was_voter = elections().is_voter();
  const int64_t wake_ms = elections().wake_ms();
  quorum_.voters_changed(now_ms());
  look_if_leaving();
  if (elections().wake_ms() != wake_ms) changed_.notify_all();
  if (was_voter && !elections().is_voter())
    log_info("this node is no longer a metadata quorum voter and is now an observer");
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
  return id < 0 ? std::nullopt : server_of(id);
}

// Returns null if there is no response.
template <class Response>
task<std::optional<Response>> Voter::call(int32_t voter, client::AnyRequest request) {
  std::optional<raft::Server> server = server_of(voter);
  if (!server) co_return std::nullopt;
  auto response = co_await peers_.call<Response>(*std::move(server), std::move(request));
  if (!response) co_return std::nullopt;
  const bool is_another_voter = !response->topics.empty() && !response->topics[0].partitions.empty() &&
                                response->topics[0].partitions[0].error_code == ErrorCode::invalid_voter_key;
  if (is_another_voter || response->error_code == ErrorCode::inconsistent_cluster_id) peers_.drop(voter);
  co_return response;
}

// Adds the metadata partition to a request or response, and returns it.
static auto& add_metadata_log(auto& message) {
  auto& topic = message.topics.emplace_back();
  topic.topic_name = protocol::cluster_metadata_topic;
  return topic.partitions.emplace_back();
}

task<void> Voter::ask(raft::Elections::Ballot ballot, int32_t voter) {
  while (!stopping_ && elections().ballot() == ballot) {
    const raft::EpochEnd log_end = quorum_.log_end();
    VoteRequest request;
    request.cluster_id = options_.cluster_id;
    request.voter_id = voter;
    auto& asked = add_metadata_log(request);
    asked.replica_epoch = ballot.epoch.value();
    asked.replica_id = quorum_.node_id();
    asked.replica_directory_id = elections().self().directory_id;
    asked.voter_directory_id = key_of(voter).directory_id;
    asked.last_offset_epoch = log_end.epoch.value();
    asked.last_offset = log_end.end_offset.value();
    asked.pre_vote = ballot.is_pre_vote;
    asked.knows_blank_logs = true;
    client::AnyRequest any(std::move(request));
    any.versions.min = first_vote_version_with_pre_vote;
    const auto response = co_await call<VoteResponse>(voter, std::move(any));
    if (response && !response->topics.empty() && !response->topics[0].partitions.empty()) {
      const auto& answer = response->topics[0].partitions[0];
      // A voter that grants a vote is not in contact with the leader that it reports, so ignore that leader.
      if (!answer.vote_granted) (void)elections().learn(LeaderEpoch(answer.leader_epoch), answer.leader_id, now_ms());
      elections().answered(ballot, voter, {.is_granted = answer.vote_granted, .is_blank = answer.is_blank}, now_ms());
      (void)co_await settle();
      co_return;
    }
    co_await pause(options_.retry_backoff_ms);
  }
}

// Sends BeginQuorumEpoch, so that the voter need not discover the leader. Resends it whenever the voter is not
// fetching.
task<void> Voter::announce(LeaderEpoch epoch, int32_t voter) {
  const auto goes_on = [&] {
    return !stopping_ && leads() && elections().epoch() == epoch &&
           std::ranges::find(elections().voters(), voter, &raft::ReplicaKey::id) != elections().voters().end();
  };
  while (goes_on()) {
    const auto heard_ms = quorum_.followers().heard_ms(key_of(voter));
    if (!heard_ms || now_ms() - *heard_ms >= options_.fetch_timeout_ms / 2) {
      BeginQuorumEpochRequest request;
      request.cluster_id = options_.cluster_id;
      request.voter_id = voter;
      auto& told = add_metadata_log(request);
      told.voter_directory_id = key_of(voter).directory_id;
      told.leader_id = quorum_.node_id();
      told.leader_epoch = epoch.value();
      for (const raft::VoterEndpoint& endpoint : quorum_.endpoints())
        request.leader_endpoints.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
      const auto response = co_await call<BeginQuorumEpochResponse>(voter, std::move(request));
      if (response && !response->topics.empty() && !response->topics[0].partitions.empty()) {
        const auto& answer = response->topics[0].partitions[0];
        (void)elections().learn(LeaderEpoch(answer.leader_epoch), answer.leader_id, now_ms());
        (void)co_await settle();
      }
    }
    if (goes_on()) co_await pause(options_.fetch_timeout_ms / 2);
  }
  announced_.erase({epoch, voter});
}

// --- inbound requests ---

static bool names_metadata_log(const auto& request) {
  return request.topics.size() == 1 && request.topics[0].topic_name == protocol::cluster_metadata_topic &&
         request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].partition_index == 0;
}

// Older request versions do not identify the target voter.
static bool is_meant(const raft::ReplicaKey& self, const auto& request) {
  return self.matches(
      {request.voter_id < 0 ? self.id : request.voter_id, request.topics[0].partitions[0].voter_directory_id});
}

// Epochs are int32 and never decrease, so adopting one close to the maximum would prevent all future elections.
static bool is_plausible_epoch(int32_t epoch, LeaderEpoch own) {
  return epoch <= std::max<int64_t>(INT32_MAX / 2, int64_t{own.value()} + 1000);
}

// Builds the common part of a response: a top-level error if the request is invalid, otherwise the current leader.
template <class Response, class Request>
Response Voter::begin_response(const Request& request, const std::string& listener_name) const {
  Response response;
  if (request.cluster_id && *request.cluster_id != options_.cluster_id)
    response.error_code = ErrorCode::inconsistent_cluster_id;
  else if (!names_metadata_log(request))
    response.error_code = ErrorCode::invalid_request;
  if (response.error_code != ErrorCode::none) return response;
  auto& partition = add_metadata_log(response);
  partition.leader_id = quorum_.elections().leader();
  partition.leader_epoch = quorum_.epoch().value();
  if (const raft::VoterEndpoint* endpoint = quorum_.endpoint_of(partition.leader_id, listener_name))
    response.node_endpoints.push_back({partition.leader_id, endpoint->host, endpoint->port, {}});
  return response;
}

task<VoteResponse> Voter::serve(VoteRequest request, std::string listener_name) {
  auto checked = begin_response<VoteResponse>(request, listener_name);
  if (checked.error_code != ErrorCode::none) co_return checked;
  const auto& asked = request.topics[0].partitions[0];
  raft::Elections::Answer answer;
  if (!is_plausible_epoch(asked.replica_epoch, elections().epoch())) {
    answer.error = ErrorCode::invalid_request;
  } else if (!is_meant(elections().self(), request)) {
    answer.error = ErrorCode::invalid_voter_key;
  } else if (controller_.has_failed() || stopping_) {
    answer.error = ErrorCode::broker_not_available;
  } else {
    answer = elections().vote({.candidate = {asked.replica_id, asked.replica_directory_id},
                               .epoch = LeaderEpoch(asked.replica_epoch),
                               .log_end = {LeaderEpoch(asked.last_offset_epoch), Offset(asked.last_offset)},
                               .is_pre_vote = asked.pre_vote,
                               .knows_blank_logs = asked.knows_blank_logs},
                              quorum_.log_end(), now_ms());
    if (!co_await settle()) answer = {.error = ErrorCode::broker_not_available};
  }
  VoteResponse response = begin_response<VoteResponse>(request, listener_name);
  auto& partition = response.topics[0].partitions[0];
  partition.error_code = answer.error;
  partition.vote_granted = answer.is_granted;
  partition.is_blank = answer.is_blank;
  co_return response;
}

task<BeginQuorumEpochResponse> Voter::serve(BeginQuorumEpochRequest request, std::string listener_name) {
  auto response = begin_response<BeginQuorumEpochResponse>(request, listener_name);
  if (response.error_code != ErrorCode::none) co_return response;
  const auto& asked = request.topics[0].partitions[0];
  ErrorCode error = ErrorCode::none;
  if (!is_meant(elections().self(), request))
    error = ErrorCode::invalid_voter_key;
  else if (LeaderEpoch(asked.leader_epoch) < elections().epoch())
    error = ErrorCode::fenced_leader_epoch;
  else if (!is_plausible_epoch(asked.leader_epoch, elections().epoch()))
    error = ErrorCode::invalid_request;
  else if (!co_await learn(LeaderEpoch(asked.leader_epoch), asked.leader_id))
    error = ErrorCode::broker_not_available;  // any other error is fatal to an Apache Kafka leader
  response = begin_response<BeginQuorumEpochResponse>(request, listener_name);
  response.topics[0].partitions[0].error_code = error;
  co_return response;
}

task<EndQuorumEpochResponse> Voter::serve(EndQuorumEpochRequest request, std::string listener_name) {
  auto response = begin_response<EndQuorumEpochResponse>(request, listener_name);
  if (response.error_code != ErrorCode::none) co_return response;
  const auto& asked = request.topics[0].partitions[0];
  std::vector<int32_t> successors = asked.preferred_successors;
  for (const auto& candidate : asked.preferred_candidates) successors.push_back(candidate.candidate_id);
  ErrorCode error = ErrorCode::none;
  if (LeaderEpoch(asked.leader_epoch) < elections().epoch()) {
    error = ErrorCode::fenced_leader_epoch;
  } else if (!is_plausible_epoch(asked.leader_epoch, elections().epoch()) && !MOLDAU_MUTANT("last-epoch-taken")) {
    error = ErrorCode::invalid_request;
  } else if (co_await learn(LeaderEpoch(asked.leader_epoch), asked.leader_id)) {
    const auto place = std::ranges::find(successors, quorum_.node_id()) - successors.begin();
    elections().leader_resigned(LeaderEpoch(asked.leader_epoch), static_cast<size_t>(place), now_ms());
    changed_.notify_all();
  }
  response = begin_response<EndQuorumEpochResponse>(request, listener_name);
  response.topics[0].partitions[0].error_code = error;
  co_return response;
}

// --- voter changes ---

task<protocol::AddRaftVoterResponse> Voter::serve(protocol::AddRaftVoterRequest request, std::string /*listener*/) {
  auto response = co_await changes_.serve(std::move(request));
  if (leads()) announce_to_all(elections().epoch());
  co_return response;
}

task<protocol::RemoveRaftVoterResponse> Voter::serve(protocol::RemoveRaftVoterRequest request,
                                                     std::string /*listener*/) {
  auto response = co_await changes_.serve(std::move(request));
  changed_.notify_all();  // the leader may have removed itself
  co_return response;
}

// --- shutdown ---

task<void> Voter::resign_to(int32_t voter, EndQuorumEpochRequest request) {
  (void)co_await call<EndQuorumEpochResponse>(voter, std::move(request));
}

task<void> Voter::hand_over() {
  const LeaderEpoch epoch = elections().epoch();
  std::vector<raft::ReplicaKey> others = elections().voters();
  std::erase_if(others, [this](const raft::ReplicaKey& voter) { return voter.matches(elections().self()); });
  std::ranges::sort(others, std::ranges::greater{},
                    [this](const auto& key) { return quorum_.followers().end_of(key); });
  elections().resign(now_ms());
  runtime::Scope telling;
  for (const raft::ReplicaKey& voter : others) {
    EndQuorumEpochRequest request;
    request.cluster_id = options_.cluster_id;
    auto& partition = add_metadata_log(request);
    partition.leader_id = quorum_.node_id();
    partition.leader_epoch = epoch.value();
    for (const raft::ReplicaKey& other : others) {
      partition.preferred_successors.push_back(other.id);
      partition.preferred_candidates.push_back({other.id, other.directory_id, {}});
    }
    for (const raft::VoterEndpoint& endpoint : quorum_.endpoints())
      request.leader_endpoints.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
    telling.spawn(resign_to(voter.id, std::move(request)));
  }
  co_await telling.join();
}

task<void> Voter::stop() {
  if (leads() && !quorum_.is_only_voter() && !controller_.has_failed()) co_await hand_over();
  elections().resign(now_ms());  // slow voters may have reelected this node in the meantime
  stopping_ = true;
  changed_.notify_all();
  membership_.stop();
  co_await peers_.stop();
  co_await controller_.step_down();
  co_await background_.join();
}

}  // namespace moldau::quorum
