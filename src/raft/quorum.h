// Quorum: one node's part in the metadata quorum (KIP-595, KIP-853), without I/O: the elections, what a leader writes,
// and what is committed.
//
// The owner drives it on one thread, together with the LogHistory of the node's metadata log. Whatever a leader has
// appended counts once it is on disk, and is committed once a majority of the voters has it.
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
#include "raft/elections.h"
#include "raft/followers.h"
#include "raft/log_history.h"
#include "raft/metadata_batch.h"
#include "raft/quorum_state.h"
#include "raft/snapshot_file.h"
#include "raft/voter_changes.h"
#include "raft/voters.h"

namespace moldau::raft {

struct QuorumOptions {
  ElectionOptions elections;
  std::vector<VoterEndpoint> endpoints;  // of this node's controller listeners; may be empty
  std::vector<Voter> static_voters;      // controller.quorum.voters; empty for a dynamic quorum
  bool may_observe = false;              // the node knows other controllers, so it need not be a voter
};

// By how much Quorum::take_over raises the epoch. That is how the others know that an operator has accepted a loss.
inline constexpr int32_t take_over_epochs = 1000;

class Quorum {
 public:
  // `history` is that of the whole log on disk, and `state` the content of quorum-state; null if there is none. The
  // error says what to do.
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

  // The voters with their controller listeners: those of the newest record, or of controller.quorum.voters.
  [[nodiscard]] const std::vector<Voter>& voters() const;
  // Of this node's controller listeners, as the other nodes learn them.
  [[nodiscard]] const std::vector<VoterEndpoint>& endpoints() const;
  // Where to reach a voter or this node, on the listener of this name if there is one; null: not known.
  [[nodiscard]] const VoterEndpoint* endpoint_of(int32_t node, std::string_view listener_name) const;
  // To be called when the log has new voters, or has lost them by a truncation.
  void voters_changed(int64_t now_ms);

  // An operator has decided that most voters are lost for good. Returns the batch that leaves this node as the only
  // one, for its log as it is.
  [[nodiscard]] Bytes take_over(int64_t now_ms, int64_t wall_ms);

  // --- as leader ---

  // The first batch of this node's epoch, with what the log lacks of kraft.version and the voters. Only once it is
  // committed are the records before it (Raft paper, section 5.4.2).
  [[nodiscard]] Bytes begin_epoch(int64_t wall_ms);
  // Returns a batch with these values (at least one) to append to the log.
  [[nodiscard]] Bytes append(std::span<const Bytes> values, int64_t wall_ms);
  // Why kraft.version cannot be raised now, and what to do: a voter has not fetched, so its directory is not known.
  [[nodiscard]] std::optional<std::string> obstacle_to_upgrade() const;
  // Returns the batch that raises kraft.version from 0 to 1. From then on the log names the voters (KIP-853). Fails
  // with obstacle_to_upgrade().
  [[nodiscard]] result<Bytes, std::string> upgrade(int64_t wall_ms);
  // Everything before `end` is on this node's disk.
  void flushed(Offset end);
  // Call this when the last batch could not be written (disk full): the next batch gets its offsets.
  void forget_unflushed();
  // Why the voters cannot be changed now (KIP-853); null: they can.
  [[nodiscard]] std::optional<VoterRefusal> obstacle_to_voter_change() const;
  // Whether a majority of these voters has fetched lately, so that they could confirm a change.
  [[nodiscard]] bool hears_majority_of(const std::vector<Voter>& voters, int64_t now_ms) const;
  // The voters that have not fetched for ten seconds of this leader's epoch.
  [[nodiscard]] std::vector<int32_t> missing_voters(int64_t leader_since_ms, int64_t now_ms) const;
  // Returns the batch that names these voters. They count as soon as it is appended.
  [[nodiscard]] Bytes change_voters(const std::vector<Voter>& voters, int64_t wall_ms);
  // A follower has everything before `offset` on disk.
  void fetched(const ReplicaKey& replica, Offset offset, int64_t now_ms, int64_t wall_ms);
  [[nodiscard]] const Followers& followers() const { return followers_; }
  // -1: this leader does not know it yet.
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }

  [[nodiscard]] protocol::DescribeQuorumResponse describe(const protocol::DescribeQuorumRequest& request,
                                                          int64_t wall_ms);

 private:
  Quorum(QuorumOptions options, LogHistory& history, const std::optional<QuorumState>& state)
      : endpoints_(std::move(options.endpoints)),
        static_voters_(std::move(options.static_voters)),
        may_observe_(options.may_observe),
        history_(history),
        elections_(std::move(options.elections), state, history.last_epoch()) {}
  [[nodiscard]] result<void, std::string> check_voters(const std::optional<QuorumState>& state) const;
  void advance();
  Bytes appended(Bytes batch);

  std::vector<VoterEndpoint> endpoints_;
  std::vector<Voter> static_voters_;
  bool may_observe_;
  LogHistory& history_;
  Elections elections_;
  Followers followers_;
  Offset epoch_start_{0};
  Offset flushed_end_{0};
  Offset high_watermark_{-1};
};

// Selects old snapshots to delete, and the new start of the log, by metadata.max.retention.bytes and .ms. Always keeps
// the newest snapshot.
struct SnapshotFound {
  SnapshotId id;
  int64_t size_bytes = 0;
  int64_t last_contained_timestamp_ms = 0;
};
struct Cleaning {
  std::vector<SnapshotId> snapshots_to_delete;
  std::optional<Offset> new_log_start;  // end offset of the oldest remaining snapshot
};
[[nodiscard]] Cleaning clean_metadata_log(std::vector<SnapshotFound> snapshots, int64_t log_size_bytes,
                                          Offset log_start, int64_t now_ms, int64_t retention_bytes,
                                          int64_t retention_ms);

}  // namespace moldau::raft
