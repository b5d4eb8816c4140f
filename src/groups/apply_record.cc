// Applies records: the only code that changes committed offsets and the set of groups.

#include <algorithm>
#include <iterator>

#include "base/log.h"
#include "groups/group_records.h"
#include "groups/shard_state.h"

namespace moldau::groups {
namespace {

// Whether the append has already saved the group's previous state, which is restored if the append fails.
bool is_saved_for_rollback(const InFlightAppend& append, const std::string& id) {
  return std::ranges::any_of(append.previous_groups, [&](const auto& entry) { return entry->id == id; });
}

void save_for_rollback(InFlightAppend* append, std::unique_ptr<Group> group) {
  if (append != nullptr && !is_saved_for_rollback(*append, group->id))
    append->previous_groups.push_back(std::move(group));
}

void save_pending_offset_undos(InFlightAppend* append, std::vector<PendingOffsetUndo> pending) {
  if (append != nullptr) std::ranges::move(pending, std::back_inserter(append->pending_offset_undos));
}

Group& put_group(ShardState& shard, const std::string& id, InFlightAppend* append) {
  auto& slot = shard.groups[id];
  if (slot) save_for_rollback(append, std::move(slot));
  slot = std::make_unique<Group>();
  slot->id = id;
  if (append != nullptr) {
    slot->creating_append_id = append->id;
    append->created_groups.push_back(id);
  }
  return *slot;
}

void remove_group(ShardState& shard, const std::string& id, InFlightAppend* append) {
  const auto it = shard.groups.find(id);
  if (it == shard.groups.end()) return;
  shard.deadlines.cancel_group(id);
  save_for_rollback(append, std::move(it->second));
  shard.groups.erase(it);
}

void apply_offset(ShardState& shard, OffsetRecord record, int64_t producer_id, InFlightAppend* append) {
  const AppendId id = append == nullptr ? 0 : append->id;
  if (append != nullptr) append->offsets.push_back(record.key);
  if (!record.offset) return save_pending_offset_undos(append, shard.offsets.remove(record.key, id));
  // Committing an offset for an unknown group creates a "simple" group, which has no members. Consumers that assign
  // partitions manually store their offsets this way.
  if (find_group(shard, record.key.group) == nullptr) {
    put_group(shard, record.key.group, append).kind.emplace<ClassicGroup>();
  }
  record.offset->sequence = shard.applied_records;
  if (producer_id >= 0) {
    save_pending_offset_undos(append, {shard.offsets.put_pending(record.key, std::move(*record.offset), producer_id)});
  } else {
    shard.offsets.put(record.key, std::move(*record.offset), id);
  }
}

ClassicGroup restore_classic_group(protocol::GroupMetadataValue value) {
  ClassicGroup group;
  group.generation = value.generation;
  if (!value.protocol_type.empty()) group.protocol_type = value.protocol_type;
  group.protocol_name = value.protocol;
  if (value.current_state_timestamp != -1) group.state_timestamp_ms = value.current_state_timestamp;
  group.state = group.previous_state = value.members.empty() ? ClassicState::empty : ClassicState::stable;
  for (auto& stored : value.members) {
    const bool is_duplicate = group.members.contains(stored.member_id) ||
                              (stored.group_instance_id && group.static_members.contains(*stored.group_instance_id));
    if (is_duplicate)
      continue;  // the coordinator never writes duplicates, but a corrupt record must not abort the process
    ClassicMember member;
    member.id = std::move(stored.member_id);
    member.instance_id = std::move(stored.group_instance_id);
    member.client_id = std::move(stored.client_id);
    member.client_host = std::move(stored.client_host);
    member.session_timeout_ms = stored.session_timeout;
    member.rebalance_timeout_ms = stored.rebalance_timeout == -1 ? stored.session_timeout : stored.rebalance_timeout;
    member.protocols.push_back({value.protocol.value_or(""), std::move(stored.subscription)});
    member.assignment = std::move(stored.assignment);
    add_member(group, std::move(member), value.protocol_type);
  }
  if (!group.members.empty() && !group.protocol_name) group.protocol_name = "";
  if (value.leader && group.members.contains(*value.leader)) group.leader = value.leader;
  refresh_subscribed_topics(group);
  return group;
}

void apply_classic(ShardState& shard, ClassicGroupRecord record, InFlightAppend* append) {
  if (!record.value) {
    if (find_classic(shard, record.group) != nullptr) remove_group(shard, record.group, append);
    return;
  }
  put_group(shard, record.group, append).kind = restore_classic_group(std::move(*record.value));
}

void apply_consumer(ShardState& shard, const ParsedConsumerGroupRecord& record, InFlightAppend* append) {
  Group* group = find_group(shard, record.group);
  ConsumerGroup* consumer = as_consumer(group);
  if (consumer == nullptr) {
    if (!record.record.value) return;
    consumer = &put_group(shard, record.group, append).kind.emplace<ConsumerGroup>();
  } else if (append != nullptr) {
    save_for_rollback(append, std::make_unique<Group>(*group));
  }
  apply(*consumer, record.record);
  if (!record.record.value && record.record.type == consumer_group_metadata_record_type)
    remove_group(shard, record.group, append);
}

// Applies a share group or streams group record. A tombstone of type `metadata_record_type` deletes the group.
template <class Kind, class Record>
void apply_group_record(ShardState& shard, const Record& record, int16_t metadata_record_type, InFlightAppend* append) {
  Group* group = find_group(shard, record.group);
  Kind* typed_group = group == nullptr ? nullptr : std::get_if<Kind>(&group->kind);
  if (typed_group == nullptr) {
    if (!record.record.value) return;
    typed_group = &put_group(shard, record.group, append).kind.template emplace<Kind>();
  } else if (append != nullptr) {
    save_for_rollback(append, std::make_unique<Group>(*group));
  }
  apply(*typed_group, record.record);
  if (!record.record.value && record.record.type == metadata_record_type) remove_group(shard, record.group, append);
}

}  // namespace

void apply_marker(ShardState& shard, int64_t producer_id, bool committed, InFlightAppend* append) {
  std::vector<PendingOffsetUndo> txn_offsets = shard.offsets.end_transaction(producer_id);
  if (committed) {
    for (const PendingOffsetUndo& entry : txn_offsets) {
      // The later record in the log wins, as it does in compaction: if another offset for this partition was written
      // after the transaction's offset, keep the newer offset.
      const OffsetEntry* existing = shard.offsets.find(entry.key.group, entry.key.topic, entry.key.partition);
      if (existing != nullptr && existing->latest && existing->latest->sequence > entry.offset->sequence) continue;
      shard.offsets.put(entry.key, *entry.offset, append == nullptr ? 0 : append->id);
      if (append != nullptr) append->offsets.push_back(entry.key);
    }
  }
  save_pending_offset_undos(append, std::move(txn_offsets));
}

bool apply_record(ShardState& shard, ByteView key, std::optional<ByteView> value, int64_t producer_id,
                  InFlightAppend* append) {
  ++shard.applied_records;
  auto parsed = parse_record(key, value);
  if (!parsed) {
    log_error("group coordinator: skipped an unreadable __consumer_offsets record: {}", parsed.error());
    return false;
  }
  // A new leader serves the groups in its log immediately, even if their records are above the high watermark. Only
  // offsets are tracked as uncommitted while loading.
  InFlightAppend* const group_append = shard.phase == Phase::loading ? nullptr : append;
  if (auto* offset = std::get_if<OffsetRecord>(&*parsed)) {
    apply_offset(shard, std::move(*offset), producer_id, append);
  } else if (auto* classic = std::get_if<ClassicGroupRecord>(&*parsed)) {
    apply_classic(shard, std::move(*classic), group_append);
  } else if (const auto* consumer = std::get_if<ParsedConsumerGroupRecord>(&*parsed)) {
    apply_consumer(shard, *consumer, group_append);
  } else if (const auto* share = std::get_if<ParsedShareGroupRecord>(&*parsed)) {
    apply_group_record<ShareGroup>(shard, *share, share_group_metadata_record_type, group_append);
  } else if (const auto* streams = std::get_if<ParsedStreamsGroupRecord>(&*parsed)) {
    apply_group_record<StreamsGroup>(shard, *streams, streams_group_metadata_record_type, group_append);
  } else {
    ++shard.unknown_records;
  }
  return true;
}

}  // namespace moldau::groups
