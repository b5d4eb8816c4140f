// Expires unused offsets (KIP-211). Also deletes the offsets of deleted topics, and empty groups that have no offsets
// left.

#include "base/log.h"
#include "base/work_meter.h"
#include "groups/cleanup.h"
#include "groups/group_kinds.h"
#include "groups/offsets/added_partitions.h"
#include "groups/operations.h"

namespace moldau::groups {
namespace {

// The time from which the offset's retention period is measured; null if the offset is in use and cannot expire.
std::optional<int64_t> unused_since_ms(const Group& group, const std::string& topic, const CommittedOffset& offset) {
  if (std::holds_alternative<ShareGroup>(group.kind)) return std::nullopt;  // no committed offsets
  if (!std::holds_alternative<ClassicGroup>(group.kind))
    return is_subscribed(group, topic) ? std::nullopt : std::optional(offset.commit_timestamp_ms);
  const auto& classic = std::get<ClassicGroup>(group.kind);
  if (is_subscribed(classic, topic)) return std::nullopt;
  if (!classic.protocol_type) return offset.commit_timestamp_ms;
  if (classic.state == ClassicState::empty) return classic.state_timestamp_ms.value_or(offset.commit_timestamp_ms);
  const bool has_known_subscriptions = uses_consumer_protocol(classic) && classic.subscribed_topics;
  if (has_known_subscriptions && classic.state == ClassicState::stable) return offset.commit_timestamp_ms;
  return std::nullopt;
}

bool is_expired(const EventContext& context, const Group& group, const OffsetKey& key, const CommittedOffset& offset) {
  const auto since = unused_since_ms(group, key.topic, offset);
  if (!since || context.shard.offsets.has_pending(key.group, key.topic, key.partition)) return false;
  if (offset.expire_timestamp_ms != -1) return context.now_ms >= offset.expire_timestamp_ms;
  // The timestamp comes from a record and may have any value, so subtract as unsigned to avoid signed overflow.
  const auto unused_ms = static_cast<int64_t>(static_cast<uint64_t>(context.now_ms) - static_cast<uint64_t>(*since));
  return unused_ms >= context.shard.config.offsets_retention_ms;
}

bool is_group_expirable(const Group& group) { return type_of(group) != GroupType::share && is_empty(group); }

// Call before deleting the offsets of `deleted`. Nothing commits the count again, so it is renewed here while the group
// subscribes: the topic may be too quiet to have any offsets. Returns false if `tombstones` is full.
bool expire_partition_count(const EventContext& context, const Group& group, const std::string& topic,
                            const PartitionOffsets& partitions, const std::vector<int32_t>& deleted,
                            Tombstones& tombstones) {
  const CommittedOffset* count = find_partition_count(partitions);
  if (count == nullptr || context.shard.cleanup.deleted_topics.contains(topic)) return true;
  const OffsetKey key{group.id, topic, partition_count_index};
  if (has_added_partition(partitions, deleted) ||
      (leaves_only_partition_count(partitions, deleted) && is_expired(context, group, key, *count)))
    return tombstones.add(key);
  if (!is_subscribed(group, topic) ||
      count->commit_timestamp_ms > context.now_ms - context.shard.config.offsets_retention_ms / 7)
    return true;
  return tombstones.add(
      key,
      CommittedOffset{.offset = count->offset, .commit_timestamp_ms = context.now_ms, .topic_id = count->topic_id});
}

// Adds tombstones for the group's expired offsets, and for the group itself if it is empty and has no offsets left.
// Returns false if the limit on in-flight tombstones was reached.
bool expire_group(EventContext& context, const Group& group, Tombstones& tombstones) {
  bool all_expired = true;
  size_t expired = 0;
  const TopicOffsets* topics = context.shard.offsets.group_offsets(group.id);
  if (topics != nullptr) {
    for (const auto& [topic, partitions] : *topics) {
      std::vector<int32_t> deleted;
      for (const auto& [partition, entry] : partitions) {
        if (!entry.latest || partition == partition_count_index) continue;
        if (is_expired(context, group, {group.id, topic, partition}, *entry.latest))
          deleted.push_back(partition);
        else
          all_expired = false;
      }
      if (!expire_partition_count(context, group, topic, partitions, deleted, tombstones)) break;
      for (const int32_t partition : deleted)
        if (tombstones.add(OffsetKey{group.id, topic, partition})) ++expired;
    }
  }
  context.shard.expired_offsets += expired;
  if (expired > 0) log_info("group {}: writing {} tombstones for expired offsets", group.id, expired);
  if (tombstones.is_full()) return false;
  if (!all_expired || !is_group_expirable(group) || context.shard.offsets.has_pending(group.id)) return true;
  if (topics != nullptr)  // partition counts alone do not keep a group
    for (const auto& [topic, partitions] : *topics)
      if (find_partition_count(partitions) != nullptr &&
          !tombstones.add(OffsetKey{group.id, topic, partition_count_index}))
        return false;
  tombstones.add(group);
  return true;
}

void continue_soon(EventContext& context) {
  context.shard.deadlines.set_if_absent({DeadlineKind::cleanup, "", ""}, context.now_ms + 1);
}

// Adds tombstones for the offsets of deleted topics. Returns false if the limit on in-flight tombstones or the end of a
// slice was reached before all groups were scanned.
bool add_deleted_topic_tombstones(EventContext& context, Tombstones& tombstones) {
  ShardState& shard = context.shard;
  // Delete pending transactional offsets first. Otherwise a transaction could commit such an offset to a group that has
  // already been scanned, and the offset would never get a tombstone.
  if (shard.cleanup.deleted_topics_cursor.empty())
    for (const auto& [producer_id, offsets] : shard.offsets.pending())
      for (const auto& [key, offset] : offsets)
        if (belongs_to_deleted_topic(shard, key.topic, offset) && !tombstones.add(key)) return false;
  const auto& groups = shard.offsets.all();
  int64_t visited = 0;
  for (auto group = groups.lower_bound(shard.cleanup.deleted_topics_cursor); group != groups.end(); ++group) {
    shard.cleanup.deleted_topics_cursor = group->first;
    ++work_steps;
    if (++visited > groups_per_slice) {
      continue_soon(context);
      return false;
    }
    for (const auto& [topic, partitions] : group->second) {
      if (!shard.cleanup.deleted_topics.contains(topic)) continue;
      for (const auto& [partition, entry] : partitions)
        if (entry.latest && belongs_to_deleted_topic(shard, topic, *entry.latest) &&
            !tombstones.add(OffsetKey{group->first, topic, partition}))
          return false;
    }
  }
  return true;
}

}  // namespace

void schedule_expiry(EventContext& context) {
  context.shard.deadlines.set({DeadlineKind::expire_offsets, "", ""},
                              context.now_ms + context.shard.config.offsets_retention_check_interval_ms);
}

void expire_offsets(EventContext& context) {
  if (!context.shard.cleanup.expiry_cursor) context.shard.cleanup.expiry_cursor.emplace();
  continue_cleanup(context);
  schedule_expiry(context);
}

void continue_expiry(EventContext& context, Tombstones& tombstones) {
  std::optional<std::string>& cursor = context.shard.cleanup.expiry_cursor;
  if (!cursor || tombstones.is_full()) return;
  const auto& groups = context.shard.groups;
  auto next = groups.lower_bound(*cursor);
  const auto end = std::ranges::next(next, groups_per_slice, groups.end());
  for (; next != end && expire_group(context, *next->second, tombstones); ++next) ++work_steps;
  if (next == end && end != groups.end()) continue_soon(context);
  cursor = next == groups.end() ? std::nullopt : std::optional(next->first);
  tombstones.flush();
}

void delete_topics(EventContext& context, std::span<const DeletedTopic> topics) {
  Cleanup& cleanup = context.shard.cleanup;
  // A scan in progress goes on, because frequent deletions would keep it from ending if it started over.
  const bool is_scanning = !cleanup.deleted_topics.empty();
  for (const DeletedTopic& topic : topics) {
    cleanup.deleted_topics.emplace(topic.name, topic.topic_id);
    if (is_scanning) cleanup.next_deleted_topics.emplace(topic.name, topic.topic_id);
  }
  continue_cleanup(context);
}

void continue_deleting_topics(EventContext& context, Tombstones& tombstones) {
  if (context.shard.cleanup.deleted_topics.empty() || tombstones.is_full()) return;
  // Keep the list of deleted topics until no tombstones are in flight: if an append fails, its tombstones must be
  // written again.
  if (add_deleted_topic_tombstones(context, tombstones) && tombstones.is_idle()) {
    Cleanup& cleanup = context.shard.cleanup;
    cleanup.deleted_topics = std::exchange(cleanup.next_deleted_topics, {});
    cleanup.deleted_topics_cursor.clear();
    if (!cleanup.deleted_topics.empty()) continue_soon(context);
  }
  tombstones.flush();
}

}  // namespace moldau::groups
