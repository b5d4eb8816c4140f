#include "groups/growth.h"

namespace moldau::groups {

// Clients keep such things as timestamps there, whose length varies.
static constexpr size_t short_metadata_bytes = 32;

static bool adds_offsets(const OffsetStore& offsets, const auto& commit) {
  for (const auto& topic : commit.topics)
    for (const auto& partition : topic.partitions) {
      const OffsetEntry* stored = offsets.find(commit.group_id, topic.name, partition.partition_index);
      if (stored == nullptr || !stored->latest) return true;
      const size_t metadata_bytes = partition.committed_metadata ? partition.committed_metadata->size() : 0;
      if (metadata_bytes > std::max(stored->latest->metadata.size(), short_metadata_bytes)) return true;
    }
  return false;
}

bool may_grow(const ShardState& shard, const Request& request) {
  if (const auto* commit = std::get_if<protocol::OffsetCommitRequest>(&request))
    return adds_offsets(shard.offsets, *commit);
  if (const auto* commit = std::get_if<TransactionalCommit>(&request))
    return adds_offsets(shard.offsets, commit->request);
  if (const auto* consumer = std::get_if<ConsumerHeartbeat>(&request)) {
    const auto& sent = consumer->request;
    return sent.member_epoch >= 0 && (sent.subscribed_topic_names || sent.subscribed_topic_regex || sent.rack_id);
  }
  if (const auto* share = std::get_if<protocol::ShareGroupHeartbeatRequest>(&request))
    return share->member_epoch >= 0 && (share->subscribed_topic_names || share->rack_id);
  if (const auto* streams = std::get_if<protocol::StreamsGroupHeartbeatRequest>(&request))
    return streams->member_epoch >= 0 && (streams->topology || streams->client_tags);
  if (const auto* shared = std::get_if<SharedTopicsRequest>(&request)) return !shared->add.empty();
  return std::holds_alternative<protocol::JoinGroupRequest>(request) ||
         std::holds_alternative<protocol::SyncGroupRequest>(request);
}

}  // namespace moldau::groups
