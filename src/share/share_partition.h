// SharePartition: the records of one partition that a share group has in flight (KIP-932). It decides which of them a
// member gets, keeps their locks, and counts how often each was delivered.
//
// A state machine without I/O and clock, on the partition's leader. The caller reads records, passes the current time,
// and stores what take_write() returns in __share_group_state. A change counts once it is stored: until then an
// acknowledged record stays locked. There is one write at a time, and all changes that come meanwhile go together into
// the next one.
//
// The offsets from start_offset() to end_offset() are divided into runs of records in the same state. A lock belongs to
// a member and to the connection over which it came, because a member whose connection breaks loses its locks.
//
// A group can read in the order of keys: then a record goes out once all before it with its key are done. Those that
// wait would tear the runs apart, so a run of records that are done or wait is `by_key`: such a record waits if one
// before it with its key is available or acquired, and else it is done. The first of a key that is not done is never in
// such a run. So the runs, also the stored ones, are at most three times as many as the records that members have or
// may get, whatever waits behind them. After a start, nobody gets a record until the keys of these runs are learned
// from the log once more. The others are stored with their keys, because they may have left the log by then.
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

#include "base/result.h"
#include "protocol/error_code.h"
#include "share/acquired_range.h"
#include "share/holder.h"
#include "share/key_order.h"
#include "share/record_state.h"

namespace moldau::share {

using WriteId = uint64_t;  // consecutive numbers; 0: none

// The group's settings, with Kafka's names and defaults.
struct Limits {
  int32_t delivery_count = 5;     // share.delivery.count.limit
  int32_t lock_ms = 30'000;       // share.record.lock.duration.ms
  int32_t locks = 2'000;          // share.partition.max.record.locks
  bool may_renew = true;          // share.renew.acknowledge.enable
  bool has_dead_letters = false;  // errors.deadletterqueue.topic.name is set
  bool in_key_order = false;      // moldau.share.order=key
  int64_t retry_ms = 0;           // moldau.share.retry.backoff.ms
  int64_t retry_max_ms = 0;       // moldau.share.retry.backoff.max.ms

  // How long a record waits after so many deliveries without success.
  [[nodiscard]] int64_t pause_ms(int16_t deliveries) const {
    const int doublings = std::clamp(deliveries - 1, 0, 30);
    return retry_ms > retry_max_ms >> doublings ? retry_max_ms : retry_ms << doublings;
  }
};

struct ReadRecord {
  int64_t offset = 0;
  uint64_t key =
      0;  // a hash, which must stay the same forever because stored runs depend on it; 0: the record has none
};

// A record batch as it was read, or a part of one.
struct ReadBatch {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  bool is_unreadable = false;  // nobody may have its records
  uint64_t position = 0;       // in its file
  uint64_t end_position = 0;
  std::vector<ReadRecord> records;  // those that members may get; only if the partition needs keys
};

// What a fetch asks for.
struct Wish {
  int32_t max_records = 500;
  int32_t batch_size = 500;  // in so many records the client wants to process them
  bool is_strict = false;    // never more than `max_records`; else whole record batches (share.acquire.mode)
};

// Records that are not done, all in the same state.
struct InFlightRange : StateBatch {
  std::string member;    // holds the lock; empty unless the records are acquired
  int64_t until_ms = 0;  // the end of the lock or of the back-off; 0: neither
};

// `types` has one value for the whole range, or one for each record.
struct Acknowledgement {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  std::span<const int8_t> types;
};

struct Refusal {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  std::string message;
};

class SharePartition {
 public:
  // `stored.start_offset` must be known.
  explicit SharePartition(const StoredState& stored);

  // Whether acquire_in_order() must be used.
  [[nodiscard]] bool needs_keys(const Limits& limits) const;
  // The first record from `least` on that somebody may get, or whose key is not known yet; null if the group has as
  // many records in flight as it may.
  [[nodiscard]] std::optional<int64_t> next_offset(const Limits& limits, int64_t least = 0) const;
  // `batches` are what the log has from offset `from` on: compaction has removed the records between them, so nobody
  // can get them any more.
  void skip_missing(int64_t from, std::span<const ReadBatch> batches);
  // Locks records of `batches`, which were read from next_offset() on, for a member.
  [[nodiscard]] std::vector<AcquiredRange> acquire(const HolderPtr& holder, std::span<const ReadBatch> batches,
                                                   const Wish& wish, const Limits& limits, int64_t now_ms);
  // The same for a group that needs keys: `batches` are what the log has from next_offset() `from` on. Adds to
  // `acquired`, and returns whether the member can take more.
  [[nodiscard]] bool acquire_in_order(const HolderPtr& holder, int64_t from, std::span<const ReadBatch> batches,
                                      const Wish& wish, const Limits& limits, int64_t now_ms,
                                      std::vector<AcquiredRange>& acquired);
  // Does all or nothing. Returns the write that must succeed before the acknowledgements count; 0: they do already.
  [[nodiscard]] result<WriteId, Refusal> acknowledge(std::string_view member, std::span<const Acknowledgement> batches,
                                                     const Limits& limits, int64_t now_ms);
  // Ends the locks of a member, or of a connection.
  void release_member(std::string_view member, const Limits& limits);
  // `was_sent`: whether the member may have seen the records. Else this delivery does not count.
  void release_connection(uint64_t connection, const Limits& limits, bool was_sent = true);

  // What to store next; null if nothing has changed, or a write is under way.
  struct Write {
    WriteId id = 0;
    int64_t start_offset = 0;
    int32_t delivery_complete_count = 0;  // records behind `start_offset` that are done
    std::vector<StateBatch> batches;      // only what has changed
  };
  [[nodiscard]] std::optional<Write> take_write();
  // The write under way has ended. If it failed, all its changes are undone; expired locks are tried again later.
  void written(bool is_stored, int64_t now_ms);

  // Records to copy to the dead-letter topic. They stay in flight until dead_lettered() says that they are there.
  [[nodiscard]] std::vector<StateBatch> dead_letters() const;
  void dead_lettered(int64_t first_offset, int64_t last_offset);

  // The log begins at this offset now: nobody can read what was before. Returns whether start_offset() has moved, which
  // it does not until all keys are learned.
  bool forget_before(int64_t log_start_offset);

  // When to call tick() next; null if no record is locked or waits for another try.
  [[nodiscard]] std::optional<int64_t> next_deadline() const { return next_lock_end_ms_; }
  // Ends expired locks and pauses.
  void tick(const Limits& limits, int64_t now_ms);
  // After a start: records that were delivered before pause anew, because no pause is stored. If the state was only
  // loaded again, `before` knows the rest of theirs.
  void pause(const Limits& limits, int64_t now_ms, const SharePartition* before);

  [[nodiscard]] int64_t start_offset() const { return start_; }
  [[nodiscard]] int64_t end_offset() const { return end_; }
  // Records that are locked, waiting for another delivery, or on their way to the dead-letter topic.
  [[nodiscard]] int64_t in_flight() const { return held() + keys_.waiting(); }
  // Those of in_flight() that wait until earlier records with their key are done.
  [[nodiscard]] int64_t waiting_for_key() const { return keys_.waiting(); }
  // The others, in ascending order; at most `most` ranges.
  [[nodiscard]] std::vector<InFlightRange> in_flight_ranges(size_t most) const;
  // Whether everything is stored and no record is locked, so that the state can be loaded again without loss.
  [[nodiscard]] bool is_at_rest() const;
  // The state of each run, for tests and tools.
  [[nodiscard]] std::vector<StateBatch> runs() const;

 private:
  struct Run {
    int64_t last = 0;
    RecordState state = RecordState::available;
    int16_t deliveries = 0;
    int64_t first_length = 0;     // of the run in which these records were delivered first; 0: unknown
    HolderPtr holder;             // while acquired
    int64_t locked_until_ms = 0;  // while available: when it may go out again; 0: now
    int64_t pause_ms = 0;         // after `write`
    WriteId write = 0;            // which makes `next` the state; 0: nothing is changing
    RecordState next = RecordState::available;
    uint64_t key = 0;                   // of a single record that is in `keys_`
    uint64_t stored_key = unknown_key;  // as loaded or last written
    bool is_unsure = false;             // a write has failed: the stored state may say that the record is done
  };
  using Runs = std::map<int64_t, Run>;  // by first offset; without gaps

  [[nodiscard]] Runs::iterator split(int64_t offset);
  [[nodiscard]] Runs::iterator isolate(int64_t offset);
  [[nodiscard]] Runs::const_iterator run_of(int64_t offset) const;
  [[nodiscard]] bool is_ready(const Runs::value_type& run) const;
  [[nodiscard]] int64_t held() const { return end_ - start_ - done_; }
  [[nodiscard]] int64_t room(const Limits& limits) const;
  void count_pausing();
  [[nodiscard]] static bool may_end(const Run& run);
  void settle();
  void change(Runs::iterator run, RecordState next);
  void finish(Runs::iterator run, RecordState next);
  void give_back(Runs::iterator run, const Limits& limits);
  void give_up(Runs::iterator run, const Limits& limits);
  template <class Predicate>
  void give_back_if(const Limits& limits, Predicate predicate);
  void lock(Run& run, const HolderPtr& holder, const Limits& limits, int64_t now_ms);
  void skip(int64_t first, int64_t last);

  // In the order of keys.
  [[nodiscard]] Runs::iterator examine(const ReadRecord& record, const Limits& limits);
  void leave_out(int64_t first, int64_t last);
  void append_by_key(int64_t first, int64_t last);
  [[nodiscard]] int64_t learning_end() const;
  void stop_learning();
  [[nodiscard]] uint64_t key_to_store(const Run& run) const;
  void bring_forward(uint64_t key, int64_t offset);
  void bring_next_forward(uint64_t key);

  int64_t start_;
  int64_t end_;
  int64_t done_ = 0;  // records in a final state, stored or not
  Runs runs_;
  int64_t pausing_ = 0;  // records that wait for another try
  KeyOrder keys_;
  int64_t examined_;  // the keys of the records before this offset are known
  WriteId next_write_ = 1;
  WriteId writing_ = 0;
  bool has_changed_ = false;
  bool must_try_again_ = false;  // a write has failed
  // After stop_learning(), the stored runs are wrong as soon as the stored start moves, so all are stored with it.
  bool must_store_all_ = false;
  bool must_repeat_write_ = false;  // if the one under way fails: it has more than the changes that are undone then
  std::optional<int64_t> next_lock_end_ms_;  // a lower bound
};

}  // namespace moldau::share
