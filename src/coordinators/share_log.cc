#include "coordinators/share_log.h"

#include <algorithm>

#include "delivery/readable_records.h"
#include "protocol/batch_builder.h"
#include "storage/batch_scanner.h"
#include "storage/compaction/key_hash.h"

namespace moldau::coordinators {

using runtime::task;

uint64_t hash_of_key(ByteView key) {
  static const storage::KeyHasher hasher(0, 0);
  return std::max<uint64_t>(hasher(key).high, share::no_key + 1);
}

static std::vector<share::ReadRecord> records_in(const protocol::RecordBatchHeader& header, ByteView batch) {
  std::vector<share::ReadRecord> records;
  if (header.magic >= 2) {
    if (header.is_control()) return records;
    records.reserve(static_cast<size_t>(std::clamp(header.count, 0, 100'000)));
    protocol::RecordIterator iterator(batch);
    while (true) {
      const auto record = iterator.next();
      if (!record) break;
      if (*record == nullptr) return records;
      const auto& key = (*record)->key;
      records.push_back({(*record)->offset.value(), key ? hash_of_key(*key) : 0});
    }
  }
  // Damaged, or in a format of before Kafka 0.11: the members must see it, in any order.
  records.clear();
  for (int64_t at = header.base_offset.value(); at <= header.last_offset().value(); ++at) records.push_back({at, 0});
  return records;
}

task<SharedLogPart> read_shared_log(replicas::Partition& partition, SharedLogQuestion question) {
  replicas::ReadAnswer read = co_await partition.read(
      Offset(question.from),
      {.read_committed = question.reads_committed, .max_bytes = question.max_bytes, .at_least_one = true});
  SharedLogPart part{.error = read.error, .batches = {}, .file = read.file};
  if (read.error != protocol::ErrorCode::none || read.size_bytes == 0) co_return part;
  std::ranges::sort(read.aborted, {}, &storage::AbortedRange::first_offset);
  std::vector<ProducerId> aborting;  // whose transactions are open here and will be aborted
  auto next_aborted = read.aborted.begin();
  const bool has_delivery_times = partition.has_delivery_times();
  const bool looks_inside = question.needs_keys || has_delivery_times;
  storage::BatchScanner scanner(read.file, read.position, read.position + read.size_bytes,
                                looks_inside ? storage::ScanDepth::whole_batches : storage::ScanDepth::headers);
  while (part.batches.empty() || part.batches.back().last_offset - question.from + 1 < question.max_records) {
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
    if (is_aborted && header.is_control()) aborting.erase(found);  // the marker that ends it
    std::vector<delivery::OffsetRun> runs{{header.base_offset.value(), header.last_offset().value(), !is_aborted}};
    if (has_delivery_times && !is_aborted && header.magic >= 2)
      runs = delivery::readable_runs(scanner.bytes(), partition.log().expiry_now_ms());
    const auto add = [&](const delivery::OffsetRun& run) {
      part.batches.push_back({.first_offset = run.first_offset,
                              .last_offset = run.last_offset,
                              .is_unreadable = !run.is_readable,
                              .position = scanner.position(),
                              .end_position = scanner.next_position(),
                              .records = {}});
    };
    if (!question.needs_keys) {
      std::ranges::for_each(runs, add);
      continue;
    }
    const ByteView bytes = scanner.bytes();
    part.bytes.insert(part.bytes.end(), bytes.begin(), bytes.end());
    add({header.base_offset.value(), header.last_offset().value(), !is_aborted});
    if (is_aborted) continue;
    std::vector<share::ReadRecord>& records = part.batches.back().records;
    records = records_in(header, bytes);
    for (const delivery::OffsetRun& run : runs)
      if (!run.is_readable)
        std::erase_if(records, [&run](const share::ReadRecord& record) {
          return run.first_offset <= record.offset && record.offset <= run.last_offset;
        });
  }
  co_return part;
}

// --- what members get ---

// Adds a batch of the records of `batch` that are in `acquired`. Returns false if it is of before Kafka 0.11.
static bool copy_records(ByteView batch, std::span<const share::AcquiredRange> acquired, Bytes& to) {
  const protocol::RecordBatchHeader header = protocol::read_batch_header(batch);
  if (header.magic < 2) return false;
  protocol::BatchBuilder copy({.base_offset = header.base_offset,
                               .leader_epoch = header.leader_epoch,
                               .timestamp_type = header.timestamp_type(),
                               .log_append_time_ms = header.max_timestamp_ms});
  protocol::RecordIterator iterator(batch);
  while (true) {
    const auto record = iterator.next();
    if (!record || *record == nullptr) break;
    const protocol::Record& one = **record;
    while (!acquired.empty() && acquired.front().last_offset < one.offset.value()) acquired = acquired.subspan(1);
    if (acquired.empty()) break;
    if (acquired.front().first_offset <= one.offset.value())
      copy.append_at(one.offset, one.timestamp_ms, one.key, one.value, one.headers.decode());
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
                     made))
      continue;
    FileRange* const before = ranges.empty() ? nullptr : &ranges.back();
    // Of a batch that some records keep from being read as a whole, another part is there already.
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
