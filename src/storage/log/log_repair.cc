#include "storage/log/log_repair.h"

#include <algorithm>

#include "protocol/control_record.h"
#include "protocol/legacy_batch.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_swap.h"
#include "storage/segment/segment_reader.h"

namespace moldau::storage {

using protocol::ErrorCode;
using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint32_t read_block_bytes = 256 << 10;
constexpr uint64_t repair_chunk_bytes = 4 << 20;

Error repair_corruption_error(std::string message) { return Error(ErrorCode::corrupt_message, std::move(message)); }

bool is_abort_marker(ByteView batch, const RecordBatchHeader& header) {
  if (header.magic != 2 || !header.is_control()) return false;
  protocol::RecordIterator records(batch);
  const auto record = records.next();
  return record && *record != nullptr && (*record)->key &&
         protocol::control_record_type(*(*record)->key) == protocol::ControlRecordType::abort;
}

// The offset range to fetch from the other replica.
struct RepairRange {
  Offset begin;
  Offset end;
  bool may_have_gaps = false;  // whether offset gaps left by compaction are acceptable
};

// Writes the replacement segment.
class SegmentRewriter {
 public:
  SegmentRewriter(Log& log, const RepairOptions& options, Segment& output)
      : log_(log), options_(options), output_(output), next_offset_(output.base_offset()) {}

  [[nodiscard]] uint64_t bytes_copied() const { return bytes_copied_; }

  // Copies complete batches from a local segment, verifying their CRCs again.
  task<log_result<>> copy_intact(SegmentPtr from, uint32_t begin, uint32_t end) {
    if (begin == end) co_return log_result<>{};
    MOLDAU_CO_TRY(FilePtr file, co_await from->log_file());
    SegmentReader reader(std::move(file), begin, end, read_block_bytes);
    while (true) {
      log_result<uint64_t> bytes_read;
      co_await log_.environment().run_off_shard([&] {
        bytes_read = reader.read_batches(
            [&](ByteView batch) -> log_result<bool> {
              MOLDAU_CHECK(add_batch(batch, protocol::read_header_any_magic(batch)));
              return true;
            },
            [](uint64_t bytes) { return bytes >= repair_chunk_bytes; });
      });
      MOLDAU_CO_TRY(const uint64_t bytes, std::move(bytes_read));
      if (bytes == 0) co_return log_result<>{};
      MOLDAU_CO_CHECK(co_await write());
    }
  }

  // Returns false if the other replica has compacted some of the offsets away, or if the repair was stopped.
  task<log_result<bool>> copy_from_replica(RepairRange range) {
    for (Offset next = range.begin; next < range.end;) {
      if (options_.should_stop && options_.should_stop()) co_return false;
      MOLDAU_CO_TRY(const ReplicaRecords records, co_await options_.read(next));
      const Offset before = next;
      bool is_past_end = records.batches.empty() && records.end >= range.end;
      protocol::BatchCursor cursor(records.batches);
      while (!is_past_end) {
        const auto batch = cursor.next();
        if (!batch) co_return fail(repair_corruption_error(batch.error().message));
        if (!*batch) break;
        MOLDAU_CO_TRY(const Offset first, first_offset_of((*batch)->bytes));
        is_past_end = first >= range.end;
        if (is_past_end) break;
        if (first > next && !range.may_have_gaps) co_return false;
        MOLDAU_CO_TRY(next, add_fetched_batch((*batch)->bytes, first, range.end, records.aborted));
      }
      if (is_past_end && next < range.end) {
        if (!range.may_have_gaps) co_return false;
        next = range.end;
      }
      if (next == before)
        co_return fail(Error(ErrorCode::offset_not_available,
                             fmt::format("offset {} is not yet available on the source replica", next)));
      MOLDAU_CO_CHECK(co_await write());
    }
    co_return true;
  }

  // Builds the new segment's transaction index from the indexes of the replaced segments and from the fetched abort
  // markers.
  task<log_result<>> finish(const std::vector<SegmentPtr>& replaced) {
    std::vector<AbortedTransaction> aborted;
    for (const SegmentPtr& segment : replaced) {
      MOLDAU_CO_TRY(const std::vector<AbortedTransaction> indexed, co_await segment->read_aborted());
      aborted.insert(aborted.end(), indexed.begin(), indexed.end());
    }
    for (const AbortedTransaction& copied : fetched_aborted_transactions_)
      if (std::ranges::find(aborted, copied.last_offset, &AbortedTransaction::last_offset) == aborted.end())
        aborted.push_back(copied);
    std::ranges::sort(aborted, {}, &AbortedTransaction::last_offset);
    for (const AbortedTransaction& transaction : aborted) co_await output_.append_aborted(transaction);
    co_return log_result<>{};
  }

 private:
  static log_result<Offset> first_offset_of(ByteView batch) {
    if (!protocol::is_crc_valid_any_magic(batch))
      return fail(repair_corruption_error("the source replica returned a batch with a CRC mismatch"));
    const auto first = protocol::first_offset_any_magic(batch);
    if (!first) return fail(repair_corruption_error(first.error().message));
    return *first;
  }

  // Returns the offset after the batch.
  log_result<Offset> add_fetched_batch(ByteView batch, Offset first, Offset end,
                                       const std::vector<AbortedRange>& aborted) {
    const RecordBatchHeader header = protocol::read_header_any_magic(batch);
    if (first < next_offset_ || header.last_offset() >= end)
      return fail(repair_corruption_error(
          fmt::format("the fetched batch with offsets {} to {} overlaps intact batches of this replica", first,
                      header.last_offset())));
    if (is_abort_marker(batch, header)) {
      std::optional<Offset> transaction_start;
      for (const AbortedRange& range : aborted)
        if (range.producer_id == header.producer_id && range.first_offset < header.base_offset)
          transaction_start = std::max(transaction_start.value_or(range.first_offset), range.first_offset);
      // The last stable offset at this marker is unknown, because an older transaction may have been open. An index
      // scan stops early based on it: too high a value hides that transaction's abort, while 0 only lengthens the scan.
      if (transaction_start) {
        const Offset last_stable(0);
        fetched_aborted_transactions_.push_back(
            {header.producer_id, *transaction_start, header.base_offset, last_stable});
      }
    }
    MOLDAU_CHECK(add_batch(batch, header));
    bytes_copied_ += batch.size();
    return header.next_offset();
  }

  log_result<> add_batch(ByteView batch, const RecordBatchHeader& header) {
    if (header.last_offset() < next_offset_ || header.leader_epoch < last_epoch_)
      return fail(repair_corruption_error(
          fmt::format("the batch with last offset {} and leader epoch {} cannot follow offset {} with leader epoch {}",
                      header.last_offset(), header.leader_epoch, next_offset_ - 1, last_epoch_)));
    if (!output_.can_index_offset(header.last_offset()) ||
        uint64_t{output_.size_bytes()} + pending_bytes_.size() + batch.size() > INT32_MAX)
      return fail(Error(ErrorCode::record_list_too_large,
                        fmt::format("the records from offset {} to {} do not fit into one segment",
                                    output_.base_offset(), header.last_offset())));
    next_offset_ = header.next_offset();
    last_epoch_ = header.leader_epoch;
    pending_bytes_.insert(pending_bytes_.end(), batch.begin(), batch.end());
    pending_headers_.push_back(header);
    return {};
  }

  task<log_result<>> write() {
    if (pending_headers_.empty()) co_return log_result<>{};
    const ByteView parts[] = {pending_bytes_};
    MOLDAU_CO_CHECK(co_await output_.append(parts, pending_headers_, log_.config()));
    pending_bytes_.clear();
    pending_headers_.clear();
    co_return log_result<>{};
  }

  Log& log_;
  const RepairOptions& options_;
  Segment& output_;
  Bytes pending_bytes_;  // batches not yet written to the output segment
  std::vector<RecordBatchHeader> pending_headers_;
  Offset next_offset_;  // the offset after the last batch added
  LeaderEpoch last_epoch_ = no_leader_epoch;
  std::vector<AbortedTransaction> fetched_aborted_transactions_;
  uint64_t bytes_copied_ = 0;
};

class LogRepairer {
 public:
  LogRepairer(Log& log, const RepairOptions& options) : log_(log), options_(options) {}

  task<log_result<>> run() {
    const std::vector<QuarantinedRange> quarantined = LogIntegrity::quarantined_ranges(log_);
    if (quarantined.empty()) co_return log_result<>{};
    if (quarantined.back().first_offset >= log_.active_base_offset()) MOLDAU_CO_CHECK(co_await log_.roll());
    const Offset end = log_.active_base_offset();
    const std::vector<SegmentPtr> segments = log_.segments_between(Offset(0), end);
    const auto is_corrupt = [](const SegmentPtr& segment) { return segment->integrity().has_corruption(); };
    // The roll may have waited for a truncation that removed the corrupt records.
    if (std::ranges::none_of(segments, is_corrupt)) co_return log_result<>{};
    replaces_all_ = log_.config().is_compacted;
    for (const SegmentPtr& segment : segments)
      if (!replaces_all_ && is_corrupt(segment)) MOLDAU_CO_CHECK(co_await replace({segment}, end));
    if (replaces_all_) MOLDAU_CO_CHECK(co_await replace(segments, end));
    co_return log_result<>{};
  }

 private:
  // Replaces the segments with a single new one, unless the log has changed or the repair was stopped.
  task<log_result<>> replace(std::vector<SegmentPtr> replaced, Offset end) {
    MOLDAU_CO_TRY(SegmentPtr output, co_await LogSwap::create_cleaned_segment(log_, replaced.front()->base_offset()));
    SegmentRewriter rewriter(log_, options_, *output);
    log_result<bool> written;
    if (replaces_all_)
      written =
          co_await rewriter.copy_from_replica({std::max(output->base_offset(), log_.log_start_offset()), end, true});
    else
      written = co_await write_repaired(replaced.front(), rewriter);
    if (written && *written)
      if (auto finished = co_await rewriter.finish(replaced); !finished) written = fail(std::move(finished.error()));
    if (!written || !*written) {
      co_await LogSwap::discard_cleaned_segment(log_, std::move(output));
      if (!written) co_return fail(std::move(written.error()));
      co_return log_result<>{};
    }
    MOLDAU_CO_TRY(const bool is_swapped, co_await LogSwap::replace_segments(log_, std::move(output), replaced));
    if (is_swapped && options_.on_repaired) {
      SegmentRepair repair{
          .ranges = {}, .bytes_copied = rewriter.bytes_copied(), .replaced_all_segments = replaces_all_};
      for (const SegmentPtr& segment : replaced)
        std::ranges::copy(segment->integrity().corrupt_ranges(), std::back_inserter(repair.ranges));
      options_.on_repaired(repair);
    }
    co_return log_result<>{};
  }

  task<log_result<bool>> write_repaired(SegmentPtr segment, SegmentRewriter& rewriter) {
    const std::vector<CorruptRange> corrupt_ranges = segment->integrity().corrupt_ranges();
    uint32_t intact_from = 0;
    for (const CorruptRange& range : corrupt_ranges) {
      MOLDAU_CO_CHECK(co_await rewriter.copy_intact(segment, intact_from, range.begin));
      intact_from = range.end;
      const Offset begin = std::max(range.first_offset, log_.log_start_offset());
      MOLDAU_CO_TRY(const bool is_complete, co_await rewriter.copy_from_replica({begin, range.end_offset}));
      // Unless the repair was stopped, the source replica has an offset gap here, which means that the log used to be
      // compacted. Fall back to replacing all closed segments.
      if (!is_complete) replaces_all_ = !options_.should_stop || !options_.should_stop();
      if (!is_complete) co_return false;
    }
    MOLDAU_CO_CHECK(co_await rewriter.copy_intact(segment, intact_from, segment->size_bytes()));
    co_return true;
  }

  Log& log_;
  const RepairOptions& options_;
  bool replaces_all_ = false;  // whether all closed segments are fetched, instead of only the corrupt ranges
};

}  // namespace

task<log_result<>> repair_log(Log& log, const RepairOptions& options) {
  LogRepairer repair(log, options);
  MOLDAU_CO_CHECK(co_await repair.run());
  co_return co_await LogIntegrity::close_compacted_transactions(log);
}

task<log_result<>> LogIntegrity::close_compacted_transactions(Log& log) {
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  if (log.is_closed_ || log.pending_truncation_ != Log::TruncationStep::none) co_return log_result<>{};
  auto closed = co_await log.state_.producers.close_compacted_transactions(lock);
  log.update_first_unstable_offset();
  if (log.observer_) log.observer_();
  if (!closed) co_return fail(log.handle_error(std::move(closed.error())));
  co_return log_result<>{};
}

}  // namespace moldau::storage
