#include "storage/model/model_log_for_test.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace moldau::storage::test {

namespace {

std::optional<std::string> text_of(const std::optional<ByteView>& bytes) {
  return bytes ? std::optional(std::string(as_text(*bytes))) : std::nullopt;
}

ModelBatch decode_batch(ByteView bytes) {
  EXPECT_TRUE(protocol::is_batch_crc_valid(bytes));
  protocol::RecordIterator records(bytes);
  const protocol::RecordBatchHeader& header = records.header();
  ModelBatch batch{header.base_offset,      header.last_offset(),       header.leader_epoch,
                   header.producer_id,      header.producer_epoch,      header.base_sequence,
                   header.last_sequence(),  header.is_transactional(),  header.is_control(),
                   header.max_timestamp_ms, header.delete_horizon_ms(), {}};
  while (true) {
    const auto record = records.next();
    EXPECT_TRUE(record) << record.error().message;
    if (!record || *record == nullptr) return batch;
    batch.records.push_back(
        {(*record)->offset, (*record)->timestamp_ms, text_of((*record)->key), text_of((*record)->value)});
  }
}

}  // namespace

std::vector<ModelBatch> decode_batches(ByteView bytes) {
  std::vector<ModelBatch> batches;
  protocol::BatchCursor cursor(bytes);
  while (true) {
    const auto next = cursor.next();
    EXPECT_TRUE(next) << next.error().message;
    if (!next || !*next) return batches;
    batches.push_back(decode_batch((*next)->bytes));
    if (batches.size() > 1) EXPECT_GT(batches.back().base_offset, batches[batches.size() - 2].last_offset);
  }
}

std::string describe(const ModelBatch& batch) {
  std::string text = fmt::format(
      "batch {} to {}, epoch {}, producer {} epoch {} sequence {}{}{}, max timestamp {}, delete horizon {}:",
      batch.base_offset, batch.last_offset, batch.leader_epoch, batch.producer_id, batch.producer_epoch,
      batch.base_sequence, batch.is_transactional ? " transactional" : "",
      !batch.is_control   ? ""
      : batch.is_commit() ? " commit"
                          : " control",
      batch.max_timestamp_ms, batch.delete_horizon_ms.value_or(-1));
  for (const ModelRecord& record : batch.records)
    text += fmt::format(" [{} at {} {}={}]", record.offset, record.timestamp_ms,
                        batch.is_control ? "" : record.key.value_or("none"),
                        batch.is_control ? "" : record.value.value_or("none").substr(0, 12));
  return text;
}

void PrintTo(const ModelBatch& batch, std::ostream* to) { *to << describe(batch); }

void ModelLog::append(ModelBatch batch) {
  end_offset = batch.next_offset();
  history.push_back(batch);
  batches.push_back(std::move(batch));
}

void ModelLog::truncate_to(Offset offset) {
  const auto is_truncated = [offset](const ModelBatch& batch) { return batch.last_offset >= offset; };
  std::erase_if(batches, is_truncated);
  for (const ModelBatch& batch : history)
    if (is_truncated(batch)) excluded_batches.erase(batch.base_offset);
  std::erase_if(history, is_truncated);
  for (auto& [id, below] : transactions_ended_below) below = std::min(below, offset);
  end_offset = std::min(end_offset, offset);
  start_offset = std::min(start_offset, offset);
  high_watermark = std::min(high_watermark, offset);
}

void ModelLog::remove_below(Offset base) {
  std::erase_if(batches, [base](const ModelBatch& batch) { return batch.last_offset < base; });
  start_offset = std::max(start_offset, base);
  high_watermark = std::max(high_watermark, start_offset);
}

void ModelLog::adopt_recovered(std::vector<ModelBatch> recovered) {
  for (const ModelBatch& batch : recovered) {
    const auto at = std::ranges::lower_bound(history, batch.base_offset, {}, &ModelBatch::base_offset);
    if (at == history.end() || at->base_offset != batch.base_offset) history.insert(at, batch);
  }
  batches = std::move(recovered);
}

bool ModelLog::is_removed(const ModelBatch& batch) const {
  return !std::ranges::binary_search(batches, batch.base_offset, {}, &ModelBatch::base_offset);
}

void ModelLog::exclude_removed_batches(ProducerId id, Offset from) {
  for (const ModelBatch& batch : history)
    if (batch.producer_id == id && batch.base_offset >= from && is_removed(batch))
      excluded_batches.insert(batch.base_offset);
}

void ModelLog::exclude_removed_markers(ProducerId id) {
  for (const ModelBatch& batch : history)
    if (batch.producer_id == id && batch.is_control && is_removed(batch)) excluded_batches.insert(batch.base_offset);
}

void ModelLog::include_batches_from(ProducerId id, Offset from) {
  for (const ModelBatch& batch : history) {
    if (batch.producer_id != id) continue;
    if (batch.base_offset < from)
      excluded_batches.insert(batch.base_offset);
    else
      excluded_batches.erase(batch.base_offset);
  }
}

bool ModelLog::opens_transaction(const ModelBatch& batch) const {
  const auto ended = transactions_ended_below.find(batch.producer_id);
  return batch.is_transactional && (ended == transactions_ended_below.end() || batch.base_offset >= ended->second);
}

std::map<ProducerId, ModelProducer> ModelLog::producers() const {
  std::map<ProducerId, ModelProducer> states;
  for (const ModelBatch& batch : history) {
    if (batch.producer_id == no_producer_id || excluded_batches.contains(batch.base_offset)) continue;
    ModelProducer& producer = states[batch.producer_id];
    if (batch.producer_epoch != producer.epoch)
      producer = {.epoch = batch.producer_epoch, .transaction_first_offset = producer.transaction_first_offset};
    producer.last_offset = batch.last_offset;
    if (batch.is_control) {
      producer.transaction_first_offset = no_offset;
      continue;
    }
    producer.last_sequence = batch.last_sequence;
    producer.last_data_offset = batch.last_offset;
    if (opens_transaction(batch) && producer.transaction_first_offset == no_offset)
      producer.transaction_first_offset = batch.base_offset;
    producer.recent_batches.push_back(&batch);
    if (producer.recent_batches.size() > 5) producer.recent_batches.erase(producer.recent_batches.begin());
  }
  return states;
}

const ModelBatch* ModelLog::marker_of(const ModelBatch& batch) const {
  const auto after = std::ranges::upper_bound(history, batch.base_offset, {}, &ModelBatch::base_offset);
  const auto found = std::find_if(after, history.end(), [&batch](const ModelBatch& later) {
    return later.is_control && later.producer_id == batch.producer_id;
  });
  return found == history.end() ? nullptr : &*found;
}

bool ModelLog::is_aborted(const ModelBatch& batch) const {
  if (!batch.is_transactional || batch.is_control) return false;
  const ModelBatch* marker = marker_of(batch);
  return marker != nullptr && !marker->is_commit();
}

// A transaction holds back the last stable offset until its marker is below the high watermark.
Offset ModelLog::last_stable_offset() const {
  std::map<ProducerId, Offset> open;
  Offset stable = high_watermark;
  for (const ModelBatch& batch : history) {
    if (!batch.is_transactional || excluded_batches.contains(batch.base_offset)) continue;
    if (!batch.is_control) {
      if (opens_transaction(batch)) open.emplace(batch.producer_id, batch.base_offset);
    } else if (const auto ended = open.extract(batch.producer_id); ended && batch.base_offset >= high_watermark) {
      stable = std::min(stable, ended.mapped());
    }
  }
  for (const auto& [id, first] : open) stable = std::min(stable, first);
  return std::min(std::max(stable, start_offset), high_watermark);
}

Offset ModelLog::read_upper_bound(ReadIsolation isolation) const {
  switch (isolation) {
    case ReadIsolation::log_end:
      return end_offset;
    case ReadIsolation::high_watermark:
      return high_watermark;
    case ReadIsolation::committed:
      break;
  }
  return last_stable_offset();
}

std::vector<ModelBatch> ModelLog::readable_batches(Offset from, ReadIsolation isolation) const {
  std::vector<ModelBatch> visible;
  const Offset to = read_upper_bound(isolation);
  if (from >= to) return visible;
  for (const ModelBatch& batch : batches) {
    if (batch.last_offset < from || batch.base_offset >= to) continue;
    if (isolation == ReadIsolation::committed && (batch.is_control || is_aborted(batch))) continue;
    visible.push_back(batch);
  }
  return visible;
}

std::optional<OffsetLookupResult> ModelLog::offset_for_timestamp(int64_t timestamp_ms) const {
  for (const ModelBatch& batch : batches)
    for (const ModelRecord& record : batch.records)
      if (record.offset >= start_offset && record.timestamp_ms >= timestamp_ms)
        return OffsetLookupResult{record.timestamp_ms, record.offset, batch.leader_epoch};
  return std::nullopt;
}

ModelLog::State ModelLog::committed_state() const {
  State state;
  for (const ModelBatch& batch : readable_batches(start_offset, ReadIsolation::committed))
    for (const ModelRecord& record : batch.records) {
      if (!record.key || record.offset < start_offset) continue;
      if (record.value)
        state[*record.key] = *record.value;
      else
        state.erase(*record.key);
    }
  return state;
}

}  // namespace moldau::storage::test
