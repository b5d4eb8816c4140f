#include "coordinators/share_log.h"

#include <algorithm>

#include "delivery/record_times.h"
#include "delivery/schedule_producer.h"
#include "protocol/batch_builder.h"
#include "protocol/legacy_batch.h"
#include "storage/batch_scanner.h"
#include "storage/compaction/key_hash.h"

namespace moldau::coordinators {

using runtime::task;

uint64_t hash_of_key(ByteView key) {
  static const storage::KeyHasher hasher(0, 0);
  return std::max<uint64_t>(hasher(key).high, share::no_key + 1);
}

// Per read. A small compressed batch may contain millions of records.
static constexpr int64_t max_examined_records = 50'000;

// The records from `first` to `last` of a batch.
static std::vector<share::ReadRecord> records_in(const protocol::RecordBatchHeader& header, ByteView batch,
                                                 int64_t first, int64_t last, size_t max_record_bytes) {
  std::vector<share::ReadRecord> records;
  if (header.magic >= 2) {
    if (header.is_control()) return records;
    protocol::RecordIterator iterator(batch, protocol::decompressed_max_bytes, static_cast<int32_t>(max_record_bytes));
    for (Offset next = header.base_offset;;) {
      const auto record = iterator.next();
      if (!record) break;
      if (*record == nullptr) return records;
      const Offset offset = (*record)->offset;
      if (offset < next || offset > header.last_offset()) break;
      if (offset.value() > last) return records;
      next = offset + 1;
      const auto& key = (*record)->key;
      if (offset.value() >= first) records.push_back({offset.value(), key ? hash_of_key(*key) : 0});
    }
  }
  // The batch is corrupt or too large. Deliver it anyway, without key ordering.
  records.clear();
  for (int64_t at = first; at <= last; ++at) records.push_back({at, 0});
  return records;
}

namespace {
struct OffsetRun {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  bool is_readable = false;
};
}  // namespace

// Splits the offsets of a batch delivered by a schedule topic into expired and unexpired runs. Unparsable records count
// as readable, so that a member sees the error.
static std::vector<OffsetRun> runs_by_expiry(ByteView batch, int64_t now_ms, size_t max_bytes) {
  protocol::RecordIterator records(batch, max_bytes);
  const int64_t last = records.header().last_offset().value();
  int64_t next = records.header().base_offset.value();
  std::vector<OffsetRun> runs;
  const auto extend_to = [&](int64_t offset, bool is_readable) {
    if (runs.empty() || runs.back().is_readable != is_readable) runs.push_back({next, offset, is_readable});
    runs.back().last_offset = offset;
    next = offset + 1;
  };
  for (auto record = records.next(); record && *record != nullptr; record = records.next()) {
    const int64_t offset = (*record)->offset.value();
    if (offset < next || offset > last || std::ssize(runs) == max_examined_records) break;
    const auto expiry_ms = delivery::find_number((*record)->headers, delivery::expire_at_header);
    extend_to(offset, !expiry_ms || *expiry_ms > now_ms);
  }
  if (next <= last) extend_to(last, true);
  return runs;
}

// Adds a batch's metadata to `batches`. `entry` holds its offsets, file position and aborted flag. `expiry_now_ms` is
// null if its records cannot expire.
static void examine_batch(const protocol::RecordBatchHeader& header, ByteView bytes, share::ReadBatch whole,
                          const SharedLogQuestion& question, std::optional<int64_t> expiry_now_ms,
                          size_t max_record_bytes, std::vector<share::ReadBatch>& batches) {
  std::vector<OffsetRun> runs{{whole.first_offset, whole.last_offset, !whole.is_unreadable}};
  if (expiry_now_ms && !whole.is_unreadable) runs = runs_by_expiry(bytes, *expiry_now_ms, max_record_bytes);
  if (!question.needs_keys) {
    for (const OffsetRun& run : runs) {
      whole.first_offset = run.first_offset;
      whole.last_offset = run.last_offset;
      whole.is_unreadable = !run.is_readable;
      batches.push_back(whole);
    }
    return;
  }
  if (!whole.is_unreadable) {
    if (whole.last_offset - whole.first_offset >= max_examined_records) {
      whole.first_offset = std::max(whole.first_offset, question.from);
      whole.last_offset = std::min(whole.last_offset, whole.first_offset + max_examined_records - 1);
    }
    whole.records = records_in(header, bytes, whole.first_offset, whole.last_offset, max_record_bytes);
    std::erase_if(whole.records, [&runs](const share::ReadRecord& record) {
      const auto run = std::ranges::lower_bound(runs, record.offset, {}, &OffsetRun::last_offset);
      return run != runs.end() && !run->is_readable;
    });
  }
  batches.push_back(std::move(whole));
}

// The header of a compressed message of magic 0 or 1 has only the offset of its last record.
static void examine_legacy_batch(const protocol::RecordBatchHeader& header, ByteView bytes, share::ReadBatch whole,
                                 const SharedLogQuestion& question, size_t max_bytes,
                                 std::vector<share::ReadBatch>& batches) {
  if (const auto converted = protocol::convert_legacy_batch(bytes, max_bytes)) {
    const protocol::RecordBatchHeader complete = protocol::read_batch_header(*converted);
    whole.first_offset = complete.base_offset.value();
    return examine_batch(complete, *converted, whole, question, std::nullopt, max_bytes, batches);
  }
  whole.first_offset = std::min(whole.last_offset, batches.empty() ? question.from : batches.back().last_offset + 1);
  examine_batch(header, bytes, whole, question, std::nullopt, max_bytes, batches);
}

task<SharedLogPart> read_shared_log(replicas::Partition& partition, SharedLogQuestion question) {
  replicas::ReadAnswer read = co_await partition.read(
      Offset(question.from),
      {.read_committed = question.reads_committed, .max_bytes = question.max_bytes, .at_least_one = true});
  SharedLogPart part{.error = read.error, .batches = {}, .file = read.file};
  if (read.error != protocol::ErrorCode::none || read.size_bytes == 0) co_return part;
  std::ranges::sort(read.aborted, {}, &storage::AbortedRange::first_offset);
  std::vector<ProducerId> aborting;  // producers with an aborted transaction at the scan position
  auto next_aborted = read.aborted.begin();
  storage::BatchScanner scanner(read.file, read.position, read.position + read.size_bytes,
                                question.needs_keys ? storage::ScanDepth::whole_batches : storage::ScanDepth::headers);
  runtime::Environment& environment = partition.log().environment();
  int64_t max_records =
      question.needs_keys ? std::min(question.max_records, max_examined_records) : question.max_records;
  while (part.batches.empty() || part.batches.back().last_offset - question.from + 1 < max_records) {
    const storage::ScanStep step = scanner.next();
    if (step == storage::ScanStep::need_bytes) {
      if (!co_await scanner.fill()) break;
      continue;
    }
    if (step != storage::ScanStep::batch) break;
    const protocol::RecordBatchHeader& header = scanner.header();
    for (; next_aborted != read.aborted.end() && next_aborted->first_offset <= header.last_offset(); ++next_aborted)
      aborting.push_back(next_aborted->producer_id);
    const auto found = std::ranges::find(aborting, header.producer_id);
    const bool is_aborted = header.is_transactional() && found != aborting.end();
    if (is_aborted && header.is_control()) aborting.erase(found);  // the abort marker
    const bool is_compressed = header.codec() != protocol::Codec::none;
    ByteView bytes = question.needs_keys ? scanner.bytes() : ByteView();
    std::optional<int64_t> expiry_now_ms;
    if (delivery::ScheduleProducer::is_any(header.producer_id)) {
      expiry_now_ms = partition.log().expiry_now_ms();
      max_records = std::min(max_records, max_examined_records);
    }
    Bytes content;
    if (bytes.empty() && (expiry_now_ms || (header.magic < 2 && is_compressed))) {
      content.resize(header.size_bytes());
      const auto filled = co_await read.file->read_at(scanner.position(), content);
      if (!filled || *filled < content.size()) break;
      bytes = content;
    }
    if (question.needs_keys) part.bytes.insert(part.bytes.end(), bytes.begin(), bytes.end());
    const auto examine = [&] {
      const share::ReadBatch whole{.first_offset = header.base_offset.value(),
                                   .last_offset = header.last_offset().value(),
                                   .is_unreadable = is_aborted,
                                   .position = scanner.position(),
                                   .end_position = scanner.next_position()};
      const size_t max_bytes = environment.memory_plan().max_batch_bytes;
      if (header.magic < 2 && !bytes.empty())
        examine_legacy_batch(header, bytes, whole, question, max_bytes, part.batches);
      else
        examine_batch(header, bytes, whole, question, expiry_now_ms, max_bytes, part.batches);
    };
    if (is_compressed && !bytes.empty())
      co_await environment.run_off_shard(examine);
    else
      examine();
  }
  co_return part;
}

// --- response batches ---

// Appends a batch that holds only the acquired records of `batch`, and charges `budget_bytes`. Returns false, appending
// nothing, if the batch predates magic 2, is corrupt, or decompresses to more than the budget.
static bool copy_records(ByteView batch, std::span<const share::AcquiredRange> acquired, size_t& left_bytes,
                         Bytes& to) {
  const protocol::RecordBatchHeader header = protocol::read_header_of_any_magic(batch);
  if (header.magic < 2) return false;
  protocol::BatchBuilder copy({.base_offset = header.base_offset,
                               .leader_epoch = header.leader_epoch,
                               .timestamp_type = header.timestamp_type(),
                               .log_append_time_ms = header.max_timestamp_ms});
  protocol::RecordIterator iterator(batch, left_bytes);
  while (true) {
    const auto record = iterator.next();
    if (!record) {
      left_bytes = 0;
      return false;
    }
    if (*record == nullptr) break;
    const protocol::Record& one = **record;
    if (one.offset < copy.next_offset() || one.offset > header.last_offset()) return false;
    left_bytes -= std::min<size_t>(left_bytes, one.size_bytes);
    while (!acquired.empty() && acquired.front().last_offset < one.offset.value()) acquired = acquired.subspan(1);
    if (acquired.empty()) break;
    if (acquired.front().first_offset <= one.offset.value()) copy.copy(one);
  }
  const Bytes made = copy.finish();
  to.insert(to.end(), made.begin(), made.end());
  return true;
}

uint64_t SharedBatches::range_bytes() const {
  uint64_t size = 0;
  for (const FileRange& range : ranges) size += range.size_bytes;
  return size;
}

void SharedBatches::add(const SharedLogPart& part, std::span<const share::AcquiredRange> acquired) {
  size_t left_bytes = 4 << 20;  // bounded, because this runs on the shard
  for (const share::ReadBatch& batch : part.batches) {
    while (!acquired.empty() && acquired.front().last_offset < batch.first_offset) acquired = acquired.subspan(1);
    int64_t count = 0;
    for (const share::AcquiredRange& range : acquired) {
      if (range.first_offset > batch.last_offset) break;
      count += std::min(range.last_offset, batch.last_offset) - std::max(range.first_offset, batch.first_offset) + 1;
    }
    if (count == 0) continue;
    const uint64_t size_bytes = batch.end_position - batch.position;
    if (count * 2 < std::ssize(batch.records) &&
        copy_records(ByteView(part.bytes).subspan(batch.position - part.batches.front().position, size_bytes), acquired,
                     left_bytes, made))
      continue;
    FileRange* const before = ranges.empty() ? nullptr : &ranges.back();
    // The batch was split into several runs, and an earlier run has already added it.
    if (before != nullptr && before->file == part.file && before->position + before->size_bytes == batch.end_position)
      continue;
    if (before != nullptr && before->file == part.file && before->after_bytes == made.size() &&
        before->position + before->size_bytes == batch.position)
      before->size_bytes += size_bytes;
    else
      ranges.push_back({made.size(), part.file, batch.position, size_bytes});
  }
}

}  // namespace moldau::coordinators
