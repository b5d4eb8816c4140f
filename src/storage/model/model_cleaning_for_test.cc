// Reference implementation of the compaction rules in docs/internals/compaction.md.
#include <algorithm>

#include "storage/model/model_log_for_test.h"

namespace moldau::storage::test {

namespace {

std::map<std::string, Offset> latest_offsets_by_key(const ModelLog& log, const ModelCleaningRound& round) {
  std::map<std::string, Offset> latest_offsets;
  for (const ModelBatch& batch : log.batches) {
    if (batch.is_control || log.is_aborted(batch)) continue;
    for (const ModelRecord& record : batch.records)
      if (record.key && record.offset >= round.first_dirty && record.offset < round.map_end)
        latest_offsets[*record.key] = record.offset;
  }
  return latest_offsets;
}

}  // namespace

CleanedBatches clean_model_log(const ModelLog& log, const ModelCleaningRound& round) {
  CleanedBatches cleaned;
  const std::map<std::string, Offset> latest_offsets = latest_offsets_by_key(log, round);
  const std::map<ProducerId, ModelProducer> producers = log.producers();
  const auto is_last_producer_batch = [&](const ModelBatch& batch) {
    if (!round.known_producers.contains(batch.producer_id)) return false;
    const ModelProducer& producer = producers.at(batch.producer_id);
    if (producer.last_data_offset != no_offset) return batch.last_offset == producer.last_data_offset;
    return batch.is_control && batch.producer_epoch == producer.epoch;
  };
  std::set<ProducerId> ongoing;  // producers whose current transaction has a batch in this round
  for (const ModelBatch& batch : log.batches) {
    if (batch.base_offset >= round.rewrite_end) break;
    const bool is_past_horizon = batch.delete_horizon_ms && *batch.delete_horizon_ms <= round.now_ms;
    ModelBatch cleaned_batch = batch;
    bool sets_horizon = false;
    if (batch.is_control) {
      const bool is_removable = ongoing.erase(batch.producer_id) == 0 || batch.records.empty();
      if (is_removable && is_past_horizon) cleaned_batch.records.clear();
      sets_horizon = is_removable;
    } else {
      if (batch.is_transactional) ongoing.insert(batch.producer_id);
      const bool is_aborted = log.is_aborted(batch);
      std::erase_if(cleaned_batch.records, [&](const ModelRecord& record) {
        if (is_aborted) return true;
        if (record.offset >= round.map_end) return false;
        if (!record.key) return true;
        const auto latest = latest_offsets.find(*record.key);
        if (latest != latest_offsets.end() && record.offset < latest->second) return true;
        return !record.value && is_past_horizon;
      });
      sets_horizon =
          std::ranges::any_of(cleaned_batch.records, [](const ModelRecord& record) { return !record.value; });
    }
    if (cleaned_batch.records.empty()) {
      cleaned_batch.delete_horizon_ms.reset();
      const bool is_retained = is_last_producer_batch(batch) || batch.next_offset() == round.upper_bound;
      cleaned[batch.base_offset] = is_retained ? std::optional(cleaned_batch) : std::nullopt;
      continue;
    }
    if (sets_horizon && !cleaned_batch.delete_horizon_ms)
      cleaned_batch.delete_horizon_ms = round.now_ms + round.delete_retention_ms;
    if (cleaned_batch != batch) {
      cleaned_batch.max_timestamp_ms = -1;
      for (const ModelRecord& record : cleaned_batch.records)
        cleaned_batch.max_timestamp_ms = std::max(cleaned_batch.max_timestamp_ms, record.timestamp_ms);
    }
    cleaned[batch.base_offset] = std::move(cleaned_batch);
  }
  return cleaned;
}

}  // namespace moldau::storage::test
