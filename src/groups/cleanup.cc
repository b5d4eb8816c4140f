#include "groups/cleanup.h"

#include <algorithm>

#include "groups/error_responses.h"
#include "groups/group_kinds.h"
#include "groups/group_records.h"
#include "groups/growth.h"

namespace moldau::groups {

static size_t tombstone_bytes(const CoordinatorRecord& record) { return sizeof record + record.key.size(); }

Tombstones::Tombstones(EventContext& context) : context_(context) {
  for (const InFlightAppend& entry : context.shard.in_flight) in_flight_bytes_ += entry.cleanup_bytes;
}

bool Tombstones::add(const OffsetKey& key, const std::optional<CommittedOffset>& renewed) {
  if (is_full()) return false;
  if (keys_.insert(key).second)
    bytes_ += tombstone_bytes(records_.emplace_back(renewed ? offset_record(key, *renewed) : offset_tombstone(key)));
  return true;
}

void Tombstones::add(const Group& group) {
  const size_t before = records_.size();
  add_group_tombstones(group, records_);
  for (const CoordinatorRecord& record : std::span(records_).subspan(before)) bytes_ += tombstone_bytes(record);
}

void Tombstones::flush() {
  if (records_.empty()) return;
  append(context_, std::exchange(records_, {})).cleanup_bytes = bytes_;
  in_flight_bytes_ += std::exchange(bytes_, 0);
  keys_.clear();
}

void continue_cleanup(EventContext& context) {
  const Cleanup& cleanup = context.shard.cleanup;
  if (cleanup.deletions.empty() && cleanup.deleted_topics.empty() && !cleanup.expiry_cursor) return;
  Tombstones tombstones(context);
  // A scan that has paused waits for its timer. Many commits can complete in one event loop iteration.
  const bool may_scan = !context.shard.deadlines.contains({DeadlineKind::cleanup, "", ""});
  if (may_scan) continue_deleting_topics(context, tombstones);
  continue_deleting_groups(context, tombstones);
  if (may_scan) continue_expiry(context, tombstones);
  if (!cleanup.deletions.empty() && context.shard.in_flight.back().is_timed_out)
    interrupt_cleanup(context, ErrorCode::coordinator_not_available);
}

void interrupt_cleanup(EventContext& context, ErrorCode error) {
  Cleanup& cleanup = context.shard.cleanup;
  for (Cleanup::Deletion& deletion : std::exchange(cleanup.deletions, {}))
    reply(context, deletion.call.token,
          make_error_response(Response(std::move(deletion.response)), deletion.call.version, error));
  cleanup.partially_deleted_group.reset();
  cleanup.deleted_topics_cursor.clear();
}

bool conflicts_with_cleanup(const ShardState& shard, const Request& request) {
  const Cleanup& cleanup = shard.cleanup;
  const std::string* const group = cleanup.partially_deleted_group ? group_that_may_grow(request) : nullptr;
  if (group != nullptr && *group == cleanup.partially_deleted_group) return true;
  const auto is_deleted = [&cleanup](const auto& topic) { return cleanup.deleted_topics.contains(topic.name); };
  if (const auto* commit = std::get_if<protocol::OffsetCommitRequest>(&request))
    return std::ranges::any_of(commit->topics, is_deleted);
  const auto* commit = std::get_if<TransactionalCommit>(&request);
  return commit != nullptr && std::ranges::any_of(commit->request.topics, is_deleted);
}

bool belongs_to_deleted_topic(const ShardState& shard, const std::string& topic, const CommittedOffset& offset) {
  const auto [first, last] = shard.cleanup.deleted_topics.equal_range(topic);
  // An offset with a different topic id belongs to a recreated topic with the same name and must be kept.
  return std::any_of(
      first, last, [&](const auto& deleted) { return offset.topic_id.is_zero() || offset.topic_id == deleted.second; });
}

TopicOffsetFilter::TopicOffsetFilter(const ShardState& shard, const std::string& name, Uuid id)
    : shard_(shard), name_(name), id_(id) {
  if (!id.is_zero()) return;
  const metadata::MetadataImagePtr image = shard.image();
  if (const metadata::Topic* topic = image->find_topic(name)) id_ = topic->id;
}

bool TopicOffsetFilter::includes(const CommittedOffset& offset) const {
  return (offset.topic_id.is_zero() || id_.is_zero() || offset.topic_id == id_) &&
         !belongs_to_deleted_topic(shard_, name_, offset);
}

}  // namespace moldau::groups
