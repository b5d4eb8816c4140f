// Partition: a replica of a partition on this broker, with its log, its role, and the requests that wait for it.
//
// A thin layer over storage::Log: it turns the log's results into Kafka's answers and wakes waiting requests. As the
// leader, it lets the high watermark follow the replicas in sync (replication/leader_replica.h). With
// moldau.durable.acks its own part counts only as far as it is on stable storage, so that records are neither visible
// nor acknowledged before they can survive a power cut. As a follower, it is filled by a ReplicaFetcher.
//
// Owned by the ReplicaShard on which it lives, and used on that shard only. A waiting request shares ownership, because
// the partition may be deleted meanwhile.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "metadata/image.h"
#include "protocol/batch_validation.h"
#include "protocol/error_code.h"
#include "replicas/commit_waiters.h"
#include "replicas/fetch_watch.h"
#include "replicas/partition_context.h"
#include "replication/leader_replica.h"
#include "runtime/keyed_mutex.h"
#include "storage/group_commit.h"
#include "storage/log.h"

namespace moldau::replicas {

struct AppendTerms {
  int16_t acks = -1;
  int16_t produce_version = 0;
  int64_t deadline_us = INT64_MAX;    // for acks = -1, on the shard's clock
  uint64_t verification_guard = 0;    // for a batch in a transaction: from storage::Log::start_verification
  bool needs_known_producer = false;  // see storage::LeaderAppend
  const protocol::RecordsCheck* records_check = nullptr;
};

// For a batch that this broker has created itself.
struct OwnAppendTerms {
  uint64_t verification_guard = 0;  // as above
  int transaction_version = -1;     // for transaction markers: see storage::LeaderAppend
};

struct AppendAnswer {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;
  int64_t base_offset = -1;
  int64_t log_append_time_ms = -1;
  int64_t log_start_offset = -1;
  std::vector<storage::RecordError> record_errors;
};

// The broker that fetches, if the reader is a follower.
struct FollowerIdentity {
  int32_t broker = -1;
  int64_t broker_epoch = -1;
  Offset log_start{0};
  const PartitionWatch* watch = nullptr;  // that this fetch has left with the partition
};

struct ReadTerms {
  int32_t last_fetched_epoch = -1;  // of the reader's last record (KIP-595); -1: not given
  bool read_committed = false;
  uint64_t max_bytes = 0;
  bool at_least_one = false;      // one whole batch even if it is larger
  uint64_t max_copied_bytes = 0;  // up to this size, the records may be returned as bytes
  std::optional<FollowerIdentity> follower;
};

// The reader's log diverges from this one and must be truncated: the last common epoch and its end offset (KIP-595).
struct Divergence {
  int32_t epoch = -1;
  int64_t end_offset = -1;
};

// The records at an offset, as a range of a file or as bytes. If there is an error, all offsets are -1, as in Kafka.
struct ReadAnswer {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  int64_t high_watermark = -1;
  int64_t last_stable_offset = -1;
  int64_t log_start_offset = -1;
  std::optional<Divergence> divergence;
  std::vector<storage::AbortedRange> aborted;  // for read_committed
  runtime::FilePtr file;                       // null if there are no records, or they are in `bytes`
  uint64_t position = 0;
  Bytes bytes;
  uint64_t size_bytes = 0;
  // There are no records, and until the partition fires its watches, the same read has the same result and no effect.
  bool is_idle = false;
};

class Partition final : public storage::CommitMember, public std::enable_shared_from_this<Partition> {
 public:
  struct Identity {
    std::string topic;
    Uuid topic_id;
    int32_t index = 0;
  };
  // Has no role yet. `context` must outlive the partition.
  Partition(Identity identity, std::shared_ptr<storage::Log> log, PartitionMetrics metrics,
            const LeadershipContext& context);
  ~Partition() override;

  [[nodiscard]] const std::string& topic() const { return identity_.topic; }
  [[nodiscard]] const Uuid& topic_id() const { return identity_.topic_id; }
  [[nodiscard]] int32_t index() const { return identity_.index; }
  // A move to another directory replaces the log. A task that uses it across a suspension must hold shared_log().
  [[nodiscard]] storage::Log& log() { return *log_; }
  [[nodiscard]] const std::shared_ptr<storage::Log>& shared_log() const { return log_; }

  // --- role ---
  // Takes the partition's newest state, which makes this broker its leader or a follower. Ignores a state that is older
  // than the last one. `broker`: this one.
  enum class Change : uint8_t {
    none,             // the same leader in the same epoch
    became_leader,    // also in another epoch
    became_follower,  // also of another leader or in another epoch; also if there is no leader
  };
  Change take_state(const metadata::Partition& described);
  // To be awaited before take_state(). If `described` begins a term of this broker, it returns once nothing of an
  // earlier term changes the log any more. Otherwise the last write of a term could end up in the next one.
  [[nodiscard]] runtime::task<void> end_earlier_terms(const metadata::Partition& described);
  [[nodiscard]] bool is_leader() const { return leading_.has_value(); }
  [[nodiscard]] bool leads(LeaderEpoch epoch) const { return leading_ && epoch == leading_->leader_epoch(); }
  // Whether this leader may answer clients. Not if another may have been elected, because neither the controllers nor a
  // follower in sync has been heard from for the length of a session: this process was frozen, or is cut off.
  [[nodiscard]] bool may_serve_as_leader() const;
  // Whether this broker still leads, according to metadata that it requested after this call. Waits for that metadata
  // for up to a session. Ask before an answer that would harm a client if a successor had been elected already.
  [[nodiscard]] runtime::task<bool> is_leader_beyond_doubt();
  // The error for a client that this replica does not serve.
  [[nodiscard]] protocol::ErrorCode refusal() const;
  [[nodiscard]] int32_t leader_id() const { return leader_id_; }
  [[nodiscard]] int32_t leader_epoch() const { return leader_epoch_; }
  // Null on a follower.
  [[nodiscard]] const replication::LeaderReplica* leading() const { return leading_ ? &*leading_ : nullptr; }
  void set_min_insync_replicas(int32_t count) { min_insync_replicas_ = count; }
  [[nodiscard]] int32_t min_insync_replicas() const { return min_insync_replicas_; }
  // Whether the topic's settings name this replica among those whose copying is throttled.
  void set_throttled(bool as_leader, bool as_follower);
  [[nodiscard]] bool is_throttled_as_leader() const { return is_throttled_as_leader_; }
  [[nodiscard]] bool is_throttled_as_follower() const { return is_throttled_as_follower_; }
  // Whether records cannot be committed now, because too few replicas are in sync.
  [[nodiscard]] bool is_under_min_isr() const { return leading_ && leading_->is_under_min_isr(min_insync_replicas_); }
  // Other brokers have changed, or time has passed: the ISR and the high watermark may change.
  void check_isr();
  void isr_answered(const replication::IsrProposal& proposal, const replication::IsrAnswer& answer);
  // This broker no longer has the replica: waiting requests end with an error.
  void retire();
  // The log's directory has failed: waiting requests end with an error.
  void directory_failed();

  // --- damage (withdrawals.h) ---

  // Whether the metadata names a log directory for this replica: it is neither withdrawn nor unassigned.
  [[nodiscard]] bool has_directory() const { return has_directory_; }
  // The leader's records are damaged in the same place, or no follower has them: this replica is as good as any.
  void set_beyond_repair(bool is_beyond_repair) { is_beyond_repair_ = is_beyond_repair; }
  [[nodiscard]] bool is_beyond_repair() const { return is_beyond_repair_; }

  // Whether this leader has quarantined records, and a follower that may have them.
  [[nodiscard]] bool awaits_repair() const {
    return log_->has_damage() && leading_ && !leading_->followers().empty() && !is_beyond_repair_;
  }

  // Why this follower makes no progress, and since when on the shard's clock.
  struct Stall {
    std::string reason;
    int64_t since_ms = 0;
  };
  void note_stall(std::string reason, int64_t now_ms) {
    stall_ = Stall{std::move(reason), stall_ ? stall_->since_ms : now_ms};
  }
  void end_stall() { stall_.reset(); }
  [[nodiscard]] const std::optional<Stall>& stall() const { return stall_; }

  // --- durability ---
  [[nodiscard]] std::shared_ptr<storage::Log> log_to_commit() override { return log_; }
  void on_commit(const storage::log_result<>& outcome) override;
  // If `commits` is set, this replica's records count only once this group commit, that of the log's directory, has
  // made them durable. If null, they count once they are appended.
  void set_commits(storage::GroupCommit* commits);
  [[nodiscard]] bool has_commits() const { return commits_ != nullptr; }
  // Returns once everything in the log is on stable storage, or the directory has failed.
  [[nodiscard]] runtime::task<void> make_durable();

  // --- a move to another directory ---
  // New appends wait until the returned lock is released, and then continue in order, because the batches of a producer
  // must not overtake each other on their way to the new log. A follower holds it for each change of its log.
  [[nodiscard]] runtime::task<runtime::Mutex::Held> hold_appends() { return entering_.lock(); }
  // The log is not truncated until the returned lock is released.
  [[nodiscard]] runtime::task<runtime::Mutex::Held> hold_truncations() { return truncating_.lock(); }
  // A follower keeps the returned lock while it truncates the log.
  [[nodiscard]] runtime::task<runtime::Mutex::Held> begin_truncation();
  // How many have begun. After each, the copy may have records that the log has no longer.
  [[nodiscard]] uint64_t truncations() const { return truncations_; }
  // Replaces the log with its copy in another directory. Called by storage::promote_future.
  void take_log(std::shared_ptr<storage::Log> log, storage::GroupCommit* commits);

  // --- as leader ---
  // FENCED_LEADER_EPOCH if the client's epoch is older than this replica's, UNKNOWN_LEADER_EPOCH if it is newer
  // (KIP-320). -1 means that the client sent none.
  [[nodiscard]] protocol::ErrorCode check_leader_epoch(int32_t of_client) const;
  // Whether this leader knows which records are committed. A new one learns it when a record of its own epoch, or the
  // end of its log, has reached all replicas in sync.
  [[nodiscard]] bool knows_high_watermark() const;
  // To be held by whoever verifies a transaction before its first batch, so that the producer's next batches, which
  // need no verification any more, do not overtake it.
  [[nodiscard]] runtime::task<runtime::KeyedMutex<ProducerId>::Held> hold_producer(ProducerId id) {
    return verifying_.lock(id);
  }
  // Appends a client's records. Returns once they are in the log, or with acks = -1 once they are below the high
  // watermark. Changes `records` in place (offset, epoch, time); they must stay valid until it returns.
  runtime::task<AppendAnswer> append(MutableByteView records, AppendTerms terms);
  // Appends a batch that this broker has created itself, such as a coordinator's records, as the leader of `epoch`.
  // Returns the end offset once the batch is in the log.
  runtime::task<result<Offset, protocol::ErrorCode>> append_own(MutableByteView batch, LeaderEpoch epoch,
                                                                OwnAppendTerms terms = {});
  // Returns once the high watermark has reached `end`, or the error that ends the wait. REQUEST_TIMED_OUT at the
  // deadline.
  runtime::task<protocol::ErrorCode> wait_committed(Offset end, LeaderEpoch epoch, int64_t deadline_us = INT64_MAX);
  // Moves the log start offset up (DeleteRecords).
  runtime::task<storage::log_result<bool>> delete_records_before(Offset offset);
  // Returns once every live replica begins at `offset` or later, or the error for the client.
  runtime::task<protocol::ErrorCode> wait_deleted(Offset offset, int64_t deadline_us);

  // --- as follower ---
  // The log has new records, or the leader a new high watermark, which is `high_watermark` here.
  void followed(Offset high_watermark);

  // --- reading, from a leader or a follower (KIP-392) ---
  runtime::task<ReadAnswer> read(Offset offset, ReadTerms terms);
  // CORRUPT_MESSAGE ends most applications, or makes them seek past the records. If a sound replica may have them, the
  // consumer had better retry: within seconds they are repaired, or that replica leads.
  [[nodiscard]] protocol::ErrorCode error_for_consumer(protocol::ErrorCode of_read) const;
  // Fires `watch` at the next change that may affect a fetch: of the high watermark or last stable offset, for
  // followers of the log end instead; of the log start, the partition's state or its health; a truncation; the
  // replica's removal.
  void add_watch(std::shared_ptr<PartitionWatch> watch, bool of_follower);
  // This leader has sent a consumer to a follower (KIP-392). Followers then learn of a new high watermark at once, and
  // not only with the next records.
  void note_follower_reader() { has_follower_readers_ = true; }
  [[nodiscard]] bool has_follower_readers() const { return has_follower_readers_; }

 private:
  using Watches = std::vector<std::shared_ptr<PartitionWatch>>;
  // What readers see of the log.
  struct VisibleLog {
    Offset start;
    Offset last_stable;
    Offset high_watermark;
    Offset end;
    bool needs_truncation = false;
  };

  void lead(const replication::PartitionState& state);
  void end_leadership();
  void appended(const storage::AppendInfo& info, size_t size_bytes);
  // Moves the high watermark up to the records that may be acknowledged.
  void advance();
  [[nodiscard]] Offset own_end();
  [[nodiscard]] bool holds_back(int32_t follower) const;
  void set_high_watermark(Offset to);
  runtime::task<storage::log_result<storage::AppendInfo>> append_to_log(storage::LeaderAppend append);
  [[nodiscard]] runtime::task<AppendAnswer> answer_appended(const storage::AppendInfo& info, AppendTerms terms);
  [[nodiscard]] protocol::ErrorCode note_fetch(const FollowerIdentity& follower, Offset offset);
  [[nodiscard]] bool is_idle_at(Offset offset, const ReadTerms& terms) const;
  void observe_log();
  void announce_changes();
  void fire_watches();
  static void fire(Watches& watches, const PartitionWatch* except = nullptr);

  Identity identity_;
  std::shared_ptr<storage::Log> log_;
  PartitionMetrics metrics_;
  const LeadershipContext& context_;
  int32_t leader_id_ = metadata::no_leader;
  int32_t leader_epoch_ = -1;
  int32_t partition_epoch_ = -1;
  std::optional<replication::LeaderReplica> leading_;
  int64_t leading_since_ms_ = 0;
  int64_t ended_leaderships_ = 0;  // how often this broker has stopped leading
  int32_t min_insync_replicas_ = 1;
  bool is_throttled_as_leader_ = false;
  bool is_throttled_as_follower_ = false;
  Offset released_end_{0};  // of the appends that have returned from the log, and with flush.messages were flushed
  storage::GroupCommit* commits_ = nullptr;  // of the log's directory
  Watches watches_;
  Watches follower_watches_;
  VisibleLog announced_;  // to the watches
  bool has_follower_readers_ = false;
  CommitWaiters waiters_;
  std::optional<Stall> stall_;
  bool has_directory_ = true;
  bool is_beyond_repair_ = false;
  bool is_retired_ = false;
  uint64_t truncations_ = 0;
  runtime::Mutex truncating_;
  runtime::Mutex entering_;    // a leader's appends pass through it only while it is held
  runtime::Signal committed_;  // a group commit has ended
  runtime::KeyedMutex<ProducerId> verifying_;
};

}  // namespace moldau::replicas
