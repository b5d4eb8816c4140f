#include "storage/log_repair.h"

#include <algorithm>

#include "base/mutant.h"
#include "protocol/control_record.h"
#include "protocol/legacy_batch.h"
#include "storage/compaction/segment_reader.h"

namespace moldau::storage {

using protocol::ErrorCode;
using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint32_t read_block_bytes = 256 << 10;
constexpr uint64_t turn_bytes = 4 << 20;

Error corrupt_repair(std::string what) { return Error(ErrorCode::corrupt_message, std::move(what)); }

bool is_abort_marker(ByteView batch, const RecordBatchHeader& header) {
  if (header.magic != 2 || !header.is_control()) return false;
  protocol::RecordIterator records(batch);
  const auto record = records.next();
  return record && *record != nullptr && (*record)->key &&
         protocol::control_record_type(*(*record)->key) == protocol::ControlRecordType::abort;
}

// The offset range to fetch from the other replica.
struct Wanted {
  Offset begin;
  Offset end;
  bool may_have_gaps = false;  // gaps left by compaction
};

// Writes the replacement segment.
class Rewriting {
 public:
  Rewriting(Log& log, const RepairTerms& terms, Segment& output)
      : log_(log), terms_(terms), output_(output), next_(output.base_offset()) {}

  [[nodiscard]] uint64_t bytes_copied() const { return bytes_copied_; }

  // Copies complete batches from a local segment, verifying their CRCs again.
  task<log_result<>> copy_sound(SegmentPtr from, uint32_t begin, uint32_t end) {
    if (begin == end) co_return log_result<>{};
    MOLDAU_CO_TRY(FilePtr file, co_await from->log_file());
    SegmentReader reader(std::move(file), begin, end, read_block_bytes);
    while (true) {
      log_result<uint64_t> taken;
      co_await log_.environment().run_off_shard([&] {
        taken = reader.take(
            [&](ByteView batch) -> log_result<bool> {
              MOLDAU_CHECK(take(batch, protocol::read_header_of_any_magic(batch)));
              return true;
            },
            [](uint64_t bytes) { return bytes >= turn_bytes; });
      });
      MOLDAU_CO_TRY(const uint64_t bytes, std::move(taken));
      if (bytes == 0) co_return log_result<>{};
      MOLDAU_CO_CHECK(co_await write());
    }
  }

  // Returns false if the other replica has compacted some of the offsets away, or if the repair was stopped.
  task<log_result<bool>> copy_from_replica(Wanted wanted) {
    for (Offset next = wanted.begin; next < wanted.end;) {
      if (terms_.should_stop && terms_.should_stop()) co_return false;
      MOLDAU_CO_TRY(const ReplicaRecords records, co_await terms_.read(next));
      const Offset before = next;
      bool is_past_end = records.batches.empty() && records.end >= wanted.end;
      protocol::BatchCursor cursor(records.batches);
      while (!is_past_end) {
        const auto batch = cursor.next();
        if (!batch) co_return fail(corrupt_repair(batch.error().what));
        if (!*batch) break;
        MOLDAU_CO_TRY(const Offset first, first_offset_of((*batch)->bytes));
        is_past_end = first >= wanted.end;
        if (is_past_end) break;
        if (first > next && !wanted.may_have_gaps) co_return false;
        MOLDAU_CO_TRY(next, take_copied((*batch)->bytes, first, wanted.end, records.aborted));
      }
      if (is_past_end && next < wanted.end) {
        if (!wanted.may_have_gaps) co_return false;
        next = wanted.end;
      }
      if (next == before)
        co_return fail(Error(ErrorCode::offset_not_available,
                             fmt::format("offset {} is not yet available on the source replica", next)));
      MOLDAU_CO_CHECK(co_await write());
    }
    co_return true;
  }

  // Builds the transaction index from those of the replaced segments and from the fetched abort markers.
  task<log_result<>> finish(const std::vector<SegmentPtr>& replaced) {
    std::vector<AbortedTransaction> aborted;
    for (const SegmentPtr& segment : replaced) {
      MOLDAU_CO_TRY(const std::vector<AbortedTransaction> known, co_await segment->read_aborted());
      aborted.insert(aborted.end(), known.begin(), known.end());
    }
    for (const AbortedTransaction& copied : copied_aborted_)
      if (std::ranges::find(aborted, copied.last_offset, &AbortedTransaction::last_offset) == aborted.end())
        aborted.push_back(copied);
    std::ranges::sort(aborted, {}, &AbortedTransaction::last_offset);
    for (const AbortedTransaction& transaction : aborted) co_await output_.append_aborted(transaction);
    co_return log_result<>{};
  }

 private:
  static log_result<Offset> first_offset_of(ByteView batch) {
    if (!protocol::is_crc_right_in_any_magic(batch) && !MOLDAU_MUTANT("repaired-with-unchecked-batches"))
      return fail(corrupt_repair("the source replica returned a batch with a CRC mismatch"));
    const auto first = protocol::first_offset_in_any_magic(batch);
    if (!first) return fail(corrupt_repair(first.error().what));
    return *first;
  }

  // Returns the offset after the batch.
  log_result<Offset> take_copied(ByteView batch, Offset first, Offset end, const std::vector<AbortedRange>& aborted) {
    const RecordBatchHeader header = protocol::read_header_of_any_magic(batch);
    if (first < next_ || header.last_offset() >= end)
      return fail(
          corrupt_repair(fmt::format("the fetched batch with offsets {} to {} overlaps intact batches of this replica",
                                     first, header.last_offset())));
    if (is_abort_marker(batch, header)) {
      std::optional<Offset> began;
      for (const AbortedRange& range : aborted)
        if (range.producer_id == header.producer_id && range.first_offset < header.base_offset)
          began = std::max(began.value_or(range.first_offset), range.first_offset);
      // The last stable offset only lets an index scan stop early. Too low a value is slower but still correct.
      if (began) copied_aborted_.push_back({header.producer_id, *began, header.base_offset, *began});
    }
    MOLDAU_CHECK(take(batch, header));
    bytes_copied_ += batch.size();
    return header.next_offset();
  }

  log_result<> take(ByteView batch, const RecordBatchHeader& header) {
    if (header.last_offset() < next_ || header.leader_epoch < epoch_)
      return fail(corrupt_repair(
          fmt::format("the batch with last offset {} and leader epoch {} cannot follow offset {} with leader epoch {}",
                      header.last_offset(), header.leader_epoch, next_ - 1, epoch_)));
    if (!output_.can_hold(header.last_offset()) ||
        uint64_t{output_.size_bytes()} + bytes_.size() + batch.size() > INT32_MAX)
      return fail(Error(ErrorCode::record_list_too_large,
                        fmt::format("the records from offset {} to {} do not fit into one segment",
                                    output_.base_offset(), header.last_offset())));
    next_ = header.next_offset();
    epoch_ = header.leader_epoch;
    bytes_.insert(bytes_.end(), batch.begin(), batch.end());
    headers_.push_back(header);
    return {};
  }

  task<log_result<>> write() {
    if (headers_.empty()) co_return log_result<>{};
    const ByteView parts[] = {bytes_};
    MOLDAU_CO_CHECK(co_await output_.append(parts, headers_, log_.config()));
    bytes_.clear();
    headers_.clear();
    co_return log_result<>{};
  }

  Log& log_;
  const RepairTerms& terms_;
  Segment& output_;
  Bytes bytes_;  // not written yet
  std::vector<RecordBatchHeader> headers_;
  Offset next_;  // the offset after the last batch added
  LeaderEpoch epoch_ = no_leader_epoch;
  std::vector<AbortedTransaction> copied_aborted_;
  uint64_t bytes_copied_ = 0;
};

class Repair {
 public:
  Repair(Log& log, const RepairTerms& terms) : log_(log), terms_(terms) {}

  task<log_result<RepairOutcome>> run() {
    const std::vector<QuarantinedRange> damaged = log_.quarantined();
    if (damaged.empty()) co_return std::move(outcome_);
    if (damaged.back().first_offset >= log_.active_base_offset()) MOLDAU_CO_CHECK(co_await log_.roll());
    const Offset end = log_.active_base_offset();
    const std::vector<SegmentPtr> segments = log_.segments_between(Offset(0), end);
    outcome_.was_replaced = log_.config().is_compacted && !MOLDAU_MUTANT("compacted-replicas-mixed");
    for (const SegmentPtr& segment : segments)
      if (!outcome_.was_replaced && segment->trust().has_damage()) MOLDAU_CO_CHECK(co_await replace({segment}, end));
    if (outcome_.was_replaced) MOLDAU_CO_CHECK(co_await replace(segments, end));
    const std::vector<QuarantinedRange> left = log_.quarantined();
    for (const QuarantinedRange& range : damaged)
      if (std::ranges::find(left, range.first_offset, &QuarantinedRange::first_offset) == left.end())
        outcome_.repaired.push_back(range);
    co_return std::move(outcome_);
  }

 private:
  // Replaces the segments with a single new one, unless the log has changed or the repair was stopped.
  task<log_result<>> replace(std::vector<SegmentPtr> replaced, Offset end) {
    MOLDAU_CO_TRY(SegmentPtr output, co_await log_.make_cleaned_segment(replaced.front()->base_offset()));
    Rewriting rewriting(log_, terms_, *output);
    log_result<bool> written;
    if (outcome_.was_replaced)
      written =
          co_await rewriting.copy_from_replica({std::max(output->base_offset(), log_.log_start_offset()), end, true});
    else
      written = co_await write_repaired(replaced.front(), rewriting);
    if (written && *written)
      if (auto finished = co_await rewriting.finish(replaced); !finished) written = fail(std::move(finished.error()));
    if (!written || !*written) {
      co_await log_.discard_cleaned_segment(std::move(output));
      if (!written) co_return fail(std::move(written.error()));
      co_return log_result<>{};
    }
    MOLDAU_CO_TRY(const bool is_swapped, co_await log_.swap_in(std::move(output), std::move(replaced)));
    if (is_swapped) outcome_.bytes_copied += rewriting.bytes_copied();
    co_return log_result<>{};
  }

  task<log_result<bool>> write_repaired(SegmentPtr segment, Rewriting& rewriting) {
    const std::vector<DamagedRange> damage = segment->trust().damage();
    uint32_t sound_from = 0;
    for (const DamagedRange& range : damage) {
      MOLDAU_CO_CHECK(co_await rewriting.copy_sound(segment, sound_from, range.begin));
      sound_from = range.end;
      const Offset begin = std::max(range.first_offset, log_.log_start_offset());
      MOLDAU_CO_TRY(const bool is_whole, co_await rewriting.copy_from_replica({begin, range.end_offset}));
      // The log used to be compacted, so fall back to replacing all closed segments.
      if (!is_whole) outcome_.was_replaced = !terms_.should_stop || !terms_.should_stop();
      if (!is_whole) co_return false;
    }
    MOLDAU_CO_CHECK(co_await rewriting.copy_sound(segment, sound_from, segment->size_bytes()));
    co_return true;
  }

  Log& log_;
  const RepairTerms& terms_;
  RepairOutcome outcome_;
};

}  // namespace

task<log_result<RepairOutcome>> repair_log(Log& log, const RepairTerms& terms) {
  Repair repair(log, terms);
  co_return co_await repair.run();
}

}  // namespace moldau::storage
