// Log: the records of one partition, stored in Apache Kafka's on-disk format.
//
// A Log belongs to one shard and must only be called on that shard. A mutex serializes mutations in call order (locking
// suspends only while another mutation is suspended); reads take no lock. Operations fail with a storage::Error whose
// code is meant for the client. A full disk or file descriptor exhaustion fails the append and leaves the log
// unchanged, and the next append may succeed. (If the write succeeds and only the flush required by flush.messages
// fails, the records remain in the log.) Any other I/O error takes the log directory offline, and all further
// operations fail. Leadership and replication are handled by the broker. Kafka's equivalent is UnifiedLog.
//
// See docs/internals/log.md for the design.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/scope.h"
#include "runtime/signal.h"
#include "storage/log/log_state.h"
#include "storage/log/log_types.h"
#include "storage/log/tail_cache.h"

namespace moldau::storage {

struct SegmentVerificationResult;
struct SegmentVerificationOptions;
struct PreparedAppend;

class Log {
 public:
  // Loads the log, creating its directory if missing and running recovery after an unclean shutdown. See recovery.md.
  static runtime::task<log_result<std::unique_ptr<Log>>> open(LogOptions options, LoadReport* report = nullptr);
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;
  ~Log();

  [[nodiscard]] const std::string& topic() const { return state_.options.topic; }
  [[nodiscard]] int32_t partition() const { return state_.options.partition; }
  [[nodiscard]] const std::string& directory() const { return state_.options.directory; }
  [[nodiscard]] const std::string& log_dir() const { return state_.options.health->path(); }
  [[nodiscard]] const DirectoryHealthPtr& health() const { return state_.options.health; }
  [[nodiscard]] bool is_offline() const { return state_.options.health->is_offline(); }
  [[nodiscard]] std::optional<Uuid> topic_id() const { return state_.options.topic_id; }

  // --- offsets ---
  [[nodiscard]] Offset log_start_offset() const { return state_.log_start(); }
  // The first offset that read() serves. Above the log start offset if older records are only in remote storage.
  [[nodiscard]] Offset local_start_offset() const { return state_.local_start; }
  [[nodiscard]] Offset log_end_offset() const { return log_end_.offset; }
  [[nodiscard]] Offset high_watermark() const { return high_watermark_.offset; }
  // The limit for read_committed consumers: the lesser of the high watermark and the first unstable offset (KIP-98).
  [[nodiscard]] Offset last_stable_offset() const;
  // Everything below this offset is on stable storage.
  [[nodiscard]] Offset recovery_point() const { return state_.durability.recovery_point(); }
  // All records below this offset are on stable storage, though indexes and producer snapshots may need rebuilding.
  // This offset is never below the recovery point, and advances with each group commit (group_commit.h).
  [[nodiscard]] Offset durable_end_offset() const { return state_.durability.durable_end(); }
  // Sets the high watermark, clamped to the log start and log end offsets. Returns the new value.
  Offset update_high_watermark(Offset to);

  // Calls `observer` after every mutation of the log and every record_corruption(). Null removes the observer.
  void set_observer(std::function<void()> observer) { observer_ = std::move(observer); }

  // --- append ---
  // Validates the batch, assigns offsets, the leader epoch and, with LogAppendTime, the timestamp, and writes it.
  runtime::task<log_result<AppendInfo>> append_as_leader(LeaderAppend append);
  // Writes the leader's batches verbatim, stopping before the first batch with an epoch above `leader_epoch`. Fails
  // with unknown_server_error if offsets are out of order or below the log end offset.
  runtime::task<log_result<AppendInfo>> append_as_follower(ByteView records, LeaderEpoch leader_epoch);
  // Returns a verification guard for append_as_leader; call before querying the transaction coordinator (KIP-890).
  // Returns 0 if the transaction is already open.
  uint64_t start_verification(ProducerId id, int32_t sequence, ProducerEpoch epoch, bool supports_epoch_bump);
  // Whether a guard from start_verification() is still valid. The producer's next transactional batch or transaction
  // marker invalidates the guard.
  [[nodiscard]] bool is_verified(ProducerId id, uint64_t guard) const {
    return state_.producers.is_verified(id, guard);
  }

  // --- read ---
  // Reads up to `max_bytes` from a single segment, starting with the batch that contains `from`. With `min_one_batch`,
  // returns the whole first batch even if it is larger (KIP-74). Fails with offset_out_of_range below the local start
  // offset or above the log end offset.
  runtime::task<log_result<ReadInfo>> read(Offset from, uint32_t max_bytes, bool min_one_batch,
                                           ReadIsolation isolation);
  // Makes subsequent leader appends also add their batches to `cache`, which must outlive all appends and reads. Null
  // disables caching.
  void set_tail_cache(TailCache* cache) {
    tail_cache_ = cache;
    last_cached_batch_ = TailCache::Handle::none;
  }
  // Fast path for caught-up readers: returns the same batches as read() would, possibly none, but from the tail cache.
  // The result never contains aborted records that a read_committed consumer must filter out. Returns null on a cache
  // miss, in which case the caller must use read().
  [[nodiscard]] std::optional<Bytes> read_tail(Offset from, size_t max_bytes, ReadIsolation isolation);
  // For ListOffsets: the first record with a timestamp of at least `timestamp_ms`, or the offset for a sentinel
  // timestamp; null if there is none. latest_timestamp yields the log end offset; the caller applies the high watermark
  // and isolation level.
  runtime::task<log_result<std::optional<OffsetLookupResult>>> offset_for_timestamp(int64_t timestamp_ms);

  // --- leader epochs ---
  [[nodiscard]] std::optional<LeaderEpoch> latest_epoch() const;
  [[nodiscard]] const LeaderEpochs& leader_epochs() const { return state_.epochs; }
  // Returns the end offset of a leader epoch, or null if the epoch is unknown (the undefined end offset of KIP-320).
  [[nodiscard]] std::optional<EpochEnd> end_offset_for_epoch(LeaderEpoch epoch) const {
    return state_.epochs.end_offset_for(epoch, log_end_.offset);
  }
  // Fences older leader epochs: their appends fail with not_leader_or_follower, including appends that are waiting for
  // the mutex. A write in progress completes before the next mutation starts.
  void begin_leader_epoch(LeaderEpoch epoch) { leader_epoch_ = std::max(leader_epoch_, epoch); }
  // Records that a new leader epoch starts at `start_offset`.
  runtime::task<log_result<>> assign_epoch_start(LeaderEpoch epoch, Offset start_offset);
  // Like assign_epoch_start() at the log end offset, but in memory only; the epoch's first append writes the
  // checkpoint. This speeds up startup with ten thousand partitions, and an epoch without records need not survive a
  // restart.
  void assign_epoch_start_in_memory(LeaderEpoch epoch) {
    if (state_.epochs.assign(epoch, log_end_.offset)) state_.epochs_changed = true;
  }
  // Undoes that, for a log that continues with records of earlier epochs.
  void drop_empty_epoch_in_memory() {
    if (state_.epochs.truncate_from_end(log_end_.offset)) state_.epochs_changed = true;
  }

  // --- rolling, truncation and retention ---
  // Rolls a new segment and returns its base offset.
  runtime::task<log_result<Offset>> roll();
  // Deletes all records at and above `offset`. Returns false if there is nothing to truncate. `leader_epoch`, if set,
  // is the epoch of the leader being followed; like an append, the call fails with not_leader_or_follower once that
  // epoch is fenced.
  runtime::task<log_result<bool>> truncate_to(Offset offset, std::optional<LeaderEpoch> leader_epoch = {});
  // Deletes all records and restarts the log at `offset`.
  runtime::task<log_result<>> truncate_fully_and_start_at(Offset offset, std::optional<LeaderEpoch> leader_epoch = {});
  // Durably advances the log start offset (DeleteRecords, KIP-107). Returns false if it did not change. Fails with
  // offset_out_of_range above the high watermark.
  runtime::task<log_result<bool>> delete_records_before(Offset offset);
  // Deletes segments that are below the log start offset or that breach retention.bytes or retention.ms. Returns the
  // number of segments deleted. Their files are removed after file.delete.delay.ms. Retention does not apply to a
  // tiered log here, because it also depends on the remote segments.
  runtime::task<log_result<int>> delete_old_segments();
  // With LogConfig::has_retention_limit: allows retention to delete records below `offset`. It deletes nothing before
  // the first call.
  void allow_retention_before(Offset offset) { retention_limit_offset_ = offset; }
  // Removes the files whose delete delay has elapsed. Call periodically and before close().
  runtime::task<log_result<>> remove_deleted_files(int64_t now_ms);
  [[nodiscard]] bool has_deleted_files() const { return !state_.deleted_files.empty(); }

  // Changes whenever records are truncated.
  [[nodiscard]] uint64_t truncation_count() const { return truncation_count_; }
  // The offset below which retention may delete; see allow_retention_before().
  [[nodiscard]] Offset retention_limit() const {
    return config().has_retention_limit ? retention_limit_offset_ : high_watermark_.offset;
  }

  // --- corruption (log_corruption.cc, docs/internals/scrubbing.md) ---
  // Whether the log may contain quarantined (corrupt) ranges.
  [[nodiscard]] bool has_corruption() const { return has_corruption_; }

  // Whether this replica needs truncation or is missing records, and why. The corruption state persists across
  // restarts. See docs/internals/corruption.md.
  [[nodiscard]] const LogCorruption& corruption() const { return state_.corruption; }
  [[nodiscard]] const std::string& corruption_reason() const { return state_.corruption_reason; }
  void record_corruption(LogCorruption flags, std::string reason) {
    state_.record_corruption(flags, std::move(reason));
    if (observer_) observer_();
  }

  // --- segments ---
  // The segments that may contain offsets in [from, to).
  [[nodiscard]] std::vector<SegmentPtr> segments_between(Offset from, Offset to) const {
    return storage::segments_between(state_.segments, from, to);
  }
  // The aborted transactions that overlap [from, to).
  runtime::task<log_result<std::vector<AbortedTransaction>>> aborted_transactions_between(Offset from, Offset to);
  [[nodiscard]] Offset active_base_offset() const { return active().base_offset(); }

  // --- durability ---
  // Flushes the whole log to stable storage.
  runtime::task<log_result<>> flush();
  [[nodiscard]] bool is_flush_due(int64_t now_ms) const;
  // Flushes only the records, and so advances the durable end offset but not the recovery point. A truncation in the
  // meantime leaves that offset as it is.
  runtime::task<log_result<>> sync_records() { return sync_records(false); }

  // --- producers ---
  runtime::task<log_result<>> take_producer_snapshot();
  std::optional<ProducerId> expire_producers(ProducerId first = ProducerId(INT64_MIN), size_t count = SIZE_MAX) {
    return state_.producers.expire(state_.options.expiry_now_ms(), first, count);
  }
  [[nodiscard]] std::vector<ActiveProducer> active_producers() const;
  [[nodiscard]] const ProducerState& producers() const { return state_.producers; }

  // --- miscellaneous ---
  [[nodiscard]] runtime::Environment& environment() const { return *state_.options.environment; }
  // The clock used for all age-based deletion.
  [[nodiscard]] int64_t expiry_now_ms() const { return state_.options.expiry_now_ms(); }
  [[nodiscard]] const LogConfig& config() const { return state_.options.config; }
  // If tiering is switched off, the log start offset advances to the local start offset.
  void update_config(const LogConfig& config);
  void update_config(const ProducerStateConfig& config) {
    state_.options.producers = config;
    state_.producers.set_config(config);
  }
  [[nodiscard]] uint64_t size_bytes() const;
  [[nodiscard]] std::vector<SegmentInfo> segments() const;
  [[nodiscard]] size_t segment_count() const { return state_.segments.size(); }

  // Writes a producer snapshot and the final index entries, then closes the files. Call flush() first. No other call
  // may be in progress or follow.
  runtime::task<log_result<>> close();
  // Closes the files without writing anything: for a log whose directory failed, or that is about to be removed.
  runtime::task<> abandon();

  // Whether another log has replaced this one. Reads still work.
  [[nodiscard]] bool is_closed() const { return is_closed_; }

 private:
  // The operations that only some components need are in headers of their own.
  friend class LogIntegrity;
  friend class LogJournal;
  friend class LogMove;
  friend class LogSleep;
  friend class LogSwap;
  friend class LogTiering;

  using LockGuard = runtime::Mutex::Guard;

  // A guard for the log's mutex that checks the offset invariants on release.
  class CheckedLockGuard {
   public:
    CheckedLockGuard(const Log& log, LockGuard lock) : log_(log), lock_(std::move(lock)) {}
    CheckedLockGuard(const CheckedLockGuard&) = delete;
    ~CheckedLockGuard();
    operator const LockGuard&() const { return lock_; }  // NOLINT(google-explicit-constructor)

   private:
    const Log& log_;
    LockGuard lock_;
  };

  // An offset with its segment and file position. segment_base_offset is no_offset until they are resolved.
  struct OffsetMetadata {
    Offset offset{0};
    Offset segment_base_offset = no_offset;
    uint32_t position = 0;
  };

  explicit Log(LogOptions options);
  runtime::task<log_result<>> load(LoadReport& report);
  void assert_offset_invariants() const;

  [[nodiscard]] int64_t now_ms() const { return state_.options.now_ms(); }
  [[nodiscard]] Error closed_error() const {
    return Error(protocol::ErrorCode::kafka_storage_error, directory() + " is closed");
  }
  [[nodiscard]] runtime::FileSystem& files() const { return state_.files(); }
  [[nodiscard]] Segment& active() const { return state_.active(); }
  // Reports `error` to DirectoryHealth, which may take the log directory offline, and returns the error unchanged.
  [[nodiscard]] Error handle_error(Error error) const {
    state_.options.health->handle_error(error);
    return error;
  }
  void set_log_end(Offset offset) {
    log_end_ = {offset, active().base_offset(), active().size_bytes()};
    last_cached_batch_ = TailCache::Handle::none;
  }
  void set_high_watermark(OffsetMetadata to);
  void clamp_high_watermark() {
    if (high_watermark_.offset >= log_end_.offset) set_high_watermark(log_end_);
  }
  void update_first_unstable_offset();
  void invalidate_positions_in(const std::vector<SegmentPtr>& segments);
  runtime::task<> write_epochs_in_background();
  runtime::task<log_result<>> write_shutdown_state(const LockGuard& lock);

  // log_append.cc
  [[nodiscard]] bool needs_flush_now() const { return log_end_.offset - recovery_point() >= config().flush_messages; }
  runtime::task<log_result<AppendInfo>> write_prepared(const LockGuard& lock, PreparedAppend& prepared,
                                                       AppendOrigin origin, uint64_t guard, int transaction_version);
  [[nodiscard]] log_result<> check_leader_epoch(LeaderEpoch epoch) const;
  log_result<> check_producers(PreparedAppend& prepared, AppendOrigin origin, uint64_t guard, int transaction_version);
  runtime::task<> record_offset_gaps(const LockGuard& lock, const PreparedAppend& prepared);

  // log_producer_reload.cc
  [[nodiscard]] bool may_duplicate_evicted_batch(const protocol::RecordBatchHeader& batch) const;
  runtime::task<log_result<>> reload_producer_batches(const LockGuard& lock, ProducerId id);
  // Fails unless a batch that has the sequence numbers of a stored one also has its records.
  runtime::task<log_result<>> check_same_records(const LockGuard& lock, const PreparedAppend& prepared);

  runtime::task<log_result<>> update_leader_epochs(const LockGuard& lock, const PreparedAppend& prepared);

  // log_read.cc, log_time_search.cc
  struct ReadRequest {
    Offset from;
    uint32_t max_bytes = 0;
    bool min_one_batch = false;
    ReadIsolation isolation = ReadIsolation::log_end;
  };
  runtime::task<log_result<std::optional<ReadInfo>>> read_once(const ReadRequest& request);
  [[nodiscard]] OffsetMetadata& max_readable_offset(ReadIsolation isolation);
  runtime::task<log_result<bool>> read_segment(SegmentPtr segment, BatchLocation batch, uint32_t end,
                                               const ReadRequest& request, ReadInfo& info);
  [[nodiscard]] log_result<std::optional<ReadInfo>> handle_read_error(const SegmentPtr& segment,
                                                                      const ReadRequest& request, const ReadInfo& info,
                                                                      Error error) const;
  runtime::task<log_result<OffsetMetadata>> resolve_position(OffsetMetadata metadata);
  runtime::task<log_result<>> collect_aborted(Offset from, SegmentPtr segment, ReadInfo& info);
  // Whether a segment held by a reader has been, or is being, removed from the log.
  [[nodiscard]] bool is_removed(const SegmentPtr& segment) const;
  runtime::task<log_result<std::optional<OffsetLookupResult>>> find_max_timestamp_record();
  runtime::task<log_result<std::optional<OffsetLookupResult>>> find_first_record_since(int64_t timestamp_ms);
  runtime::task<log_result<std::optional<OffsetLookupResult>>> search_segment(SegmentPtr segment, int64_t timestamp_ms);
  runtime::task<log_result<std::optional<OffsetLookupResult>>> verify_and_search(SegmentPtr segment, uint32_t position,
                                                                                 int64_t timestamp_ms, Offset start);

  // log_corruption.cc
  void reverify_if_needed(const SegmentPtr& segment);
  runtime::task<> verify_in_background(SegmentPtr segment);
  runtime::task<log_result<>> verify_replayed_batches();
  runtime::task<log_result<bool>> collect_aborted_in_segment(SegmentPtr segment, Offset from, Offset upper_bound,
                                                             std::vector<AbortedTransaction>& into);
  runtime::task<log_result<>> ensure_verified(SegmentPtr segment, uint32_t begin, uint32_t end);
  runtime::task<log_result<bool>> verify_range(SegmentPtr segment, uint32_t begin, uint32_t end);
  runtime::task<> persist_end_offset_in_background();
  [[nodiscard]] bool maybe_mark_unverified(Segment& segment, const BatchLocation& first, uint32_t max_bytes);
  runtime::task<log_result<std::optional<BatchLocation>>> find_verified_batch(SegmentPtr segment, Offset offset);
  [[nodiscard]] Offset segment_end_offset(const Segment& segment) const;
  void apply_verification_result(SegmentPtr segment, const SegmentVerificationResult& verification);
  runtime::task<log_result<>> repair_indexes(SegmentPtr segment, const SegmentVerificationResult& verification);
  runtime::task<log_result<>> rebuild_indexes(SegmentPtr segment);

  // log_roll.cc
  runtime::task<log_result<>> roll(const LockGuard& lock, Offset min_base_offset);
  runtime::task<log_result<>> create_active_segment(const LockGuard& lock, Offset base);
  runtime::task<log_result<>> replace_empty_segment(const LockGuard& lock);

  // log_flush.cc; functions without a LockGuard parameter acquire the mutex as needed
  runtime::task<> flush_in_background(Offset below);
  runtime::task<log_result<>> flush_below(Offset offset);
  // The files that a flush must sync.
  struct UnsyncedFiles {
    std::vector<runtime::FilePtr> files;
    bool has_new_files = false;  // new files require a sync of the partition directory too
    Offset active_base_offset;   // base offset of the active segment when the files were collected
  };
  runtime::task<log_result<UnsyncedFiles>> unsynced_files(Offset from, Offset offset);
  // Any error in these sync functions, except file descriptor exhaustion, takes the log directory offline.
  runtime::task<log_result<>> sync(const std::vector<runtime::FilePtr>& unsynced);
  runtime::task<log_result<>> sync_directory();
  runtime::task<Error> handle_flush_error(runtime::IoError error);

  // log_journal.cc
  runtime::task<log_result<UnsyncedFiles>> unsynced_records(const LockGuard& lock);
  runtime::task<log_result<>> sync_records(bool joins_journal);
  void copy_for_journal(ByteView appended);
  // Call before a segment is truncated or replaced, or the log is closed.
  runtime::task<log_result<>> leave_journal(const LockGuard& lock);

  // log_retention.cc
  runtime::task<log_result<>> advance_log_start(const LockGuard& lock, Offset to);
  void advance_local_start(const LockGuard& lock, Offset to);
  [[nodiscard]] bool may_be_deleted(SegmentMap::const_iterator it) const;
  [[nodiscard]] bool may_expire(SegmentMap::const_iterator it) const;
  runtime::task<log_result<int>> delete_oldest_segments(const LockGuard& lock, size_t count);
  runtime::task<log_result<size_t>> count_oversized(int64_t retention_bytes);
  runtime::task<log_result<size_t>> count_expired(int64_t retention_ms);
  runtime::task<log_result<int>> delete_old_segments(const LockGuard& lock);
  runtime::task<log_result<int>> delete_below_log_start(const LockGuard& lock);
  runtime::task<log_result<int>> delete_by_size(const LockGuard& lock);
  runtime::task<log_result<int>> delete_by_age(const LockGuard& lock);

  // log_truncate.cc
  runtime::task<log_result<bool>> truncate_to(const LockGuard& lock, Offset offset);
  runtime::task<log_result<>> truncate_fully(const LockGuard& lock, Offset offset);
  void rewind_offsets(Offset end, Offset records_end);
  runtime::task<log_result<>> finish_truncation(const LockGuard& lock);
  runtime::task<log_result<>> sync_active_segment(const LockGuard& lock);

  LogState state_;
  std::function<void()> observer_;
  LeaderEpoch leader_epoch_ = no_leader_epoch;  // the highest epoch passed to begin_leader_epoch()
  OffsetMetadata log_end_;
  TailCache* tail_cache_ = nullptr;
  TailCache::Handle last_cached_batch_ =
      TailCache::Handle::none;  // the most recently appended batch, if it is in the tail cache
  OffsetMetadata high_watermark_;
  std::optional<Offset> first_unstable_offset_;
  Offset retention_limit_offset_{0};
  LastCaughtUp last_caught_up_;
  struct {
    int64_t token = 0;  // 0 if no token file can exist
    // While the log is in the journal: all earlier bytes are durable, or in a round.
    std::optional<OffsetMetadata> covered_end;
    std::optional<Bytes> new_bytes;  // a copy of what was appended after that, unless it is too much
    uint64_t listing = 0;            // see Journal::try_append()
    uint64_t leave_count = 0;
  } journal_;
  bool persist_end_offset_ = false;
  OffsetMetadata first_unstable_metadata_;  // position of first_unstable_offset_, resolved lazily
  uint64_t truncation_count_ = 0;           // lets a flush or commit detect a concurrent truncation
  uint64_t swap_count_ = 0;                 // lets a read detect a concurrent compaction swap
  // What a truncation has yet to do. Unless that is nothing, the last stable offset may be too high.
  enum class TruncationStep : uint8_t { none, files, producer_state } pending_truncation_ = TruncationStep::none;
  bool is_closed_ = false;
  bool has_corruption_ = false;
  runtime::Mutex mutex_;               // serializes mutations
  runtime::Mutex flush_mutex_;         // one flush at a time
  runtime::Mutex verification_mutex_;  // serializes first-read verification, so that a range is checked only once
  runtime::Scope background_tasks_;
};

}  // namespace moldau::storage
