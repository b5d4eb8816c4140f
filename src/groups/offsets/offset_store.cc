#include "groups/offsets/offset_store.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace moldau::groups {
namespace {

OffsetKey first_key_of(std::string_view group) { return {std::string(group), "", std::numeric_limits<int32_t>::min()}; }

}  // namespace

OffsetEntry& OffsetStore::entry(const OffsetKey& key) { return offsets_[key.group][key.topic][key.partition]; }

void OffsetStore::set_latest(OffsetEntry& entry, std::optional<CommittedOffset> value, AppendId append) {
  count_ += (value ? uint64_t{1} : 0) - (entry.latest ? 1 : 0);
  auto previous = std::exchange(entry.latest, std::move(value));
  // If an append changes a key twice, keep the value from before the append.
  if (append != 0 && (entry.undo_log.empty() || entry.undo_log.back().append != append)) {
    entry.undo_log.push_back({append, std::move(previous)});
  }
}

void OffsetStore::drop_if_empty(const OffsetKey& key) {
  const auto group = offsets_.find(key.group);
  if (group == offsets_.end()) return;
  const auto topic = group->second.find(key.topic);
  if (topic == group->second.end()) return;
  const auto partition = topic->second.find(key.partition);
  if (partition == topic->second.end() || partition->second.latest || !partition->second.undo_log.empty()) return;
  topic->second.erase(partition);
  if (topic->second.empty()) group->second.erase(topic);
  if (group->second.empty()) offsets_.erase(group);
}

void OffsetStore::put(const OffsetKey& key, CommittedOffset offset, AppendId append) {
  set_latest(entry(key), std::move(offset), append);
}

PendingOffsetUndo OffsetStore::put_pending(const OffsetKey& key, CommittedOffset offset, int64_t producer_id) {
  PendingOffsetUndo undo{key, producer_id, take_pending(key, producer_id)};
  pending_[producer_id][key] = std::move(offset);
  pending_producers_[key].insert(producer_id);
  return undo;
}

std::optional<CommittedOffset> OffsetStore::take_pending(const OffsetKey& key, int64_t producer_id) {
  const auto producer_offsets = pending_.find(producer_id);
  if (producer_offsets == pending_.end()) return std::nullopt;
  auto node = producer_offsets->second.extract(key);
  if (node.empty()) return std::nullopt;
  if (producer_offsets->second.empty()) pending_.erase(producer_offsets);
  const auto it = pending_producers_.find(key);
  it->second.erase(producer_id);
  if (it->second.empty()) pending_producers_.erase(it);
  return std::move(node.mapped());
}

std::vector<PendingOffsetUndo> OffsetStore::remove(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) != nullptr) {
    set_latest(entry(key), std::nullopt, append);
    drop_if_empty(key);
  }
  std::vector<PendingOffsetUndo> dropped;
  for (auto it = pending_producers_.find(key); it != pending_producers_.end(); it = pending_producers_.find(key)) {
    const int64_t producer_id = *it->second.begin();
    dropped.push_back({key, producer_id, take_pending(key, producer_id)});
  }
  return dropped;
}

std::vector<PendingOffsetUndo> OffsetStore::end_transaction(int64_t producer_id) {
  std::vector<PendingOffsetUndo> removed;
  for (auto it = pending_.find(producer_id); it != pending_.end(); it = pending_.find(producer_id)) {
    const OffsetKey key = it->second.begin()->first;
    removed.push_back({key, producer_id, take_pending(key, producer_id)});
  }
  return removed;
}

void OffsetStore::restore(PendingOffsetUndo undo) {
  if (undo.offset)
    put_pending(undo.key, std::move(*undo.offset), undo.producer_id);
  else
    take_pending(undo.key, undo.producer_id);
}

void OffsetStore::confirm(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) == nullptr) return;
  std::erase_if(entry(key).undo_log, [&](const OffsetEntry::Undo& undo) { return undo.append == append; });
  drop_if_empty(key);
}

void OffsetStore::revert(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) == nullptr) return;
  OffsetEntry& offset_entry = entry(key);
  if (offset_entry.undo_log.empty() || offset_entry.undo_log.back().append != append)
    return;  // the append changed this key twice, and the key has already been reverted
  count_ += (offset_entry.undo_log.back().value ? uint64_t{1} : 0) - (offset_entry.latest ? 1 : 0);
  offset_entry.latest = std::move(offset_entry.undo_log.back().value);
  offset_entry.undo_log.pop_back();
  drop_if_empty(key);
}

const TopicOffsets* OffsetStore::group_offsets(std::string_view group) const {
  const auto it = offsets_.find(group);
  return it == offsets_.end() ? nullptr : &it->second;
}

const OffsetEntry* OffsetStore::find(std::string_view group, std::string_view topic, int32_t partition) const {
  const TopicOffsets* topics = group_offsets(group);
  if (topics == nullptr) return nullptr;
  const auto it = topics->find(topic);
  if (it == topics->end()) return nullptr;
  const auto found = it->second.find(partition);
  return found == it->second.end() ? nullptr : &found->second;
}

bool OffsetStore::has_pending(std::string_view group, std::string_view topic, int32_t partition) const {
  if (pending_producers_.empty()) return false;
  return pending_producers_.contains(OffsetKey{std::string(group), std::string(topic), partition});
}

bool OffsetStore::has_pending(std::string_view group) const {
  const auto it = pending_producers_.lower_bound(first_key_of(group));
  return it != pending_producers_.end() && it->first.group == group;
}

std::vector<OffsetKey> OffsetStore::pending_keys(std::string_view group) const {
  std::vector<OffsetKey> keys;
  for (auto it = pending_producers_.lower_bound(first_key_of(group));
       it != pending_producers_.end() && it->first.group == group; ++it) {
    keys.push_back(it->first);
  }
  return keys;
}

}  // namespace moldau::groups
