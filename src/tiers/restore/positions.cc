#include "tiers/restore/positions.h"

#include "groups/group_records.h"
#include "protocol/control_record.h"
#include "protocol/legacy_batch.h"
#include "protocol/topic_name.h"

namespace moldau::tiers {

static const RestoredOffsets* find_restored_partition(const RestoredTopicOffsets& topic, int32_t index) {
  return index >= 0 && index < std::ssize(topic.partitions) ? &topic.partitions[static_cast<size_t>(index)] : nullptr;
}

void Positions::replay(ByteView batch) {
  const protocol::RecordBatchHeader header = protocol::read_header_any_magic(batch);
  if (header.magic < 2) {
    if (const auto converted = protocol::convert_legacy_batch(batch, protocol::decompressed_max_bytes))
      replay(*converted);
    return;
  }
  protocol::RecordIterator records(batch);
  for (auto next = records.next(); next && *next != nullptr; next = records.next()) {
    const protocol::Record& record = **next;
    const ByteView key = record.key.value_or(ByteView());
    if (header.is_control())
      end_transaction(header.producer_id, protocol::control_record_type(key) == protocol::ControlRecordType::commit);
    else if (is_share_state_)
      replay_share_state(key, record.value);
    else
      replay_offset(key, record.value, record.offset, header.is_transactional() ? header.producer_id : no_producer_id);
  }
}

void Positions::replay_offset(ByteView key, std::optional<ByteView> value, Offset offset, ProducerId transaction) {
  auto parsed = groups::parse_record(key, value);
  auto* const record = parsed ? std::get_if<groups::OffsetRecord>(&*parsed) : nullptr;
  if (record == nullptr || record->key.partition == groups::partition_count_index) return;
  if (!record->offset) {
    committed_.erase(record->key);
    for (auto& [producer, offsets] : pending_) offsets.erase(record->key);
    return;
  }
  record->offset->sequence = static_cast<uint64_t>(offset.value());
  (transaction == no_producer_id ? committed_ : pending_[transaction])[record->key] = std::move(*record->offset);
}

void Positions::end_transaction(ProducerId producer, bool is_commit) {
  const auto pending = pending_.extract(producer);
  if (pending.empty() || !is_commit) return;
  for (const auto& [key, offset] : pending.mapped())
    if (groups::CommittedOffset& current = committed_[key]; current.sequence <= offset.sequence) current = offset;
}

void Positions::replay_share_state(ByteView key, std::optional<ByteView> value) {
  auto parsed = share::parse_state_record(key, value);
  if (!parsed || !*parsed) return;
  if (auto* snapshot = std::get_if<share::SharePartitionState>(&(*parsed)->value))
    shares_[(*parsed)->key] = std::move(*snapshot);
  else if (const auto* update = std::get_if<share::StateUpdate>(&(*parsed)->value))
    share::apply(shares_[(*parsed)->key], *update);
  else
    shares_.erase((*parsed)->key);
}

std::vector<groups::CoordinatorRecord> Positions::lower(const RestoredLogs& logs,
                                                        std::vector<LoweredOffset>& lowered) const {
  std::vector<groups::CoordinatorRecord> records;
  for (const auto& [key, committed] : committed_) {
    if (protocol::is_internal_topic(key.topic)) continue;
    const auto topic = logs.find(key.topic);
    const RestoredOffsets* log = topic == logs.end() ? nullptr : find_restored_partition(topic->second, key.partition);
    // A partition that is not restored starts over once it is created again.
    const int64_t limit = log == nullptr ? 0
                          : committed.topic_id.is_zero() || committed.topic_id == topic->second.id
                              ? log->end.value()
                              : log->log_start.value();
    if (committed.offset <= limit) continue;
    groups::CommittedOffset offset = committed;
    offset.offset = limit;
    offset.leader_epoch = -1;
    offset.topic_id = log == nullptr ? zero_uuid : topic->second.id;
    records.push_back(groups::offset_record(key, offset));
    lowered.push_back({key.group, key.topic, key.partition, committed.offset, limit});
  }
  std::map<Uuid, const RestoredLogs::value_type*> by_id;
  for (const auto& topic : logs) by_id[topic.second.id] = &topic;
  for (const auto& [key, stored] : shares_) {
    const auto topic = by_id.find(key.topic_id);
    if (topic == by_id.end()) continue;  // no topic will have this id again
    const RestoredOffsets* log = find_restored_partition(topic->second->second, key.partition);
    const int64_t limit = log == nullptr ? 0 : log->end.value();
    const int64_t position = stored.batches.empty() ? stored.start_offset : stored.batches.back().last_offset + 1;
    if (position <= limit && log != nullptr) continue;
    share::SharePartitionState state = stored;
    state.start_offset = std::min(state.start_offset, limit);
    std::erase_if(state.batches, [limit](const share::StateBatch& batch) { return batch.first_offset >= limit; });
    for (share::StateBatch& batch : state.batches) batch.last_offset = std::min(batch.last_offset, limit - 1);
    state.delivery_complete_count = -1;
    state.leader_epoch = -1;
    ++state.snapshot_epoch;
    share::StateRecord record = share::snapshot_record(key, state);
    records.push_back({std::move(record.key), std::move(record.value)});
    if (position > limit) lowered.push_back({key.group, topic->second->first, key.partition, position, limit});
  }
  return records;
}

}  // namespace moldau::tiers
