// The batches before the last one of a producer. A snapshot has the last one only (Apache Kafka's format has no room
// for more), but a client may have five in flight when the node stops, and sends all of them again whose responses it
// did not get. Those that are in the log must be known as duplicates: as new ones they are out of order, which ends the
// producer.
//
// So the log is searched for them when a producer first goes back behind the batches that are known.
#include <algorithm>
#include <ranges>

#include "base/mutant.h"
#include "storage/batch_scanner.h"
#include "storage/log.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// Appends wait meanwhile. A producer sends the batches that it has in flight within moments.
static constexpr uint64_t max_recalled_bytes = 64 << 20;

// The producer's batches between two positions of a segment, newest last, that lie before those that `entry` has.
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

// False: the entry is full, or its first batch does not follow this one.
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
    // Backwards, in growing steps.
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
  if (state_.producers.find(id) != nullptr) state_.producers.load(id, entry);  // unless it has expired meanwhile
  co_return log_result<>{};
}

}  // namespace moldau::storage
