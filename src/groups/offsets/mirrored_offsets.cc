// Takes over a group's offsets from a mirror's source (docs/internals/mirroring.md). The caller sends all of them again
// and again; only changes are written.
#include "groups/group_records.h"
#include "groups/operations.h"
#include "metadata/config/mirror_settings.h"

namespace moldau::groups {

// Offsets that never change at the source would otherwise expire here.
static int64_t rewrite_interval_ms(const GroupConfig& config) {
  return std::min<int64_t>(86'400'000, config.offsets_retention_ms / 2);
}

bool may_have_moved_here(const ShardState& shard, const Group* group) {
  if (group == nullptr) return shard.image() != nullptr && metadata::has_mirrors(*shard.image());
  const auto* classic = std::get_if<ClassicGroup>(&group->kind);
  return classic != nullptr && classic->state == ClassicState::empty && classic->protocol_type.value_or("").empty();
}

void mirror_offsets(EventContext& context, const Call& call, const MirroredOffsets& request) {
  const Group* group = find_group(context.shard, request.group);
  if (group != nullptr && std::holds_alternative<ShareGroup>(group->kind))
    return reply(context, call.token, MirroredOffsetsResult{.has_own_commits = true});
  MirroredOffsetsResult outcome;
  std::vector<CoordinatorRecord> records;
  for (const MirroredOffsets::Entry& entry : request.offsets) {
    const OffsetEntry* found = context.shard.offsets.find(request.group, entry.topic, entry.partition);
    const CommittedOffset* current = found != nullptr && found->latest ? &*found->latest : nullptr;
    if (request.is_rewind) {
      if (current == nullptr || current->offset <= entry.offset) continue;
      CommittedOffset rewound = *current;
      rewound.offset = entry.offset;
      rewound.leader_epoch = -1;
      records.push_back(offset_record({request.group, entry.topic, entry.partition}, rewound));
      continue;
    }
    const bool is_own = current != nullptr && !current->is_mirrored && current->commit_timestamp_ms >= entry.since_ms;
    if (is_own || context.shard.offsets.has_pending(request.group, entry.topic, entry.partition)) {
      outcome.has_own_commits = true;
      continue;
    }
    if (current != nullptr && current->is_mirrored && current->offset == entry.offset &&
        current->metadata == entry.metadata &&
        context.now_ms - current->commit_timestamp_ms < rewrite_interval_ms(context.shard.config))
      continue;
    records.push_back(
        offset_record({request.group, entry.topic, entry.partition}, {.offset = entry.offset,
                                                                      .metadata = entry.metadata,
                                                                      .commit_timestamp_ms = context.now_ms,
                                                                      .topic_id = entry.topic_id,
                                                                      .is_mirrored = true}));
  }
  if (!records.empty()) append(context, std::move(records));
  reply_after_commit(context, call, outcome);
}

}  // namespace moldau::groups
