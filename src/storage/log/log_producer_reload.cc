// Reloads a producer's earlier batch metadata from the log. Apache Kafka's producer snapshot format stores only each
// producer's last batch, but a client can have five batches in flight when the node stops, and retries every
// unacknowledged batch. Retries of batches that are already in the log must be detected as duplicates. Otherwise they
// fail with OUT_OF_ORDER_SEQUENCE_NUMBER, which is fatal to the producer.
//
// The log is searched for a producer's earlier batches the first time the producer sends a sequence number that neither
// matches nor follows its cached batches.
#include <algorithm>
#include <ranges>

#include "storage/batch_scanner.h"
#include "storage/log/log.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// Limits the log scan, because it blocks appends. In-flight batches are sent in quick succession, so they are close
// together in the log.
static constexpr uint64_t max_reload_scan_bytes = 64 << 20;

// Returns the producer's batches in positions [begin, end) that precede those in `entry`, oldest first.
static task<log_result<std::vector<BatchMetadata>>> batches_between(SegmentPtr segment, uint32_t begin, uint32_t end,
                                                                    ProducerId id, ProducerEntry entry) {
  std::vector<BatchMetadata> found;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  BatchScanner headers(std::move(file), begin, end);
  MOLDAU_FOR_EACH_BATCH (headers) {
    const protocol::RecordBatchHeader& batch = headers.header();
    if (batch.producer_id == id && batch.producer_epoch == entry.epoch && !batch.is_control() &&
        batch.last_offset() < entry.batches[0].first_offset())
      found.push_back({batch.last_sequence(), batch.last_offset_delta, batch.last_offset(), batch.max_timestamp_ms});
  }
  co_return found;
}

// Prepends `batch` to the entry's cached batches if its sequence numbers directly precede theirs. Returns true if the
// batch was added and the entry has room for more.
static bool prepend_batch(ProducerEntry& entry, const BatchMetadata& batch) {
  if (entry.batch_count == ProducerEntry::max_cached_batches) return false;
  if (increment_sequence(batch.last_sequence, 1) != entry.batches[0].first_sequence()) return false;
  std::shift_right(entry.batches.begin(), entry.batches.end(), 1);
  entry.batches[0] = batch;
  return ++entry.batch_count < ProducerEntry::max_cached_batches;
}

bool Log::may_duplicate_evicted_batch(const protocol::RecordBatchHeader& batch) const {
  const ProducerEntry* entry = batch.has_producer_id() ? state_.producers.find(batch.producer_id) : nullptr;
  return entry != nullptr && entry->has_batches() && entry->batch_count < ProducerEntry::max_cached_batches &&
         !entry->was_reloaded && entry->epoch == batch.producer_epoch &&
         batch.base_sequence != increment_sequence(entry->last_sequence(), 1) &&
         entry->find_duplicate(batch.producer_epoch, batch.base_sequence, batch.last_sequence()) == nullptr;
}

task<log_result<>> Log::reload_producer_batches(const LockGuard&, ProducerId id) {
  ProducerEntry entry = *state_.producers.find(id);
  const Offset first_cached_offset = entry.batches[0].first_offset();
  uint64_t read_bytes = 0;
  bool needs_more = true;
  for (const SegmentPtr& segment : segments_between(Offset(0), first_cached_offset) | std::views::reverse) {
    Offset from = std::min(first_cached_offset, segment_end_offset(*segment));
    const auto first_cached = co_await segment->find(from);
    uint32_t end = first_cached && *first_cached ? (*first_cached)->position : segment->size_bytes();
    // Scan backward in doubling steps.
    for (int64_t records = 64; needs_more && end > 0; records *= 2) {
      from = std::max(from - records, segment->base_offset());
      uint32_t begin = 0;
      if (from > segment->base_offset()) {
        MOLDAU_CO_TRY(begin, co_await segment->scan_start_position(from));
      }
      if (begin >= end) continue;
      MOLDAU_CO_TRY(const auto found, co_await batches_between(segment, begin, end, id, entry));
      for (const BatchMetadata& batch : found | std::views::reverse)
        needs_more = needs_more && prepend_batch(entry, batch);
      read_bytes += end - begin;
      needs_more = needs_more && read_bytes < max_reload_scan_bytes;
      end = begin;
    }
    if (!needs_more) break;
  }
  entry.was_reloaded = true;
  // The producer may have expired during the scan.
  if (state_.producers.find(id) != nullptr) state_.producers.load(id, entry);
  co_return log_result<>{};
}

// Ignores timestamps, because some clients encode a batch again to retry it. Compaction may have thinned `stored`.
static bool has_same_records(ByteView stored, ByteView sent, size_t memory_bytes) {
  const auto open = [memory_bytes](ByteView batch) {
    return protocol::RecordIterator(batch,
                                    protocol::max_decompressed_bytes(protocol::read_batch_header(batch), memory_bytes));
  };
  const auto is_same = [](std::optional<ByteView> a, std::optional<ByteView> b) {
    return a && b ? std::ranges::equal(*a, *b) : !a && !b;
  };
  protocol::RecordIterator originals = open(stored);
  protocol::RecordIterator retries = open(sent);
  for (auto original = originals.next(); original && *original != nullptr; original = originals.next()) {
    auto retry = retries.next();
    while (retry && *retry != nullptr && (*retry)->offset_delta < (*original)->offset_delta) retry = retries.next();
    if (!retry || *retry == nullptr || !is_same((*retry)->key, (*original)->key) ||
        !is_same((*retry)->value, (*original)->value) ||
        !is_same((*retry)->headers.encoded(), (*original)->headers.encoded()))
      return false;
  }
  return true;
}

// A mirror's source and this cluster may each have issued the same producer id. Told that its batch is a duplicate, the
// second producer would lose it.
task<log_result<>> Log::check_same_records(const LockGuard&, const PreparedAppend& prepared) {
  const Offset last_offset = prepared.duplicate_of->last_offset;
  if (last_offset < local_start_offset()) co_return log_result<>{};
  MOLDAU_CO_TRY(const ReadInfo found, co_await read(last_offset, 1, true, ReadIsolation::log_end));
  if (found.file == nullptr || found.first_batch_offset != prepared.duplicate_of->first_offset())
    co_return log_result<>{};
  Bytes stored(found.size_bytes);
  MOLDAU_CO_TRY(const size_t size_bytes, co_await found.file->read_at(found.position, stored));
  runtime::Environment& environment = *state_.options.environment;
  bool is_retry = size_bytes == stored.size();
  if (is_retry)
    co_await environment.run_off_shard(
        [&] { is_retry = has_same_records(stored, prepared.bytes, environment.memory_plan().max_batch_bytes); });
  if (is_retry) co_return log_result<>{};
  const protocol::RecordBatchHeader& batch = prepared.batches.front();
  co_return fail(Error(protocol::ErrorCode::out_of_order_sequence_number,
                       fmt::format("sequence {} of producer {} holds other records. If this producer has run since "
                                   "before the topic was mirrored, restart it",
                                   batch.base_sequence, batch.producer_id)));
}

}  // namespace moldau::storage
