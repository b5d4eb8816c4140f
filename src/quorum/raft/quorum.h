// Quorum: one node's Raft state for the metadata quorum (KIP-595, KIP-853): elections, the leader's batches, and the
// high watermark. Performs no I/O.
//
// Single-threaded; shares the LogHistory of the local metadata log with its owner. A record is committed once a
// majority of voters has flushed it; the leader, too, counts toward that majority only after its own flush.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "quorum/raft/elections.h"
#include "quorum/raft/followers.h"
#include "quorum/raft/log_history.h"
#include "quorum/raft/metadata_batch.h"
#include "quorum/raft/quorum_state.h"
#include "quorum/raft/snapshot_file.h"
#include "quorum/raft/voter_changes.h"
#include "quorum/raft/voters.h"

namespace moldau::raft {

struct QuorumOptions {
  ElectionOptions elections;
  std::vector<VoterEndpoint> endpoints;  // this node's controller listeners; may be empty
  std::vector<Voter> static_voters;      // controller.quorum.voters; empty for a dynamic quorum
  bool can_be_observer = false;          // other controllers are configured, so this node can be an observer
};

// The epoch increment used by Quorum::take_over. The jump signals to other nodes that an operator has accepted data
// loss.
inline constexpr int32_t takeover_epoch_increment = 1000;

class Quorum {
 public:
  // `history` must cover the whole log on disk. `state` is the contents of quorum-state, or null if there is none. The
  // error includes advice for the operator.
  [[nodiscard]] static result<Quorum, std::string> open(QuorumOptions options, LogHistory& history,
                                                        std::optional<QuorumState> state);

  [[nodiscard]] Elections& elections() { return elections_; }
  [[nodiscard]] const Elections& elections() const { return elections_; }
  [[nodiscard]] LogHistory& history() { return history_; }
  [[nodiscard]] const LogHistory& history() const { return history_; }
  [[nodiscard]] int32_t node_id() const { return elections_.self().id; }
  [[nodiscard]] LeaderEpoch epoch() const { return elections_.epoch(); }
  [[nodiscard]] EpochEnd log_end() const { return {history_.last_epoch(), history_.end()}; }
  [[nodiscard]] int16_t kraft_version() const { return history_.quorum().kraft_version; }
  [[nodiscard]] bool is_only_voter() const { return elections_.voters().size() == 1 && elections_.is_voter(); }

  // The voters and their controller endpoints, from the latest VotersRecord or from controller.quorum.voters.
  [[nodiscard]] const std::vector<Voter>& voters() const;
  // This node's advertised controller endpoints.
  [[nodiscard]] const std::vector<VoterEndpoint>& endpoints() const;
  // The endpoint of a voter or of this node, preferring the given listener; null if unknown.
  [[nodiscard]] const VoterEndpoint* endpoint_of(int32_t node, std::string_view listener_name) const;
  // Call when an append or truncation may have changed the voter set.
  void refresh_voters(int64_t now_ms);

  // Returns the batch that makes this node the sole voter, with its current log. Use only when an operator has declared
  // a majority of voters permanently lost.
  [[nodiscard]] Bytes take_over(int64_t now_ms, int64_t wall_ms);

  // --- leader only ---

  // Returns the first batch of this leader's epoch: a LeaderChangeMessage, plus kraft.version and the voter set if the
  // log lacks them. Records from earlier epochs count as committed only once this batch is committed (Raft paper,
  // section 5.4.2).
  [[nodiscard]] Bytes begin_epoch(int64_t wall_ms);
  // Returns a batch with these values (at least one) to append to the log.
  [[nodiscard]] Bytes append(std::span<const Bytes> values, int64_t wall_ms);
  // Returns an error with advice if kraft.version cannot be upgraded now, because a voter has not fetched and its
  // directory ID is unknown.
  [[nodiscard]] std::optional<std::string> upgrade_error() const;
  // Returns the batch that upgrades kraft.version from 0 to 1, after which the voter set is stored in the log
  // (KIP-853). Fails with the error from upgrade_error().
  [[nodiscard]] result<Bytes, std::string> upgrade_kraft_version(int64_t wall_ms);
  // Records that the local log is flushed up to `end`.
  void on_flush(Offset end);
  // Call when the last batch could not be written (disk full). The next batch reuses its offsets.
  void discard_unflushed();
  // The reason the voter set cannot be changed now (KIP-853); null if it can.
  [[nodiscard]] std::optional<VoterChangeError> voter_change_error() const;
  // Whether a majority of `voters` has fetched recently, and so could commit a change.
  [[nodiscard]] bool is_majority_active(const std::vector<Voter>& voters, int64_t now_ms) const;
  // The voters that have not fetched for ten seconds during this leader's epoch.
  [[nodiscard]] std::vector<int32_t> missing_voters(int64_t leader_since_ms, int64_t now_ms) const;
  // Returns a batch with the new voter set, which takes effect as soon as it is appended (Raft dissertation, section
  // 4.1).
  [[nodiscard]] Bytes change_voters(const std::vector<Voter>& voters, int64_t wall_ms);
  // Records that a follower has flushed all records below `offset`.
  void on_fetch(const ReplicaKey& replica, Offset offset, int64_t now_ms, int64_t wall_ms);
  [[nodiscard]] const Followers& followers() const { return followers_; }
  // -1 until this leader has committed a record in its own epoch.
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }

  [[nodiscard]] protocol::DescribeQuorumResponse describe(const protocol::DescribeQuorumRequest& request,
                                                          int64_t wall_ms);

 private:
  Quorum(QuorumOptions options, LogHistory& history, const std::optional<QuorumState>& state)
      : endpoints_(std::move(options.endpoints)),
        static_voters_(std::move(options.static_voters)),
        can_be_observer_(options.can_be_observer),
        history_(history),
        elections_(std::move(options.elections), state, history.last_epoch()) {}
  [[nodiscard]] result<void, std::string> check_voters(const std::optional<QuorumState>& state) const;
  void maybe_advance_high_watermark();
  Bytes add_to_history(Bytes batch);

  std::vector<VoterEndpoint> endpoints_;
  std::vector<Voter> static_voters_;
  bool can_be_observer_;
  LogHistory& history_;
  Elections elections_;
  Followers followers_;
  Offset epoch_start_offset_{0};
  Offset flushed_end_{0};
  Offset high_watermark_{-1};
};

struct SnapshotInfo {
  SnapshotId id;
  int64_t size_bytes = 0;
  int64_t last_contained_timestamp_ms = 0;
};
struct RetentionPlan {
  std::vector<SnapshotId> snapshots_to_delete;
  std::optional<Offset> new_log_start;  // end offset of the oldest remaining snapshot
};
// Selects the snapshots to delete and the new log start offset, according to metadata.max.retention.bytes and
// metadata.max.retention.ms. Always retains the latest snapshot.
[[nodiscard]] RetentionPlan plan_retention(std::vector<SnapshotInfo> snapshots, int64_t log_size_bytes,
                                           Offset log_start, int64_t now_ms, int64_t retention_bytes,
                                           int64_t retention_ms);

}  // namespace moldau::raft
