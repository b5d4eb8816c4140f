// Reloads a producer's earlier batch metadata from the log. Apache Kafka's snapshot format stores only the last batch,
// but a client can have five in flight when the node stops, and it retries all that were not acknowledged. Those
// already in the log must be detected as duplicates. Otherwise they fail with OUT_OF_ORDER_SEQUENCE_NUMBER, which is
// fatal to the producer.
//
// The log is therefore searched the first time a producer sends a sequence that neither matches nor follows its cached
// batches.
#include <algorithm>
#include <ranges>

#include "base/mutant.h"
#include "storage/batch_scanner.h"
#include "storage/log.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// Bounds the search, which blocks appends. In-flight batches are sent in quick succession, so they are close together.
static constexpr uint64_t max_recalled_bytes = 64 << 20;

// Returns the producer's batches in positions [begin, end) that precede those in `entry`, oldest first.
static task<log_result<std::vector<ProducedBatch>>> batches_between(SegmentPtr segment, uint32_t begin, uint32_t end,
                                                                    ProducerId id, ProducerEntry entry) {
  std::vector<ProducedBatch> found;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  BatchScanner headers(std::move(file), begin, end);
  for (ScanStep step = headers.next(); step == ScanStep::batch || step == ScanStep::need_bytes; step = headers.next()) {
    if (step == ScanStep::need_bytes) {
      MOLDAU_CO_CHECK(co_await headers.fill());
      continue;
    }
    const protocol::RecordBatchHeader& batch = headers.header();
    if (batch.producer_id == id && batch.producer_epoch == entry.epoch && !batch.is_control() &&
        batch.last_offset() < entry.batches[0].first_offset())
      found.push_back({batch.last_sequence(), batch.last_offset_delta, batch.last_offset(), batch.max_timestamp_ms});
  }
  co_return found;
}

// Returns false if the entry is full, or if `batch` does not directly precede its first batch.
static bool prepend_batch(ProducerEntry& entry, const ProducedBatch& batch) {
  if (entry.batch_count == ProducerEntry::batches_kept) return false;
  if (sequence_plus(batch.last_sequence, 1) != entry.batches[0].first_sequence()) return false;
  std::shift_right(entry.batches.begin(), entry.batches.end(), 1);
  entry.batches[0] = batch;
  return ++entry.batch_count < ProducerEntry::batches_kept;
}

bool Log::may_repeat_forgotten_batch(const protocol::RecordBatchHeader& batch) const {
  const ProducerEntry* entry = batch.has_producer_id() ? state_.producers.find(batch.producer_id) : nullptr;
  return entry != nullptr && entry->has_batches() && entry->batch_count < ProducerEntry::batches_kept &&
         !entry->is_recalled && entry->epoch == batch.producer_epoch &&
         batch.base_sequence != sequence_plus(entry->last_sequence(), 1) &&
         entry->find(batch.producer_epoch, batch.base_sequence, batch.last_sequence()) == nullptr &&
         !MOLDAU_MUTANT("earlier-batches-forgotten");
}

task<log_result<>> Log::recall_batches(const Held&, ProducerId id) {
  ProducerEntry entry = *state_.producers.find(id);
  const Offset known_from = entry.batches[0].first_offset();
  uint64_t read_bytes = 0;
  bool wants_more = true;
  for (const SegmentPtr& segment : segments_between(Offset(0), known_from) | std::views::reverse) {
    Offset from = std::min(known_from, limit_of(*segment));
    const auto first_known = co_await segment->find(from);
    uint32_t end = first_known && *first_known ? (*first_known)->position : segment->size_bytes();
    // Scan backward in doubling steps.
    for (int64_t records = 64; wants_more && end > 0; records *= 2) {
      from = std::max(from - records, segment->base_offset());
      uint32_t begin = 0;
      if (from > segment->base_offset()) {
        MOLDAU_CO_TRY(begin, co_await segment->position_near(from));
      }
      if (begin >= end) continue;
      MOLDAU_CO_TRY(const auto found, co_await batches_between(segment, begin, end, id, entry));
      for (const ProducedBatch& batch : found | std::views::reverse)
        wants_more = wants_more && prepend_batch(entry, batch);
      read_bytes += end - begin;
      wants_more = wants_more && read_bytes < max_recalled_bytes;
      end = begin;
    }
    if (!wants_more) break;
  }
  entry.is_recalled = true;
  if (state_.producers.find(id) != nullptr) state_.producers.load(id, entry);  // it may have expired by now
  co_return log_result<>{};
}

}  // namespace moldau::storage
