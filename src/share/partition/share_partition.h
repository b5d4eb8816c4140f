// SharePartition: a share group's in-flight records for one partition (KIP-932). It decides which records a member
// acquires, and tracks acquisition locks and delivery counts.
//
// A state machine without I/O or a clock, on the partition leader. The caller reads the log, passes in the current
// time, and persists the result of take_write() in __share_group_state. A change takes effect only once persisted;
// until then, an acknowledged record stays locked. One state write is in flight at a time, and concurrent changes are
// batched into the next write.
//
// The offsets from start_offset() to end_offset() are divided into runs: ranges of consecutive records in the same
// state. An acquisition lock belongs to both a member and the connection over which it was acquired, because a
// disconnect releases the member's locks.
//
// With key-ordered delivery, a record is delivered only after all earlier records with its key are complete. Tracking
// blocked records individually would fragment the runs, so complete and blocked records share the state
// `complete_or_blocked`: such a record is blocked if an earlier record with its key is available or acquired, and
// complete otherwise. A key's first incomplete record is never in that state. So there are at most three runs, in
// memory or persisted, per acquired or available record, however many records are blocked.
//
// After loading, nothing is delivered until the keys of the `complete_or_blocked` records have been recovered from the
// log. Available and acquired records are persisted with their key hashes, because those records may have been deleted
// from the log by the time the state is loaded.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/backoff_policy.h"
#include "base/result.h"
#include "coordinators/share_state/record_state.h"
#include "protocol/error_code.h"
#include "share/partition/acquired_range.h"
#include "share/partition/key_order.h"
#include "share/partition/lock_holder.h"

namespace moldau::share {

using WriteId = uint64_t;  // sequential; 0 means none

// The group's configs, with Kafka's defaults.
struct DeliveryLimits {
  int32_t max_delivery_count = 5;      // share.delivery.count.limit
  int32_t lock_duration_ms = 30'000;   // share.record.lock.duration.ms
  int32_t max_record_locks = 2'000;    // share.partition.max.record.locks
  bool may_renew = true;               // share.renew.acknowledge.enable
  bool has_dead_letter_topic = false;  // errors.deadletterqueue.topic.name is set
  bool is_key_ordered = false;         // moldau.share.order=key
  int64_t retry_backoff_ms = 0;        // moldau.share.retry.backoff.ms
  int64_t retry_backoff_max_ms = 0;    // moldau.share.retry.backoff.max.ms

  // The redelivery backoff after `delivery_count` failed deliveries.
  [[nodiscard]] int64_t backoff_ms(int16_t delivery_count) const {
    return BackoffPolicy{retry_backoff_ms, retry_backoff_max_ms}.delay_ms(delivery_count - 1);
  }
};

struct ReadRecord {
  int64_t offset = 0;
  uint64_t key = 0;  // key hash, or 0 for no key; must be stable, because the persisted state depends on it
};

// A record batch read from the log, or a part of a batch.
struct ReadBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  bool is_undeliverable = false;  // the records are aborted or expired, and must not be delivered
  uint64_t position = 0;          // file position
  uint64_t end_position = 0;
  std::vector<ReadRecord> records;  // the deliverable records; set only if the partition needs keys
};

// The acquisition parameters of a ShareFetch.
struct AcquireOptions {
  int32_t max_records = 500;
  int32_t batch_size = 500;  // preferred number of records per acquired range
  bool is_strict = false;    // never exceed `max_records`, even mid-batch (share.acquire.mode)
};

// A range of incomplete records in the same state.
struct InFlightRange : StateBatch {
  std::string member;    // the lock holder; empty unless the records are acquired
  int64_t until_ms = 0;  // when the lock or backoff expires; 0 if there is neither
};

// `types` has one value for the whole range, or one for each record.
struct Acknowledgement {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  std::span<const int8_t> types;
};

struct ShareError {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;
};

class SharePartition {
 public:
  // `stored.start_offset` must not be no_start_offset.
  explicit SharePartition(const StoredState& stored);

  // Whether acquire_in_order() must be used.
  [[nodiscard]] bool needs_keys(const DeliveryLimits& limits) const;
  // The first offset at or above `min_offset` that is acquirable or whose key is still unknown. Null if the group has
  // reached its in-flight limit.
  [[nodiscard]] std::optional<int64_t> next_offset(const DeliveryLimits& limits, int64_t min_offset = 0) const;
  // Archives the offsets missing from `batches`, which were read starting at `from`. Those records were compacted away
  // and can no longer be delivered.
  void skip_missing(int64_t from, std::span<const ReadBatch> batches);
  // Acquires records from `batches`, which were read starting at next_offset(), for a member.
  [[nodiscard]] std::vector<AcquiredRange> acquire(const LockHolderPtr& holder, std::span<const ReadBatch> batches,
                                                   const AcquireOptions& options, const DeliveryLimits& limits,
                                                   int64_t now_ms);
  // Like acquire(), for use when needs_keys() is true. `batches` were read starting at `from`, the result of
  // next_offset(). Appends to `acquired` and returns whether the member can acquire more.
  [[nodiscard]] bool acquire_in_order(const LockHolderPtr& holder, int64_t from, std::span<const ReadBatch> batches,
                                      const AcquireOptions& options, const DeliveryLimits& limits, int64_t now_ms,
                                      std::vector<AcquiredRange>& acquired);
  // Applies all acknowledgements or none. Returns the id of the state write that must succeed for them to take effect,
  // or 0 if no write is needed. Fails with INVALID_REQUEST for malformed batches or undelivered offsets, and with
  // INVALID_RECORD_STATE if the member does not hold the acquisition lock or may not renew it.
  [[nodiscard]] result<WriteId, ShareError> acknowledge(std::string_view member,
                                                        std::span<const Acknowledgement> batches,
                                                        const DeliveryLimits& limits, int64_t now_ms);
  // Releases the acquisition locks of a member.
  void release_member(std::string_view member, const DeliveryLimits& limits);
  // Releases the locks of a connection. If `was_sent` is false, the member never received the records, and the delivery
  // is not counted.
  void release_connection(uint64_t connection, const DeliveryLimits& limits, bool was_sent = true);

  // The next state update to persist. take_write() returns null if nothing has changed or a write is in flight.
  struct StateWrite {
    WriteId id = 0;
    int64_t start_offset = 0;
    int32_t delivery_complete_count = 0;  // complete records after `start_offset`
    std::vector<StateBatch> batches;      // changed ranges only
  };
  [[nodiscard]] std::optional<StateWrite> take_write();
  // Completes the in-flight write. On failure, its changes are rolled back, and lock expirations are retried later.
  void complete_write(bool is_persisted, int64_t now_ms);

  // Records to write to the dead-letter topic. They stay in flight until mark_dead_lettered() is called.
  [[nodiscard]] std::vector<StateBatch> dead_letters() const;
  void mark_dead_lettered(int64_t first_offset, int64_t last_offset);

  // Drops the records below a new log start offset. Returns whether start_offset() advanced. With key-ordered delivery,
  // the start offset does not advance until all record keys have been recovered from the log.
  bool advance_log_start(int64_t log_start_offset);

  // When to call tick() next; null if no lock, backoff or write retry is pending.
  [[nodiscard]] std::optional<int64_t> next_deadline() const { return next_deadline_ms_; }
  // Expires locks and backoffs.
  void tick(const DeliveryLimits& limits, int64_t now_ms);
  // Call after loading. Restarts the backoff of previously delivered records, because backoffs are not persisted. After
  // a reload on the same leader, `previous` supplies the remaining backoffs.
  void restore_backoffs(const DeliveryLimits& limits, int64_t now_ms, const SharePartition* previous);

  [[nodiscard]] int64_t start_offset() const { return start_offset_; }
  [[nodiscard]] int64_t end_offset() const { return end_offset_; }
  // The number of records that are acquired, awaiting redelivery, blocked by their key, or pending a dead-letter write.
  [[nodiscard]] int64_t in_flight_count() const { return incomplete_count() + keys_.blocked_count(); }
  // The number of in-flight records that are blocked by earlier records with the same key.
  [[nodiscard]] int64_t blocked_count() const { return keys_.blocked_count(); }
  // The in-flight records that are not blocked by their key, as up to `max_ranges` ascending ranges.
  [[nodiscard]] std::vector<InFlightRange> in_flight_ranges(size_t max_ranges) const;
  // Whether all changes are persisted and no record is acquired, so that the state can safely be reloaded.
  [[nodiscard]] bool is_quiescent() const;
  // The offset range and state of each run of records, for tests and tools.
  [[nodiscard]] std::vector<StateBatch> runs() const;

 private:
  struct RecordRun {
    int64_t last_offset = 0;
    RecordState state = RecordState::available;
    int16_t delivery_count = 0;
    int64_t first_delivery_size = 0;  // number of records acquired together on the first delivery; 0 if unknown
    LockHolderPtr holder;             // set while the records are acquired
    int64_t locked_until_ms = 0;      // lock expiry if acquired; backoff expiry, or 0, if available
    int64_t backoff_ms = 0;           // retry backoff, which starts when the pending write completes
    WriteId pending_write = 0;        // the state write that applies `next_state`; 0 if none is pending
    RecordState next_state = RecordState::available;
    uint64_t key = 0;                           // key hash; set only for a single record that is queued in `keys_`
    uint64_t persisted_key_hash = unknown_key;  // the key hash as loaded or last written
    bool maybe_persisted_complete = false;      // a failed write may have persisted the record as complete
  };
  using RecordRuns = std::map<int64_t, RecordRun>;  // keyed by first offset; contiguous

  [[nodiscard]] RecordRuns::iterator split(int64_t offset);
  [[nodiscard]] RecordRuns::iterator isolate(int64_t offset);
  [[nodiscard]] RecordRuns::const_iterator run_of(int64_t offset) const;
  [[nodiscard]] bool is_acquirable(const RecordRuns::value_type& run) const;
  [[nodiscard]] int64_t incomplete_count() const { return end_offset_ - start_offset_ - completed_count_; }
  [[nodiscard]] int64_t remaining_capacity(const DeliveryLimits& limits) const;
  void recount_backoffs();
  [[nodiscard]] static bool may_be_complete(const RecordRun& run);
  void compact_runs();
  void transition(RecordRuns::iterator run, RecordState next);
  void finish(RecordRuns::iterator run, RecordState next);
  void release_run(RecordRuns::iterator run, const DeliveryLimits& limits);
  void archive_run(RecordRuns::iterator run, const DeliveryLimits& limits);
  template <class Predicate>
  void release_runs_if(const DeliveryLimits& limits, Predicate predicate);
  void lock(RecordRun& run, const LockHolderPtr& holder, const DeliveryLimits& limits, int64_t now_ms);
  void skip(int64_t first, int64_t last);

  // Key-ordered delivery.
  [[nodiscard]] RecordRuns::iterator scan_record(const ReadRecord& record, const DeliveryLimits& limits);
  void skip_undeliverable(int64_t first, int64_t last);
  void append_complete_or_blocked(int64_t first, int64_t last);
  [[nodiscard]] int64_t key_recovery_end() const;
  void abort_key_recovery();
  [[nodiscard]] uint64_t key_hash_to_persist(const RecordRun& run) const;
  void unblock(uint64_t key, int64_t offset);
  void unblock_next(uint64_t key);

  int64_t start_offset_;
  int64_t end_offset_;
  int64_t completed_count_ = 0;  // records in a final state, persisted or not
  RecordRuns runs_;
  int64_t in_backoff_count_ = 0;  // records in retry backoff
  KeyOrder keys_;
  int64_t scanned_end_offset_;  // the keys of all records below this offset are known
  WriteId next_write_id_ = 1;
  WriteId in_flight_write_ = 0;
  bool has_changed_ = false;
  bool must_retry_ = false;  // a write has failed
  // Whether the next state write must include every run of records, not only changed runs. Set by abort_key_recovery(),
  // because advancing the persisted start offset alone would make blocked records look complete.
  bool must_persist_all_ = false;
  // Set if the in-flight write has changes that a rollback does not undo, such as new key hashes. If that write fails,
  // the next write must include the full state.
  bool must_repeat_write_ = false;
  std::optional<int64_t> next_deadline_ms_;  // a lower bound on the next lock expiry, backoff expiry or write retry
};

}  // namespace moldau::share
