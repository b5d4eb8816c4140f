// Journal: the delivery progress of one schedule partition, persisted in __moldau_schedule_state. The progress is split
// into numbered parts, each with its own record key. Before a batch is sent to the target topic, an intent record lists
// the batch's offsets. See docs/internals/schedules.md.
//
// Owned by a Schedule, for one leader epoch. Only one operation runs at a time; each may be retried after a failure.
#pragma once

#include <set>

#include "schedules/delivery/journal_entry.h"
#include "schedules/schedule_client.h"
#include "schedules/source_partition.h"

namespace moldau::schedules {

class Journal {
 public:
  Journal(ScheduleContext& context, SourcePartition& source) : context_(context), source_(source) {}

  // Fences previous leaders and reads their entries. If some entries are missing, the progress in target() is reset.
  [[nodiscard]] AsyncResult<> load();
  [[nodiscard]] bool is_loaded() const { return is_loaded_; }

  // The offsets that no longer need to be delivered.
  [[nodiscard]] const delivery::OffsetSet& done_offsets() const { return done_offsets_; }
  void add_done(const delivery::OffsetSet& offsets);
  [[nodiscard]] const delivery::TargetProgress& target_progress() const { return head_.target; }
  [[nodiscard]] delivery::TargetProgress& mutable_target_progress();

  [[nodiscard]] bool has_changes() const { return has_changes_; }
  // Writes all changes and returns once they are committed. A successful write also proves that no newer leader had
  // fenced this leader before the call.
  [[nodiscard]] AsyncResult<> commit();

  // Rolls back the most recent deliveries, which the target has lost. `is_lost` is called with the progress recorded
  // after each delivery. Deliveries whose journal entries have been compacted away cannot be rolled back. Returns the
  // number of records that are pending again.
  [[nodiscard]] AsyncResult<int64_t> roll_back(std::function<bool(const delivery::TargetProgress&)> is_lost);

 private:
  [[nodiscard]] AsyncResult<> read(JournalReader::EntryCallback on_entry);
  [[nodiscard]] AsyncResult<> connect();
  [[nodiscard]] AsyncResult<> write_snapshot();
  [[nodiscard]] AsyncResult<> write_head();
  void begin_part();
  [[nodiscard]] Bytes make_batch(int64_t part, std::optional<ByteView> value);
  [[nodiscard]] AsyncResult<int64_t> append(Bytes batch);

  ScheduleContext& context_;
  SourcePartition& source_;
  std::optional<ScheduleClient> client_;
  JournalReader::Expectation expectation_ = context_.journal_reader.expect(source_.producer());  // until it is loaded
  int32_t sequence_ = 0;
  Bytes unconfirmed_batch_;  // the batch at sequence_, if its append failed

  delivery::OffsetSet done_offsets_;
  delivery::JournalValue head_;  // value of the newest journal part
  int64_t head_part_ = 0;
  std::set<int64_t> written_parts_;
  std::set<delivery::JournalKey> obsolete_keys_;  // keys that need tombstones
  size_t snapshot_bytes_ = 0;
  size_t parts_bytes_ = 0;  // size of the parts written since the last snapshot
  bool needs_snapshot_ = true;
  bool has_changes_ = false;
  bool is_loaded_ = false;
};

}  // namespace moldau::schedules
