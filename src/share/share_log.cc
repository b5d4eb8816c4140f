#include "share/share_log.h"

#include <algorithm>

#include "protocol/batch_builder.h"
#include "protocol/delivery_headers.h"
#include "protocol/legacy_batch.h"
#include "storage/batch_scanner.h"
#include "storage/compaction/key_hash.h"

namespace moldau::share {

using runtime::task;

uint64_t hash_of_key(ByteView key) {
  static const storage::KeyHasher hasher(0, 0);
  return std::max<uint64_t>(hasher(key).high, no_key + 1);
}

// Limits the records decoded per read, because a small compressed batch may contain millions of records.
static constexpr int64_t max_decoded_records = 50'000;

// Returns the offset and key hash of each record in the batch with an offset from `first` to `last`.
static std::vector<ReadRecord> read_record_keys(const protocol::RecordBatchHeader& header, ByteView batch,
                                                int64_t first, int64_t last, size_t max_record_bytes) {
  std::vector<ReadRecord> records;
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
struct ExpiryRange {
  int64_t first_offset = 0;
  int64_t last_offset = 0;
  bool is_deliverable = false;
};
}  // namespace

// Splits a batch that a schedule topic delivered into offset ranges of expired and unexpired records. Unparsable
// records count as deliverable, so that a member sees the error.
static std::vector<ExpiryRange> split_by_expiry(ByteView batch, int64_t now_ms, size_t max_bytes) {
  protocol::RecordIterator records(batch, max_bytes);
  const int64_t last = records.header().last_offset().value();
  int64_t next = records.header().base_offset.value();
  std::vector<ExpiryRange> expiry_ranges;
  const auto extend_to = [&](int64_t offset, bool is_deliverable) {
    if (expiry_ranges.empty() || expiry_ranges.back().is_deliverable != is_deliverable)
      expiry_ranges.push_back({next, offset, is_deliverable});
    expiry_ranges.back().last_offset = offset;
    next = offset + 1;
  };
  for (auto record = records.next(); record && *record != nullptr; record = records.next()) {
    const int64_t offset = (*record)->offset.value();
    if (offset < next || offset > last || std::ssize(expiry_ranges) == max_decoded_records) break;
    const auto expiry_ms = protocol::find_numeric_header((*record)->headers, protocol::expire_at_header);
    extend_to(offset, !expiry_ms || *expiry_ms > now_ms);
  }
  if (next <= last) extend_to(last, true);
  return expiry_ranges;
}

// Adds a batch's metadata to `batches`. `entry` holds the batch's offsets, file position and aborted flag.
// `expiry_now_ms` is null if the batch's records cannot expire.
static void add_batch_metadata(const protocol::RecordBatchHeader& header, ByteView bytes, ReadBatch entry,
                               const ShareReadOptions& options, std::optional<int64_t> expiry_now_ms,
                               size_t max_record_bytes, std::vector<ReadBatch>& batches) {
  std::vector<ExpiryRange> expiry_ranges{{entry.first_offset, entry.last_offset, !entry.is_undeliverable}};
  if (expiry_now_ms && !entry.is_undeliverable)
    expiry_ranges = split_by_expiry(bytes, *expiry_now_ms, max_record_bytes);
  if (!options.needs_keys) {
    for (const ExpiryRange& expiry_range : expiry_ranges) {
      entry.first_offset = expiry_range.first_offset;
      entry.last_offset = expiry_range.last_offset;
      entry.is_undeliverable = !expiry_range.is_deliverable;
      batches.push_back(entry);
    }
    return;
  }
  if (!entry.is_undeliverable) {
    if (entry.last_offset - entry.first_offset >= max_decoded_records) {
      entry.first_offset = std::max(entry.first_offset, options.from);
      entry.last_offset = std::min(entry.last_offset, entry.first_offset + max_decoded_records - 1);
    }
    entry.records = read_record_keys(header, bytes, entry.first_offset, entry.last_offset, max_record_bytes);
    std::erase_if(entry.records, [&expiry_ranges](const ReadRecord& record) {
      const auto expiry_range = std::ranges::lower_bound(expiry_ranges, record.offset, {}, &ExpiryRange::last_offset);
      return expiry_range != expiry_ranges.end() && !expiry_range->is_deliverable;
    });
  }
  batches.push_back(std::move(entry));
}

// Like add_batch_metadata(), for magic 0 and 1. The header of a compressed message has only the offset of its last
// record, so the message must be decoded to find its first offset.
static void add_legacy_batch_metadata(const protocol::RecordBatchHeader& header, ByteView bytes, ReadBatch entry,
                                      const ShareReadOptions& options, size_t max_bytes,
                                      std::vector<ReadBatch>& batches) {
  if (const auto converted = protocol::convert_legacy_batch(bytes, max_bytes)) {
    const protocol::RecordBatchHeader converted_header = protocol::read_batch_header(*converted);
    entry.first_offset = converted_header.base_offset.value();
    return add_batch_metadata(converted_header, *converted, entry, options, std::nullopt, max_bytes, batches);
  }
  entry.first_offset = std::min(entry.last_offset, batches.empty() ? options.from : batches.back().last_offset + 1);
  add_batch_metadata(header, bytes, entry, options, std::nullopt, max_bytes, batches);
}

task<ShareLogSlice> read_share_log(replicas::Partition& partition, ShareReadOptions options) {
  replicas::ReadResult read = co_await partition.read(Offset(options.from), {.read_committed = options.read_committed,
                                                                             .max_bytes = options.max_bytes,
                                                                             .min_one_batch = true,
                                                                             .waits_for_download = false});
  ShareLogSlice slice{.error = read.error, .batches = {}, .file = read.file};
  if (read.error != protocol::ErrorCode::none || read.size_bytes == 0) co_return slice;
  std::ranges::sort(read.aborted, {}, &storage::AbortedRange::first_offset);
  std::vector<ProducerId> aborted_producers;  // producers with an aborted transaction at the scan position
  auto next_aborted = read.aborted.begin();
  storage::BatchScanner scanner(read.file, read.position, read.position + read.size_bytes,
                                options.needs_keys ? storage::ScanDepth::whole_batches : storage::ScanDepth::headers);
  runtime::Environment& environment = partition.log().environment();
  int64_t max_records = options.needs_keys ? std::min(options.max_records, max_decoded_records) : options.max_records;
  while (slice.batches.empty() || slice.batches.back().last_offset - options.from + 1 < max_records) {
    if (!(co_await scanner.next()).value_or(false)) break;
    const protocol::RecordBatchHeader& header = scanner.header();
    for (; next_aborted != read.aborted.end() && next_aborted->first_offset <= header.last_offset(); ++next_aborted)
      aborted_producers.push_back(next_aborted->producer_id);
    const auto found = std::ranges::find(aborted_producers, header.producer_id);
    const bool is_aborted = header.is_transactional() && found != aborted_producers.end();
    if (is_aborted && header.is_control()) aborted_producers.erase(found);  // the abort marker
    const bool is_compressed = header.codec() != protocol::Codec::none;
    ByteView bytes = options.needs_keys ? scanner.bytes() : ByteView();
    std::optional<int64_t> expiry_now_ms;
    if (protocol::is_schedule_producer(header.producer_id)) {
      expiry_now_ms = environment.wall_clock_ms();
      max_records = std::min(max_records, max_decoded_records);
    }
    Bytes content;
    if (bytes.empty() && (expiry_now_ms || (header.magic < 2 && is_compressed))) {
      content.resize(header.size_bytes());
      const auto bytes_read = co_await read.file->read_at(scanner.position(), content);
      if (!bytes_read || *bytes_read < content.size()) break;
      bytes = content;
    }
    if (options.needs_keys) slice.bytes.insert(slice.bytes.end(), bytes.begin(), bytes.end());
    const auto add_metadata = [&] {
      const ReadBatch entry{.first_offset = header.base_offset.value(),
                            .last_offset = header.last_offset().value(),
                            .is_undeliverable = is_aborted,
                            .position = scanner.position(),
                            .end_position = scanner.next_position()};
      const size_t max_bytes = environment.memory_plan().max_batch_bytes;
      if (header.magic < 2 && !bytes.empty())
        add_legacy_batch_metadata(header, bytes, entry, options, max_bytes, slice.batches);
      else
        add_batch_metadata(header, bytes, entry, options, expiry_now_ms, max_bytes, slice.batches);
    };
    if (is_compressed && !bytes.empty())
      co_await environment.run_off_shard(add_metadata);
    else
      add_metadata();
  }
  co_return slice;
}

// --- response batches ---

// Appends a batch that holds only the acquired records of `batch`, and charges `budget_bytes`. Returns false, appending
// nothing, if the batch predates magic 2, is corrupt, or decompresses to more than the budget.
static bool copy_records(ByteView batch, std::span<const AcquiredRange> acquired, size_t& budget_bytes, Bytes& to) {
  const protocol::RecordBatchHeader header = protocol::read_header_any_magic(batch);
  if (header.magic < 2) return false;
  protocol::BatchBuilder copy({.base_offset = header.base_offset,
                               .leader_epoch = header.leader_epoch,
                               .timestamp_type = header.timestamp_type(),
                               .log_append_time_ms = header.max_timestamp_ms});
  protocol::RecordIterator iterator(batch, budget_bytes);
  while (true) {
    const auto record = iterator.next();
    if (!record) {
      budget_bytes = 0;
      return false;
    }
    if (*record == nullptr) break;
    const protocol::Record& current = **record;
    if (current.offset < copy.next_offset() || current.offset > header.last_offset()) return false;
    budget_bytes -= std::min<size_t>(budget_bytes, current.size_bytes);
    while (!acquired.empty() && acquired.front().last_offset < current.offset.value()) acquired = acquired.subspan(1);
    if (acquired.empty()) break;
    if (acquired.front().first_offset <= current.offset.value()) copy.append_record(current);
  }
  const Bytes rebuilt = copy.finish();
  to.insert(to.end(), rebuilt.begin(), rebuilt.end());
  return true;
}

uint64_t ShareFetchBatches::range_bytes() const {
  uint64_t size = 0;
  for (const FileRange& range : ranges) size += range.size_bytes;
  return size;
}

void ShareFetchBatches::add(const ShareLogSlice& slice, std::span<const AcquiredRange> acquired) {
  size_t budget_bytes = 4 << 20;  // limit decompression, because it blocks the shard
  for (const ReadBatch& batch : slice.batches) {
    while (!acquired.empty() && acquired.front().last_offset < batch.first_offset) acquired = acquired.subspan(1);
    int64_t count = 0;
    for (const AcquiredRange& range : acquired) {
      if (range.first_offset > batch.last_offset) break;
      count += std::min(range.last_offset, batch.last_offset) - std::max(range.first_offset, batch.first_offset) + 1;
    }
    if (count == 0) continue;
    const uint64_t size_bytes = batch.end_position - batch.position;
    if (count * 2 < std::ssize(batch.records) &&
        copy_records(ByteView(slice.bytes).subspan(batch.position - slice.batches.front().position, size_bytes),
                     acquired, budget_bytes, rebuilt))
      continue;
    FileRange* const previous = ranges.empty() ? nullptr : &ranges.back();
    // The batch was split into several offset ranges, and was already added for an earlier range.
    if (previous != nullptr && previous->file == slice.file &&
        previous->position + previous->size_bytes == batch.end_position)
      continue;
    if (previous != nullptr && previous->file == slice.file && previous->insert_position == rebuilt.size() &&
        previous->position + previous->size_bytes == batch.position)
      previous->size_bytes += size_bytes;
    else
      ranges.push_back({rebuilt.size(), slice.file, batch.position, size_bytes});
  }
}

}  // namespace moldau::share
