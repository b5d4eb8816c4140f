// Backlog: the records of a schedule partition that are not yet done (delivered, expired, canceled or aborted). Only
// these records are read from the log.
//
// Each offset below end_offset_ is in exactly one state: done, pending in a priority lane, in an open transaction,
// undeliverable, queued to be read again, or taken by the caller for delivery. Owned by a Schedule; only one operation
// runs at a time.
#pragma once

#include <map>

#include "schedules/journal.h"
#include "schedules/source_partition.h"

namespace moldau::schedules {

class Backlog {
 public:
  // The journal must be loaded. The offsets in the journal's intent record (the batch being delivered) count as taken
  // by the caller.
  Backlog(ScheduleContext& context, SourcePartition& source, Journal& journal,
          const delivery::DeliveryOptions& options);
  ~Backlog() { context_.pending_bytes -= reported_bytes_; }

  // Reads up to the high watermark at the time of the call, so that a busy producer cannot delay due records
  // indefinitely.
  [[nodiscard]] AsyncResult<> catch_up();
  // Whether catch_up() has succeeded at least once.
  [[nodiscard]] bool is_loaded() const { return caught_up_ms_ >= 0; }
  // Whether a record is due. Considers only records that were due when catch_up() started, because records with earlier
  // due times may have been committed since.
  [[nodiscard]] bool has_due() const { return pending_records_.next_due_ms().value_or(INT64_MAX) <= caught_up_ms_; }

  struct DueBatches {
    std::vector<delivery::DueBatch> all;
    int64_t expired = 0;  // number of expired records, which are already marked as done
    runtime::Semaphore::Units reservation;
  };
  // Takes up to `max_count` due records. The caller must mark each one as done or undeliverable, or requeue it.
  [[nodiscard]] AsyncResult<DueBatches> take_due(int64_t max_count);
  // Rebuilds the single batch that contained these records, omitting any that are no longer readable.
  [[nodiscard]] AsyncResult<DueBatches> rebuild(const delivery::OffsetSet& offsets);
  void requeue(const delivery::OffsetSet& offsets) { unread_offsets_.add(offsets); }
  void mark_undeliverable(delivery::OffsetRange offsets, std::string_view reason) {
    undeliverable_.add(offsets, reason);
  }
  void retry_undeliverable() { requeue(std::exchange(undeliverable_, {}).offsets); }
  // Marks the records in this range as done, except for those in the batch being delivered. Returns the number of
  // canceled records.
  int64_t cancel(delivery::OffsetRange offsets);

  [[nodiscard]] const delivery::PendingRecords& pending_records() const { return pending_records_; }
  [[nodiscard]] const delivery::UndeliverableRecords& undeliverable() const { return undeliverable_; }
  // The number of records in the backlog, excluding records taken by the caller.
  [[nodiscard]] int64_t count() const;
  [[nodiscard]] int64_t count_due() const { return pending_records_.count_due(source_.now_ms()) + building_count_; }

 private:
  [[nodiscard]] AsyncResult<> read_chunk(delivery::OffsetSet::Cursor& cursor);
  [[nodiscard]] AsyncResult<DueBatches> build(const delivery::OffsetSet& offsets, delivery::DueRecords& records);

  ScheduleContext& context_;
  SourcePartition& source_;
  Journal& journal_;
  const delivery::DeliveryOptions& options_;
  int64_t end_offset_ = 0;  // high watermark as of the last catch_up()
  delivery::PendingRecords pending_records_;
  std::map<ProducerId, delivery::OffsetSet> open_txn_offsets_;
  delivery::UndeliverableRecords undeliverable_;
  delivery::OffsetSet unread_offsets_;
  int64_t building_count_ = 0;            // records that take_due() is reading
  int64_t max_records_per_take_ = 1'000;  // adapts to the record size
  size_t reported_bytes_ = 0;
  int64_t caught_up_ms_ = -1;
};

}  // namespace moldau::schedules
