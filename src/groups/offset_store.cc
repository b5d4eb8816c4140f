#include "groups/offset_store.h"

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
  auto before = std::exchange(entry.latest, std::move(value));
  // If an append changes a key twice, keep the value from before the append.
  if (append != 0 && (entry.before.empty() || entry.before.back().append != append)) {
    entry.before.push_back({append, std::move(before)});
  }
}

void OffsetStore::drop_if_empty(const OffsetKey& key) {
  const auto group = offsets_.find(key.group);
  if (group == offsets_.end()) return;
  const auto topic = group->second.find(key.topic);
  if (topic == group->second.end()) return;
  const auto partition = topic->second.find(key.partition);
  if (partition == topic->second.end() || partition->second.latest || !partition->second.before.empty()) return;
  topic->second.erase(partition);
  if (topic->second.empty()) group->second.erase(topic);
  if (group->second.empty()) offsets_.erase(group);
}

void OffsetStore::put(const OffsetKey& key, CommittedOffset offset, AppendId append) {
  set_latest(entry(key), std::move(offset), append);
}

PendingBefore OffsetStore::put_pending(const OffsetKey& key, CommittedOffset offset, int64_t producer_id) {
  PendingBefore before{key, producer_id, take_pending(key, producer_id)};
  pending_[producer_id][key] = std::move(offset);
  open_[key].insert(producer_id);
  return before;
}

std::optional<CommittedOffset> OffsetStore::take_pending(const OffsetKey& key, int64_t producer_id) {
  const auto of_producer = pending_.find(producer_id);
  if (of_producer == pending_.end()) return std::nullopt;
  auto taken = of_producer->second.extract(key);
  if (taken.empty()) return std::nullopt;
  if (of_producer->second.empty()) pending_.erase(of_producer);
  const auto open = open_.find(key);
  open->second.erase(producer_id);
  if (open->second.empty()) open_.erase(open);
  return std::move(taken.mapped());
}

std::vector<PendingBefore> OffsetStore::remove(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) != nullptr) {
    set_latest(entry(key), std::nullopt, append);
    drop_if_empty(key);
  }
  std::vector<PendingBefore> dropped;
  for (auto open = open_.find(key); open != open_.end(); open = open_.find(key)) {
    const int64_t producer_id = *open->second.begin();
    dropped.push_back({key, producer_id, take_pending(key, producer_id)});
  }
  return dropped;
}

std::vector<PendingBefore> OffsetStore::end_transaction(int64_t producer_id) {
  std::vector<PendingBefore> ended;
  for (auto open = pending_.find(producer_id); open != pending_.end(); open = pending_.find(producer_id)) {
    const OffsetKey key = open->second.begin()->first;
    ended.push_back({key, producer_id, take_pending(key, producer_id)});
  }
  return ended;
}

void OffsetStore::restore(PendingBefore before) {
  if (before.offset)
    put_pending(before.key, std::move(*before.offset), before.producer_id);
  else
    take_pending(before.key, before.producer_id);
}

void OffsetStore::settle(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) == nullptr) return;
  std::erase_if(entry(key).before, [&](const OffsetEntry::Before& one) { return one.append == append; });
  drop_if_empty(key);
}

void OffsetStore::revert(const OffsetKey& key, AppendId append) {
  if (find(key.group, key.topic, key.partition) == nullptr) return;
  OffsetEntry& at = entry(key);
  if (at.before.empty() || at.before.back().append != append) return;  // duplicate key, already reverted
  count_ += (at.before.back().value ? uint64_t{1} : 0) - (at.latest ? 1 : 0);
  at.latest = std::move(at.before.back().value);
  at.before.pop_back();
  drop_if_empty(key);
}

const TopicOffsets* OffsetStore::of_group(std::string_view group) const {
  const auto at = offsets_.find(group);
  return at == offsets_.end() ? nullptr : &at->second;
}

const OffsetEntry* OffsetStore::find(std::string_view group, std::string_view topic, int32_t partition) const {
  const TopicOffsets* topics = of_group(group);
  if (topics == nullptr) return nullptr;
  const auto at = topics->find(topic);
  if (at == topics->end()) return nullptr;
  const auto found = at->second.find(partition);
  return found == at->second.end() ? nullptr : &found->second;
}

bool OffsetStore::has_pending(std::string_view group, std::string_view topic, int32_t partition) const {
  if (open_.empty()) return false;
  return open_.contains(OffsetKey{std::string(group), std::string(topic), partition});
}

bool OffsetStore::has_pending(std::string_view group) const {
  const auto at = open_.lower_bound(first_key_of(group));
  return at != open_.end() && at->first.group == group;
}

std::vector<OffsetKey> OffsetStore::pending_of_group(std::string_view group) const {
  std::vector<OffsetKey> keys;
  for (auto at = open_.lower_bound(first_key_of(group)); at != open_.end() && at->first.group == group; ++at) {
    keys.push_back(at->first);
  }
  return keys;
}

bool OffsetStore::has_latest(std::string_view group) const {
  const TopicOffsets* topics = of_group(group);
  if (topics == nullptr) return false;
  return std::ranges::any_of(*topics, [](const auto& topic) {
    return std::ranges::any_of(topic.second, [](const auto& one) { return one.second.latest.has_value(); });
  });
}

}  // namespace moldau::groups
