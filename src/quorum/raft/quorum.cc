#include "quorum/raft/quorum.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/assert.h"
#include "protocol/error_code.h"
#include "protocol/topic_name.h"

namespace moldau::raft {

using protocol::DescribeQuorumRequest;
using protocol::DescribeQuorumResponse;

namespace {

std::vector<ReplicaKey> keys_of(const std::vector<Voter>& voters) {
  std::vector<ReplicaKey> keys;
  for (const Voter& voter : voters) keys.push_back({voter.id, voter.directory_id});
  return keys;
}

std::string ids_of(std::vector<int32_t> ids) {
  std::ranges::sort(ids);
  return fmt::format("{}", fmt::join(ids, ", "));
}

std::vector<int32_t> ids_of(const std::vector<Voter>& voters) {
  std::vector<int32_t> ids;
  for (const Voter& voter : voters) ids.push_back(voter.id);
  return ids;
}

}  // namespace

// --- voter set ---

result<Quorum, std::string> Quorum::open(QuorumOptions options, LogHistory& history, std::optional<QuorumState> state) {
  // If controller.quorum.voters is unset, fall back to the voters listed in quorum-state.
  if (options.static_voters.empty() && state && state->data_version == 0)
    for (const int32_t id : state->current_voters) options.static_voters.push_back({id, {}, {}});
  Quorum quorum(std::move(options), history, state);
  MOLDAU_CHECK(quorum.check_voters(state));
  quorum.elections_.set_voters(keys_of(quorum.voters()), 0);
  return quorum;
}

result<void, std::string> Quorum::check_voters(const std::optional<QuorumState>& state) const {
  if (kraft_version() == 0) {
    if (static_voters_.empty() && can_be_observer_) return {};
    if (static_voters_.empty())
      return fail(
          fmt::format("the directory was formatted for a static quorum: set controller.quorum.voters={}@HOST:PORT, or "
                      "format an empty directory",
                      node_id()));
    const std::string configured = ids_of(ids_of(static_voters_));
    if (state && !state->current_voters.empty() && ids_of(state->current_voters) != configured)
      return fail(
          fmt::format("controller.quorum.voters lists nodes {0}, but this node's metadata log belongs to a quorum of "
                      "nodes {1}: list those instead. To change the voter set, upgrade kraft.version to 1 first",
                      configured, ids_of(state->current_voters)));
    return {};
  }
  if (can_be_observer_) return {};
  if (voters().empty())
    return fail(
        std::string("the directory was formatted without a voter: format an empty directory; kafka-storage needs "
                    "--standalone or --initial-controllers"));
  if (voters().size() > 1) return {};
  const Voter& voter = voters().front();
  if (voter.id != node_id() && !voter.endpoints.empty()) return {};  // this node was removed and is now an observer
  if (voter.id != node_id())
    return fail(fmt::format("the metadata quorum's voter is node {}, but node.id is {}", voter.id, node_id()));
  const Uuid& local_directory_id = elections_.self().directory_id;
  if (!voter.directory_id.is_zero() && voter.directory_id != local_directory_id)
    return fail(
        fmt::format("the metadata quorum's voter has directory ID {}, but metadata.log.dir has {}: set it to the "
                    "directory that holds the metadata log",
                    voter.directory_id, local_directory_id));
  // Kafka ignores the static voters here, and the other nodes silently remain observers.
  if (static_voters_.size() > 1)
    return fail(
        fmt::format("controller.quorum.voters lists nodes {}, but this node is the only voter of a dynamic quorum, "
                    "which that setting cannot grow. On every node, replace it with "
                    "controller.quorum.bootstrap.servers=HOST:PORT,... and controller.quorum.auto.join.enable=true",
                    ids_of(ids_of(static_voters_))));
  return {};
}

const std::vector<Voter>& Quorum::voters() const {
  return kraft_version() == 0 ? static_voters_ : history_.quorum().voters;
}

const std::vector<VoterEndpoint>& Quorum::endpoints() const {
  // The endpoints in the log may be stale, so use them only if none are configured.
  const auto self = std::ranges::find(history_.quorum().voters, node_id(), &Voter::id);
  return endpoints_.empty() && self != history_.quorum().voters.end() ? self->endpoints : endpoints_;
}

const VoterEndpoint* Quorum::endpoint_of(int32_t node, std::string_view listener_name) const {
  if (node == node_id()) return find_endpoint(endpoints(), listener_name);
  const auto found = std::ranges::find(voters(), node, &Voter::id);
  return found == voters().end() ? nullptr : find_endpoint(found->endpoints, listener_name);
}

void Quorum::refresh_voters(int64_t now_ms) {
  if (std::vector<ReplicaKey> keys = keys_of(voters()); keys != elections_.voters())
    elections_.set_voters(std::move(keys), now_ms);
}

// Other surviving voters may have records that this node lacks, from this node's current epoch or slightly later
// epochs. Jump well past those epochs; otherwise the new batch could have the same offset and epoch as such a record,
// and the divergence would go undetected.
Bytes Quorum::take_over(int64_t now_ms, int64_t wall_ms) {
  MOLDAU_ASSERT(kraft_version() >= 1);
  (void)elections_.observe_epoch(LeaderEpoch(epoch().value() + takeover_epoch_increment), -1, now_ms);
  const std::vector<ControlRecord> records{voters_record({{node_id(), elections_.self().directory_id, endpoints()}})};
  return add_to_history(write_control_batch(history_.end(), epoch(), wall_ms, records));
}

// --- leader only ---

Bytes Quorum::begin_epoch(int64_t wall_ms) {
  MOLDAU_ASSERT(elections_.role() == Elections::Role::leader);
  history_.start_snapshot_timer(wall_ms);
  followers_ = {};  // reset progress: followers may have truncated their logs since this node last led
  epoch_start_offset_ = flushed_end_ = history_.end();
  high_watermark_ = Offset(-1);

  std::vector<ControlRecord> records;
  protocol::LeaderChangeMessage change;
  change.leader_id = node_id();
  for (const Voter& voter : voters()) change.voters.push_back({voter.id, {}, {}});
  for (const int32_t voter_id : elections_.granting_voters()) change.granting_voters.push_back({voter_id, {}, {}});
  records.emplace_back(std::move(change));
  if (const LogHistory::Quorum& quorum = history_.quorum(); quorum.kraft_version >= 1) {
    if (!quorum.is_version_in_log) {
      protocol::KRaftVersionRecord version;
      version.kraft_version = quorum.kraft_version;
      records.emplace_back(version);
    }
    std::vector<Voter> current_voters = quorum.voters;
    const auto self = std::ranges::find(current_voters, node_id(), &Voter::id);
    const bool endpoints_changed = self != current_voters.end() && !endpoints_.empty() && self->endpoints != endpoints_;
    if (endpoints_changed) self->endpoints = endpoints_;
    if (!quorum.are_voters_in_log || endpoints_changed) records.emplace_back(voters_record(current_voters));
  }
  return add_to_history(write_control_batch(history_.end(), epoch(), wall_ms, records));
}

// Adds a locally built batch to the history through the same path as fetched batches.
Bytes Quorum::add_to_history(Bytes batch) {
  const auto parsed = read_batches(batch);
  MOLDAU_ASSERT_MSG(parsed && parsed->batches.size() == 1, "the quorum wrote a batch that it cannot read");
  const auto recorded = history_.append(parsed->batches.front());
  MOLDAU_ASSERT_MSG(recorded.has_value(), "the quorum wrote a batch that is not contiguous with its log");
  if (parsed->batches.front().is_control) refresh_voters(0);
  return batch;
}

void Quorum::discard_unflushed() {
  history_.truncate(flushed_end_);
  refresh_voters(0);
}

Bytes Quorum::append(std::span<const Bytes> values, int64_t wall_ms) {
  MOLDAU_ASSERT(elections_.role() == Elections::Role::leader && !values.empty());
  return add_to_history(write_data_batch(history_.end(), epoch(), wall_ms, values));
}

std::optional<std::string> Quorum::upgrade_error() const {
  if (kraft_version() > 0) return std::nullopt;
  for (const Voter& voter : static_voters_)
    if (voter.id != node_id() && followers_.directory_id_of(voter.id).is_zero())
      return fmt::format(
          "Upgrading kraft.version needs every voter, and voter {0} has not reported its directory id. Start it (with "
          "Apache Kafka, use 3.9 or later). If it is permanently lost, replace it: start a controller with node.id={0} "
          "and an empty disk at its address in controller.quorum.voters.",
          voter.id);
  return std::nullopt;
}

result<Bytes, std::string> Quorum::upgrade_kraft_version(int64_t wall_ms) {
  MOLDAU_ASSERT(elections_.role() == Elections::Role::leader && kraft_version() == 0);
  if (auto error = upgrade_error()) return fail(*std::move(error));
  std::vector<Voter> initial_voters = static_voters_;
  for (Voter& voter : initial_voters) {
    const bool is_self = voter.id == node_id();
    voter.directory_id = is_self ? elections_.self().directory_id : followers_.directory_id_of(voter.id);
    if (is_self) voter.endpoints = endpoints_;
  }
  protocol::KRaftVersionRecord version;
  version.kraft_version = 1;
  const std::vector<ControlRecord> records{version, voters_record(initial_voters)};
  return add_to_history(write_control_batch(history_.end(), epoch(), wall_ms, records));
}

std::optional<VoterChangeError> Quorum::voter_change_error() const {
  if (elections_.role() != Elections::Role::leader)
    return VoterChangeError{protocol::ErrorCode::not_leader_or_follower,
                            "This node is not the metadata quorum leader."};
  if (kraft_version() == 0)
    return VoterChangeError{
        protocol::ErrorCode::unsupported_version,
        "The voter set is fixed by controller.quorum.voters, because kraft.version is 0. " +
            upgrade_error().value_or("To change it, upgrade first: moldau cluster features --set kraft.version=1")};
  // Allow one voter change at a time: two concurrent changes could produce disjoint majorities (Raft dissertation,
  // section 4.1). A new leader must also commit a record in its own epoch first, since a previous leader may have left
  // an uncommitted change on other nodes.
  const bool is_committed = high_watermark_ > history_.quorum_change_offset();
  if (high_watermark_ < Offset(0) || !is_committed)
    return VoterChangeError{protocol::ErrorCode::request_timed_out,
                            "The previous voter change is not committed yet: try again."};
  return std::nullopt;
}

bool Quorum::is_majority_active(const std::vector<Voter>& voters, int64_t now_ms) const {
  constexpr int64_t max_fetch_age_ms = 3000;  // an idle follower fetches twice per second
  return now_ms - max_fetch_age_ms <= followers_.majority_contact_ms(keys_of(voters), elections_.self(), now_ms);
}

std::vector<int32_t> Quorum::missing_voters(int64_t leader_since_ms, int64_t now_ms) const {
  constexpr int64_t max_fetch_age_ms = 10'000;
  std::vector<int32_t> missing;
  for (const ReplicaKey& voter : elections_.voters())
    if (voter.id != node_id() &&
        now_ms - followers_.last_contact_ms(voter).value_or(leader_since_ms) > max_fetch_age_ms)
      missing.push_back(voter.id);
  return missing;
}

Bytes Quorum::change_voters(const std::vector<Voter>& voters, int64_t wall_ms) {
  MOLDAU_ASSERT(!voter_change_error() && !voters.empty());
  const std::vector<ControlRecord> records{voters_record(voters)};
  return add_to_history(write_control_batch(history_.end(), epoch(), wall_ms, records));
}

void Quorum::on_flush(Offset end) {
  MOLDAU_ASSERT(end <= history_.end());
  flushed_end_ = std::max(flushed_end_, end);
  maybe_advance_high_watermark();
}

void Quorum::on_fetch(const ReplicaKey& replica, Offset offset, int64_t now_ms, int64_t wall_ms) {
  followers_.on_fetch(replica, offset, flushed_end_, now_ms, wall_ms);
  maybe_advance_high_watermark();
}

void Quorum::maybe_advance_high_watermark() {
  const std::vector<ReplicaKey>& voter_keys = elections_.voters();
  const Offset end = followers_.majority_end_offset(voter_keys, elections_.self(), flushed_end_);
  // A record from an earlier epoch can still be overwritten even if a majority has it. It is safe only once a majority
  // also has a record from this epoch (Raft paper, section 5.4.2 and figure 8).
  if (end <= epoch_start_offset_) return;
  high_watermark_ = std::max(high_watermark_, end);
  elections_.on_commit();
}

// --- DescribeQuorum and retention ---

DescribeQuorumResponse Quorum::describe(const DescribeQuorumRequest& request, int64_t wall_ms) {
  DescribeQuorumResponse response;
  const bool is_metadata_partition =
      request.topics.size() == 1 && request.topics[0].topic_name == protocol::cluster_metadata_topic &&
      request.topics[0].partitions.size() == 1 && request.topics[0].partitions[0].partition_index == 0;
  const bool is_leader = elections_.role() == Elections::Role::leader;
  for (const auto& topic : request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.topic_name = topic.topic_name;
    for (const auto& partition : topic.partitions) {
      auto& entry = topic_response.partitions.emplace_back();
      entry.partition_index = partition.partition_index;
      if (!is_metadata_partition || !is_leader) {
        entry.error_code = is_metadata_partition ? protocol::ErrorCode::not_leader_or_follower
                                                 : protocol::ErrorCode::unknown_topic_or_partition;
        entry.error_message = std::string(protocol::error_message(entry.error_code));
        continue;
      }
      entry.leader_id = node_id();
      entry.leader_epoch = epoch().value();
      entry.high_watermark = high_watermark_.value();
      for (const Voter& voter : voters()) {
        Followers::State state = followers_.describe({voter.id, voter.directory_id});
        if (voter.id == node_id()) {
          state.log_end_offset = history_.end().value();
          state.last_fetch_timestamp = state.last_caught_up_timestamp = wall_ms;
        }
        entry.current_voters.push_back(std::move(state));
      }
      entry.observers = followers_.describe_observers(elections_.voters(), wall_ms);
    }
  }
  if (!is_metadata_partition || !is_leader) return response;
  for (const Voter& voter : voters()) {
    auto& node = response.nodes.emplace_back();
    node.node_id = voter.id;
    for (const VoterEndpoint& endpoint : voter.id == node_id() ? endpoints() : voter.endpoints)
      node.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, {}});
  }
  return response;
}

RetentionPlan plan_retention(std::vector<SnapshotInfo> snapshots, int64_t log_size_bytes, Offset log_start,
                             int64_t now_ms, int64_t retention_bytes, int64_t retention_ms) {
  std::ranges::sort(snapshots, {}, &SnapshotInfo::id);
  int64_t total_bytes = log_size_bytes;
  for (const SnapshotInfo& entry : snapshots) total_bytes += entry.size_bytes;
  RetentionPlan plan;
  for (size_t i = 0; i + 1 < snapshots.size(); ++i) {
    const SnapshotInfo& entry = snapshots[i];
    const bool is_over_size = retention_bytes >= 0 && total_bytes > retention_bytes;
    // A snapshot's age is that of its last record. The bootstrap snapshot covers no log records, so its timestamp is
    // the time of formatting.
    const bool is_too_old = retention_ms >= 0 && now_ms - entry.last_contained_timestamp_ms > retention_ms;
    if (!is_over_size && !is_too_old) break;
    plan.snapshots_to_delete.push_back(entry.id);
    total_bytes -= entry.size_bytes;
    if (snapshots[i + 1].id.end_offset > log_start) plan.new_log_start = snapshots[i + 1].id.end_offset;
  }
  return plan;
}

}  // namespace moldau::raft
