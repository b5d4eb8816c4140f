#include "tiers/catalog/catalog.h"

#include <algorithm>

#include "protocol/legacy_batch.h"

namespace moldau::tiers {

static constexpr size_t max_metadata_batch_bytes = 16 << 20;

std::vector<std::string> Catalog::replay(ByteView batches) {
  std::vector<std::string> skipped;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    if (!protocol::is_crc_valid_any_magic((*batch)->bytes)) break;
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    if (header.magic == 2 && !header.is_control()) {
      protocol::RecordIterator records((*batch)->bytes, max_metadata_batch_bytes);
      for (auto record = records.next(); record && *record != nullptr; record = records.next()) {
        if ((*record)->offset < next_offset_) continue;
        auto decoded = decode_metadata_record((*record)->value.value_or(ByteView()));
        if (decoded)
          apply(std::move(*decoded), (*record)->offset);
        else
          skipped.push_back(fmt::format("offset {}: {}", (*record)->offset, decoded.error()));
      }
    }
    next_offset_ = std::max(next_offset_, header.next_offset());
    last_epoch_ = header.leader_epoch;
  }
  return skipped;
}

void Catalog::apply(MetadataRecord record, Offset offset) {
  if (auto* segment = std::get_if<RemoteSegment>(&record)) {
    RemoteLog& log = logs_[segment->partition];
    log.add(std::move(*segment), offset);
  } else if (const auto* change = std::get_if<StateChange>(&record)) {
    if (const auto log = logs_.find(change->partition); log != logs_.end())
      log->second.change_state(change->segment_id, change->state);
  }
  next_offset_ = offset + 1;
}

const RemoteLog& Catalog::log_of(const PartitionId& partition) const {
  static const RemoteLog empty;
  const auto found = logs_.find(partition);
  return found == logs_.end() ? empty : found->second;
}

void Catalog::mark_missing(const RemoteSegment& segment) {
  if (const auto log = logs_.find(segment.partition); log != logs_.end()) log->second.mark_missing(segment.id);
}

void Catalog::unmark_missing(const PartitionId& partition) {
  if (const auto log = logs_.find(partition); log != logs_.end()) log->second.unmark_missing();
}

void Catalog::forget(const PartitionId& partition) {
  if (log_of(partition).entries().empty()) logs_.erase(partition);
}

Catalog::TrimPlan Catalog::plan_trim(int64_t max_dead_records, size_t max_repeats) const {
  TrimPlan plan{.first_needed = next_offset_};
  int64_t live_records = 0;
  for (const auto& [partition, log] : logs_) {
    live_records += 2 * std::ssize(log.entries());
    if (!log.entries().empty()) plan.first_needed = std::min(plan.first_needed, log.by_record_offset().begin()->first);
  }
  // The second limit keeps the repeated records a constant share of all writes.
  if (next_offset_ - plan.first_needed - live_records <= std::max(max_dead_records, live_records)) return plan;
  std::multimap<Offset, const RemoteLog::Entry*> oldest;
  for (const auto& [partition, log] : logs_)
    for (const auto& [record_offset, id] : log.by_record_offset()) {
      oldest.emplace(record_offset, &log.entries().at(id));
      if (oldest.size() > max_repeats && oldest.extract(std::prev(oldest.end())).key() == record_offset) break;
    }
  for (const auto& [record_offset, entry] : oldest) plan.repeats.push_back(*entry);
  return plan;
}

}  // namespace moldau::tiers
