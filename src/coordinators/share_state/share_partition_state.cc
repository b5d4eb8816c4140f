#include "coordinators/share_state/share_partition_state.h"

#include <algorithm>

#include "protocol/messages/share_snapshot_key.h"
#include "protocol/messages/share_snapshot_value.h"
#include "protocol/messages/share_update_key.h"
#include "protocol/messages/share_update_value.h"
#include "protocol/record_codec.h"

namespace moldau::share {

using protocol::ShareSnapshotKey;
using protocol::ShareSnapshotValue;
using protocol::ShareUpdateKey;
using protocol::ShareUpdateValue;

std::string SharePartitionKey::to_string() const { return fmt::format("{}:{}:{}", group, topic_id, partition); }

// `newer` must be sorted and non-overlapping.
static std::vector<StateBatch> overlay(std::vector<StateBatch> older, std::span<const StateBatch> newer) {
  std::vector<StateBatch> combined;
  const auto put = [&combined](const StateBatch& batch) { append_batch(combined, batch); };
  auto old = older.begin();
  for (const StateBatch& added : newer) {
    for (; old != older.end() && old->last_offset < added.first_offset; ++old) put(*old);
    if (old != older.end() && old->first_offset < added.first_offset) {
      StateBatch head = *old;
      head.last_offset = added.first_offset - 1;
      put(head);
    }
    put(added);
    while (old != older.end() && old->last_offset <= added.last_offset) ++old;
    if (old != older.end()) old->first_offset = std::max(old->first_offset, added.last_offset + 1);
  }
  for (; old != older.end(); ++old) put(*old);
  return combined;
}

std::vector<StateBatch> combine(std::vector<StateBatch> older, std::span<const StateBatch> newer,
                                int64_t start_offset) {
  while (!newer.empty()) {
    size_t ascending = 1;
    while (ascending < newer.size() && newer[ascending].first_offset > newer[ascending - 1].last_offset) ++ascending;
    older = overlay(std::move(older), newer.first(ascending));
    newer = newer.subspan(ascending);
  }
  std::erase_if(older, [&](const StateBatch& batch) { return batch.last_offset < start_offset; });
  if (!older.empty()) older.front().first_offset = std::max(older.front().first_offset, start_offset);
  return older;
}

void apply(SharePartitionState& state, const StateUpdate& update) {
  state.leader_epoch = std::max(state.leader_epoch, update.leader_epoch);
  if (update.start_offset >= state.start_offset) state.delivery_complete_count = update.delivery_complete_count;
  state.start_offset = std::max(state.start_offset, update.start_offset);
  state.batches = combine(std::move(state.batches), update.batches, state.start_offset);
  ++state.updates_since_snapshot;
}

// --- records ---

template <class Key>
static Bytes key_bytes(const SharePartitionKey& key) {
  return protocol::with_prefix(Key::record_type,
                               Key{.group_id = key.group, .topic_id = key.topic_id, .partition = key.partition}, 0);
}

// An unknown delivery state from a newer release is treated as available, so the records are redelivered.
template <class Value>
static std::vector<StateBatch> batches_of(const Value& value) {
  std::vector<StateBatch> batches = read_state_batches(value);
  for (StateBatch& batch : batches)
    if (batch.state < RecordState::available || batch.state > RecordState::archived)
      batch.state = RecordState::available;
  std::erase_if(batches, [](const StateBatch& batch) { return !is_valid(batch); });
  return batches;
}

StateRecord snapshot_record(const SharePartitionKey& key, const SharePartitionState& state) {
  ShareSnapshotValue value;
  value.snapshot_epoch = state.snapshot_epoch;
  value.state_epoch = state.state_epoch;
  value.leader_epoch = state.leader_epoch;
  value.start_offset = state.start_offset;
  value.delivery_complete_count = state.delivery_complete_count;
  value.create_timestamp = state.created_ms;
  value.write_timestamp = state.written_ms;
  write_state_batches(value, state.batches);
  return {key_bytes<ShareSnapshotKey>(key), protocol::with_prefix(0, value, 0)};
}

StateRecord update_record(const SharePartitionKey& key, int32_t snapshot_epoch, const StateUpdate& update) {
  ShareUpdateValue value;
  value.snapshot_epoch = snapshot_epoch;
  value.leader_epoch = update.leader_epoch;
  value.start_offset = update.start_offset;
  value.delivery_complete_count = update.delivery_complete_count;
  write_state_batches(value, update.batches);
  return {key_bytes<ShareUpdateKey>(key), protocol::with_prefix(0, value, 0)};
}

StateRecord tombstone(const SharePartitionKey& key) { return {key_bytes<ShareSnapshotKey>(key), std::nullopt}; }

result<std::optional<ParsedState>, std::string> parse_state_record(ByteView key, std::optional<ByteView> value) {
  protocol::Reader reader(key);
  const int16_t type = reader.int16();
  if (type != ShareSnapshotKey::record_type && type != ShareUpdateKey::record_type) return std::optional<ParsedState>();
  const auto parsed_key = protocol::decode<ShareSnapshotKey>(reader, 0);  // both keys have the same fields
  if (!parsed_key) return fail("invalid share state record key: " + parsed_key.error().to_string());
  ParsedState parsed{.key = {parsed_key->group_id, parsed_key->topic_id, parsed_key->partition}, .value = {}};
  if (!value) return std::optional(std::move(parsed));
  if (type == ShareUpdateKey::record_type) {
    MOLDAU_TRY(const ShareUpdateValue update, protocol::decode_value<ShareUpdateValue>(*value));
    parsed.value = StateUpdate{.leader_epoch = update.leader_epoch,
                               .start_offset = update.start_offset,
                               .delivery_complete_count = update.delivery_complete_count,
                               .batches = batches_of(update)};
    return std::optional(std::move(parsed));
  }
  MOLDAU_TRY(const ShareSnapshotValue snapshot, protocol::decode_value<ShareSnapshotValue>(*value));
  SharePartitionState state;
  state.state_epoch = snapshot.state_epoch;
  state.start_offset = snapshot.start_offset;
  state.batches = batches_of(snapshot);
  state.leader_epoch = snapshot.leader_epoch;
  state.delivery_complete_count = snapshot.delivery_complete_count;
  state.snapshot_epoch = snapshot.snapshot_epoch;
  state.created_ms = snapshot.create_timestamp;
  state.written_ms = snapshot.write_timestamp;
  parsed.value = std::move(state);
  return std::optional(std::move(parsed));
}

}  // namespace moldau::share
