// Log: one partition's records, on disk as Apache Kafka keeps them.
//
// A Log lives on one shard; everything is called there. Changes run one at a time, in the order of the calls (a mutex
// that suspends only while another change is suspended); reads need no turn. Operations fail with a storage::Error,
// whose code is for the client. A full disk or a lack of descriptors fails the append and leaves the log as it was; the
// next append may succeed. (If only the flush for flush.messages fails so, the records stay.) After any other I/O error
// the directory is offline, and every operation says so. Leadership and replication are the broker's business. Kafka:
// UnifiedLog.
//
// docs/internals/log.md says how the parts work together.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/scope.h"
#include "runtime/signal.h"
#include "storage/log_state.h"
#include "storage/log_types.h"
#include "storage/tail_cache.h"

namespace moldau::storage {

struct Examination;
struct ExaminationTerms;
struct PreparedAppend;

class Log {
 public:
  // Loads what is in the directory (made if missing), recovering it if the last stop was not clean. See recovery.md.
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
  // For a log that was opened without one. inconsistent_topic_id if it has another.
  runtime::task<log_result<>> assign_topic_id(Uuid topic_id);

  // --- offsets ---
  [[nodiscard]] Offset log_start_offset() const { return state_.log_start; }
  [[nodiscard]] Offset log_end_offset() const { return end_.offset; }
  [[nodiscard]] Offset high_watermark() const { return high_watermark_.offset; }
  // The end of committed data: below the high watermark and below the first open transaction.
  [[nodiscard]] Offset last_stable_offset() const;
  [[nodiscard]] std::optional<Offset> first_unstable_offset() const { return first_unstable_; }
  // Everything below is on stable storage.
  [[nodiscard]] Offset recovery_point() const { return state_.durability.recovery_point(); }
  // Everything below is on stable storage, though indexes and snapshots may have to be built again: at least the
  // recovery point, and as far as the last commit went (group_commit.h).
  [[nodiscard]] Offset durable_end_offset() const { return state_.durability.durable_end(); }
  // Sets the high watermark, kept between log start and log end; gives what it became.
  Offset update_high_watermark(Offset to);

  // Calls `observer` after each change of the log and each note_damage(), whoever made it. Null: nobody.
  void set_observer(std::function<void()> observer) { observer_ = std::move(observer); }

  // --- append ---
  // Checks the batch, gives it offsets, the leader epoch and perhaps the time, and writes it.
  runtime::task<log_result<AppendInfo>> append_as_leader(LeaderAppend append);
  // Writes a leader's batches as they are. Batches of an epoch above `leader_epoch` and what follows them are left out.
  // unknown_server_error for offsets that do not continue the log.
  runtime::task<log_result<AppendInfo>> append_as_follower(ByteView records, LeaderEpoch leader_epoch);
  // A guard for append_as_leader, before the coordinator is asked (KIP-890); 0: the transaction is open already.
  uint64_t start_verification(ProducerId id, int32_t sequence, ProducerEpoch epoch, bool supports_epoch_bump);
  // Whether an append with this guard is still accepted. The next transactional batch or marker of the producer ends
  // it.
  [[nodiscard]] bool is_verified(ProducerId id, uint64_t guard) const {
    return state_.producers.is_verified(id, guard);
  }
  // For a log that replaces `current` at this moment: the guards of that one stay valid.
  void take_verifications_of(const Log& current) { state_.producers.take_verifications_of(current.producers()); }
  [[nodiscard]] bool has_ongoing_transaction(ProducerId id, ProducerEpoch epoch) const {
    return state_.producers.has_ongoing_transaction(id, epoch);
  }

  // --- read ---
  // At most `max_bytes` from the batch that holds `from` on, all in one segment; the first batch whole, however long,
  // if `min_one_batch`. offset_out_of_range below the log start and above the log end.
  runtime::task<log_result<ReadInfo>> read(Offset from, uint32_t max_bytes, bool min_one_batch,
                                           ReadIsolation isolation);
  // From now on a leader's appends also go to `cache`, which must outlive them and all reads. Null: to none.
  void set_tail_cache(TailCache* cache) {
    tail_cache_ = cache;
    tail_ = TailCache::Handle::none;
  }
  // A shortcut for readers that keep up: all that read() would return, which may be nothing, from memory. No aborted
  // transaction overlaps it. Null: call read().
  [[nodiscard]] std::optional<Bytes> read_tail(Offset from, size_t max_bytes, ReadIsolation isolation);
  // ListOffsets: the first record of this time or newer, or what a special timestamp names; null if there is none.
  // For latest_timestamp the log end; the caller knows about high watermark and isolation.
  runtime::task<log_result<std::optional<FoundOffset>>> offset_for_timestamp(int64_t timestamp_ms);

  // --- leader epochs ---
  [[nodiscard]] std::optional<LeaderEpoch> latest_epoch() const;
  [[nodiscard]] const LeaderEpochs& leader_epochs() const { return state_.epochs; }
  // Null: nothing is known of this epoch (KIP-320: undefined).
  [[nodiscard]] std::optional<EpochEnd> end_offset_for_epoch(LeaderEpoch epoch) const {
    return state_.epochs.end_of(epoch, end_.offset);
  }
  // Another broker, or this one, leads from now on. Appends of older epochs fail with not_leader_or_follower, also
  // those that are waiting for their turn. One that is being written ends before the next change of the log begins.
  void begin_leader_epoch(LeaderEpoch epoch) { leader_epoch_ = std::max(leader_epoch_, epoch); }
  // Notes that a new leader's epoch begins at `start_offset`.
  runtime::task<log_result<>> assign_epoch_start(LeaderEpoch epoch, Offset start_offset);
  // The same at the log end, in memory only; the first append of the epoch writes the file. For the start of a node
  // with ten thousand partitions: an epoch in which nothing was written need not outlive the process.
  void note_epoch_start(LeaderEpoch epoch) {
    if (state_.epochs.assign(epoch, end_.offset)) state_.epochs_changed = true;
  }

  // --- shape ---
  // Begins a new segment; gives its base offset.
  runtime::task<log_result<Offset>> roll();
  // Deletes everything from `offset` on. False: the log ends before it. `following`: the epoch of the leader that wants
  // it, if any; like appends, this fails once another leads.
  runtime::task<log_result<bool>> truncate_to(Offset offset, std::optional<LeaderEpoch> following = {});
  // Deletes everything and goes on at `offset`.
  runtime::task<log_result<>> truncate_fully_and_start_at(Offset offset, std::optional<LeaderEpoch> following = {});
  // Moves the log start (DeleteRecords). False: it was there already. offset_out_of_range above the high watermark.
  runtime::task<log_result<bool>> delete_records_before(Offset offset);
  // Deletes old segments by log start, size and time; gives how many. Their files go after file.delete.delay.ms.
  runtime::task<log_result<int>> delete_old_segments();
  // In a schedule topic, retention deletes only records below `offset`: no older one waits for its time. Before the
  // first call, it deletes none.
  void release_before(Offset offset) { released_before_ = offset; }
  // Removes the files whose delay is over. To be called now and then, and before close().
  runtime::task<log_result<>> remove_deleted_files(int64_t now_ms);
  [[nodiscard]] bool has_deleted_files() const { return !state_.deleted_files.empty(); }

  // --- damage (log_damage.cc, docs/internals/scrubbing.md) ---
  // Reads and checks a whole segment: quarantines damage, and builds a wrong index again. False: it was stopped, or the
  // segment was removed meanwhile.
  runtime::task<log_result<bool>> examine(SegmentPtr segment, const ExaminationTerms& terms);
  // The damaged ranges, by offset.
  [[nodiscard]] std::vector<QuarantinedRange> quarantined() const;
  // Whether there may be any.
  [[nodiscard]] bool has_damage() const { return has_damage_; }

  // What else is wrong with this replica, and a sentence about it. It lasts through restarts. docs/internals/damage.md.
  [[nodiscard]] const LogDamage& damage() const { return state_.damage; }
  [[nodiscard]] const std::string& damage_reason() const { return state_.damage_reason; }
  void note_damage(LogDamage damage, std::string reason) {
    state_.note_damage(damage, std::move(reason));
    if (observer_) observer_();
  }
  // Truncates what is damaged, from the start of its segment on; a compacted log fully. The log is incomplete
  // afterwards.
  runtime::task<log_result<>> truncate_damage(LeaderEpoch following);
  // The log has caught up with a leader, or leads by an unclean election.
  void note_complete() { state_.damage.is_incomplete = false; }
  // There is no other replica: what is left is all there is.
  void accept_damage() { state_.damage = {}; }
  // This replica has all that is committed, or is empty.
  void note_caught_up() { caught_up_ = {expiry_now_ms(), config().delete_retention_ms}; }
  // Whether other replicas still have every tombstone and transaction marker that was written since.
  [[nodiscard]] bool was_recently_caught_up() const;
  // Whether each append also writes the log end to `moldau.end`, so that a start after a kill knows it without asking
  // another replica.
  void set_records_end(bool records_end);
  // For the directory's seal.
  [[nodiscard]] LogSeal seal() const;

  // --- compaction, for compaction/log_cleaning.h ---
  // The segments that may hold offsets in [from, to).
  [[nodiscard]] std::vector<SegmentPtr> segments_between(Offset from, Offset to) const {
    return storage::segments_between(state_.segments, from, to);
  }
  // The aborted transactions that overlap [from, to).
  runtime::task<log_result<std::vector<AbortedTransaction>>> aborted_between(Offset from, Offset to);
  // An empty segment in the `.cleaned` stage, not yet part of the log.
  runtime::task<log_result<SegmentPtr>> make_cleaned_segment(Offset base_offset);
  // Removes such a segment; errors are logged.
  runtime::task<> discard_cleaned_segment(SegmentPtr segment);
  // Replaces neighbouring segments by a finished one, which has the base offset of the first. Safe at every crash
  // point; tasks that read a replaced segment go on. False: the log changed meanwhile, and the output is discarded.
  runtime::task<log_result<bool>> swap_in(SegmentPtr cleaned, std::vector<SegmentPtr> replaced);
  [[nodiscard]] Offset active_base_offset() const { return active().base_offset(); }

  // --- durability ---
  // Puts everything on stable storage.
  runtime::task<log_result<>> flush();
  [[nodiscard]] bool is_flush_due(int64_t now_ms) const;
  // A commit: the files to sync so that all records up to `end` are on stable storage, and its end once they are
  // synced.
  struct Commit {
    Offset end{0};
    uint64_t truncations = 0;
    std::vector<runtime::FilePtr> files;
    bool has_new_files = false;  // then the directory is to be synced too
  };
  runtime::task<log_result<Commit>> begin_commit();
  void end_commit(const Commit& commit);

  // --- producers ---
  runtime::task<log_result<>> take_producer_snapshot();
  void expire_producers() { state_.producers.expire(state_.options.expiry_now_ms()); }
  [[nodiscard]] std::vector<ActiveProducer> active_producers() const;
  [[nodiscard]] const ProducerState& producers() const { return state_.producers; }

  // --- the rest ---
  [[nodiscard]] runtime::Environment& environment() const { return *state_.options.environment; }
  // The time for everything that is deleted for its age.
  [[nodiscard]] int64_t expiry_now_ms() const { return state_.options.expiry_now_ms(); }
  [[nodiscard]] const LogConfig& config() const { return state_.options.config; }
  void update_config(const LogConfig& config) { state_.options.config = config; }
  void update_config(const ProducerStateConfig& config) {
    state_.options.producers = config;
    state_.producers.set_config(config);
  }
  [[nodiscard]] uint64_t size_bytes() const;
  [[nodiscard]] std::vector<SegmentInfo> segments() const;
  [[nodiscard]] size_t segment_count() const { return state_.segments.size(); }

  // Writes a snapshot and the last index entries, then closes the files; flush() first. No other call may run or
  // follow.
  runtime::task<log_result<>> close();
  // Closes the files without writing anything: for a log whose directory failed, or that is about to be removed.
  runtime::task<> abandon();
  // Renames the directory within its parent, to "NAME" (deletion: see LogDirectory).
  runtime::task<log_result<>> rename_directory(std::string name);
  // Syncs the parent directory so that a rename survives a power cut.
  runtime::task<log_result<>> sync_name();

  // --- giving its place to a copy in another log directory, for future_log.h ---
  // Changes to the log wait until this is destroyed.
  [[nodiscard]] runtime::task<runtime::Mutex::Held> hold_changes() { return mutex_.lock(); }
  // Changes that waited fail, because another log has taken this one's place. Readers go on.
  void close_to_changes() { is_closed_ = true; }
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  // Moves the log end up to `offset`, for a copy of a log whose last offsets no record has.
  runtime::task<log_result<>> end_at(Offset offset);
  // Takes over the producers of another log that ends where this one does. It also knows those whose records are gone.
  runtime::task<log_result<>> take_producers_of(const Log& current);

 private:
  using Held = runtime::Mutex::Held;

  // The log's mutex, held. When it is given back, the offsets must be in order.
  class Locked {
   public:
    Locked(const Log& log, Held held) : log_(log), held_(std::move(held)) {}
    Locked(const Locked&) = delete;
    ~Locked();
    operator const Held&() const { return held_; }  // NOLINT(google-explicit-constructor)

   private:
    const Log& log_;
    Held held_;
  };

  // An offset and where it is: at a position of a segment, or not known yet (segment_base = no_offset).
  struct Place {
    Offset offset{0};
    Offset segment_base = no_offset;
    uint32_t position = 0;
  };

  explicit Log(LogOptions options);
  runtime::task<log_result<>> load(LoadReport& report);
  void check_offsets() const;

  [[nodiscard]] int64_t now_ms() const { return state_.options.now_ms(); }
  [[nodiscard]] Error closed_error() const {
    return Error(protocol::ErrorCode::kafka_storage_error, directory() + " is closed");
  }
  [[nodiscard]] runtime::FileSystem& files() const { return state_.files(); }
  [[nodiscard]] Segment& active() const { return state_.active(); }
  // Hands an error on, having told the directory of it.
  [[nodiscard]] Error noted(Error error) const {
    state_.options.health->note(error);
    return error;
  }
  void set_end(Offset offset) {
    end_ = {offset, active().base_offset(), active().size_bytes()};
    tail_ = TailCache::Handle::none;
  }
  void set_high_watermark(Place to);
  void follow_end_with_high_watermark() {
    if (high_watermark_.offset >= end_.offset) set_high_watermark(end_);
  }
  void update_first_unstable();
  runtime::task<log_result<>> write_what_a_stop_leaves(const Held& held);

  // log_append.cc
  [[nodiscard]] bool needs_flush_now() const { return end_.offset - recovery_point() >= config().flush_messages; }
  runtime::task<log_result<AppendInfo>> write_prepared(const Held& held, PreparedAppend& prepared, AppendOrigin origin,
                                                       uint64_t guard, int transaction_version);
  [[nodiscard]] log_result<> check_leader_epoch(LeaderEpoch epoch) const;
  log_result<> check_producers(PreparedAppend& prepared, AppendOrigin origin, uint64_t guard, int transaction_version);
  runtime::task<> note_gaps(const Held& held, const PreparedAppend& prepared);

  // log_recall.cc
  [[nodiscard]] bool may_repeat_forgotten_batch(const protocol::RecordBatchHeader& batch) const;
  runtime::task<log_result<>> recall_batches(const Held& held, ProducerId id);

  runtime::task<log_result<>> note_epochs(const Held& held, const PreparedAppend& prepared);

  // log_read.cc, log_time_search.cc
  struct ReadRequest {
    Offset from;
    uint32_t max_bytes = 0;
    bool min_one_batch = false;
    ReadIsolation isolation = ReadIsolation::log_end;
  };
  runtime::task<log_result<std::optional<ReadInfo>>> read_once(const ReadRequest& request);
  [[nodiscard]] Place& reader_limit(ReadIsolation isolation);
  runtime::task<log_result<bool>> read_from(SegmentPtr segment, BatchPlace batch, uint32_t end,
                                            const ReadRequest& request, ReadInfo& info);
  [[nodiscard]] log_result<std::optional<ReadInfo>> read_failed(const SegmentPtr& segment, const ReadRequest& request,
                                                                const ReadInfo& info, Error error) const;
  runtime::task<log_result<Place>> resolve(Place place);
  runtime::task<log_result<>> collect_aborted(Offset from, SegmentPtr segment, ReadInfo& info);
  // Whether a segment that a reader holds has been taken out of the log meanwhile, or is about to be.
  [[nodiscard]] bool is_gone(const SegmentPtr& segment) const;
  runtime::task<log_result<std::optional<FoundOffset>>> newest_record();
  runtime::task<log_result<std::optional<FoundOffset>>> first_record_since(int64_t timestamp_ms);
  runtime::task<log_result<std::optional<FoundOffset>>> search_segment(SegmentPtr segment, int64_t timestamp_ms);
  runtime::task<log_result<std::optional<FoundOffset>>> search_checked(SegmentPtr segment, uint32_t position,
                                                                       int64_t timestamp_ms, Offset start);

  // log_damage.cc
  void review_trust(const SegmentPtr& segment);
  runtime::task<> check_in_background(SegmentPtr segment);
  runtime::task<log_result<>> check_skimmed_batches();
  runtime::task<log_result<bool>> collect_aborted_of(SegmentPtr segment, Offset from, Offset upper_bound,
                                                     std::vector<AbortedTransaction>& into);
  runtime::task<log_result<>> make_known(SegmentPtr segment, uint32_t begin, uint32_t end);
  runtime::task<log_result<bool>> check_part(SegmentPtr segment, uint32_t begin, uint32_t end);
  runtime::task<> record_end_in_background();
  [[nodiscard]] bool distrust_for_read(Segment& segment, const BatchPlace& first, uint32_t max_bytes);
  runtime::task<log_result<std::optional<BatchPlace>>> find_for_reader(SegmentPtr segment, Offset offset);
  [[nodiscard]] Offset limit_of(const Segment& segment) const;
  void take_verdict(SegmentPtr segment, const Examination& found);
  runtime::task<log_result<>> mend_indexes(SegmentPtr segment, const Examination& found);
  runtime::task<log_result<>> rebuild_indexes(SegmentPtr segment);

  // log_roll.cc
  runtime::task<log_result<>> roll(const Held& held, Offset at_least);
  runtime::task<log_result<>> begin_segment(const Held& held, Offset base);
  runtime::task<log_result<>> replace_empty_segment(const Held& held);

  // log_flush.cc; those without a Held take the mutex themselves where they need it
  runtime::task<> flush_in_background(Offset below);
  runtime::task<log_result<>> flush_below(Offset offset);
  // What a flush has to put on stable storage.
  struct Unsynced {
    std::vector<runtime::FilePtr> files;
    bool has_new_names = false;  // so the directory as well
    Offset active_base;          // of the segment that was active then
  };
  runtime::task<log_result<Unsynced>> unsynced_files(Offset from, Offset offset);
  // After an error of these the directory is offline, unless no descriptor was left to flush with.
  runtime::task<log_result<>> sync(const std::vector<runtime::FilePtr>& unsynced);
  runtime::task<log_result<>> sync_directory();
  runtime::task<Error> flush_failed(runtime::IoError error);

  // log_retention.cc
  runtime::task<log_result<>> advance_log_start(const Held& held, Offset to);
  [[nodiscard]] bool may_be_deleted(SegmentMap::const_iterator at) const;
  [[nodiscard]] bool may_expire(SegmentMap::const_iterator at) const;
  runtime::task<log_result<int>> delete_prefix(const Held& held, size_t count);
  runtime::task<log_result<int>> delete_old_segments(const Held& held);
  runtime::task<log_result<int>> delete_below_log_start(const Held& held);
  runtime::task<log_result<int>> delete_by_size(const Held& held);
  runtime::task<log_result<int>> delete_by_age(const Held& held);

  // log_truncate.cc
  runtime::task<log_result<bool>> truncate_to(const Held& held, Offset offset);
  runtime::task<log_result<>> truncate_fully(const Held& held, Offset offset);
  void take_back_offsets(Offset end, Offset records_end);
  runtime::task<log_result<>> finish_truncation(const Held& held);
  runtime::task<log_result<>> sync_active(const Held& held);

  // log_compaction.cc
  runtime::task<log_result<>> finish_cleaned(SegmentPtr cleaned, SegmentPtr last_replaced);
  runtime::task<log_result<>> swap_in(const Held& held, SegmentPtr cleaned, std::vector<SegmentPtr> replaced);
  void forget_places_in(const std::vector<SegmentPtr>& segments);

  LogState state_;
  std::function<void()> observer_;
  LeaderEpoch leader_epoch_ = no_leader_epoch;  // the newest that begin_leader_epoch() was told of
  Place end_;
  TailCache* tail_cache_ = nullptr;
  TailCache::Handle tail_ = TailCache::Handle::none;  // the batch before `end_`, if it was the last change of that
  Place high_watermark_;
  std::optional<Offset> first_unstable_;
  Offset released_before_{0};
  CaughtUp caught_up_;
  bool records_end_ = false;
  Place unstable_place_;                   // where first_unstable_ is, once a reader asked
  uint64_t truncations_ = 0;               // counted for a flush or commit that runs meanwhile
  uint64_t swaps_ = 0;                     // of compaction, counted for a read that runs meanwhile
  bool is_truncation_unfinished_ = false;  // the producers' state is still that of the records that were cut
  bool is_closed_ = false;
  bool has_damage_ = false;
  runtime::Mutex mutex_;     // held by whoever changes the log
  runtime::Mutex flushing_;  // one flush at a time
  runtime::Mutex checking_;  // of what is read for the first time: who wants the same part waits, and finds it checked
  runtime::Scope background_;
};

}  // namespace moldau::storage
