// Formats the part of a shard's state that a restart must restore from the log.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/crc32c.h"
#include "groups/coordinator_shard.h"
#include "groups/shard_state.h"

namespace moldau::groups {
namespace {

std::string format_field(const std::optional<std::string>& text) { return text ? "'" + *text + "'" : "none"; }

std::string format_state(const std::string& id, const ClassicGroup& group) {
  if (group.state != ClassicState::empty && group.state != ClassicState::stable) {
    return fmt::format("group {} rebalancing\n", id);
  }
  // The state timestamp is included only for empty groups, where offset expiration depends on it.
  std::string line = fmt::format("group {} classic {} generation {} type {} protocol {} leader {} since {}\n", id,
                                 state_name(group.state), group.generation, format_field(group.protocol_type),
                                 format_field(group.protocol_name), format_field(group.leader),
                                 group.state == ClassicState::empty ? group.state_timestamp_ms.value_or(-1) : 0);
  for (const auto& [member_id, member] : group.members) {
    const Bytes* metadata = group.protocol_name ? member.metadata(*group.protocol_name) : nullptr;
    line += fmt::format(
        "group {} member {} instance {} client {} {} timeouts {} {} subscription {:08x} assignment {:08x}\n", id,
        member_id, format_field(member.instance_id), member.client_id, member.client_host, member.session_timeout_ms,
        member.rebalance_timeout_ms, metadata == nullptr ? 0 : crc32c(*metadata), crc32c(member.assignment));
  }
  return line;
}

std::string format_field(const PartitionEpochs& partitions) {
  std::string text;
  for (const auto& [topic_id, epochs] : partitions)
    for (const auto& [partition, epoch] : epochs) text += fmt::format(" {}-{}@{}", topic_id, partition, epoch);
  return text.empty() ? " none" : text;
}

std::string format_state(const std::string& id, const ConsumerGroup& group) {
  std::string lines = fmt::format("group {} consumer epoch {} hash {:x} target epoch {} at {}\n", id, group.epoch,
                                  group.metadata_hash, group.target_epoch, group.target_computed_ms);
  for (const auto& [member_id, member] : group.members()) {
    lines += fmt::format(
        "group {} member {} instance {} rack {} client {} {} timeout {} assignor {} topics {} '{}' classic {}\n", id,
        member_id, format_field(member->instance_id), format_field(member->rack_id), member->client_id,
        member->client_host, member->rebalance_timeout_ms, format_field(member->assignor),
        fmt::join(member->subscription->topics, ","), member->subscription->regex,
        member->classic ? member->classic->session_timeout_ms : 0);
    lines += fmt::format("group {} member {} epoch {} before {} state {} has{} revokes{}\n", id, member_id,
                         member->epoch, member->previous_epoch, static_cast<int>(member->state),
                         format_field(member->assigned), format_field(member->revoking));
  }
  for (const auto& [member_id, target] : group.target)
    for (const auto& [topic_id, partitions] : *target)
      lines += fmt::format("group {} target {} {} {}\n", id, member_id, topic_id, fmt::join(partitions, ","));
  for (const auto& [regex, resolved] : group.resolved_regexes)
    lines += fmt::format("group {} regex '{}' {}\n", id, regex, fmt::join(resolved->topics, ","));
  return lines;
}

std::string format_state(const std::string& id, const ShareGroup& group) {
  const auto text = [](const Partitions& partitions) {
    std::string all;
    for (const auto& [topic_id, indexes] : partitions) all += fmt::format(" {}-{}", topic_id, fmt::join(indexes, ","));
    return all;
  };
  std::string lines = fmt::format("group {} share epoch {} hash {:x} target epoch {}\n", id, group.epoch,
                                  group.metadata_hash, group.target_epoch);
  for (const auto& [member_id, member] : group.members)
    lines += fmt::format("group {} member {} topics {} epoch {} has{}\n", id, member_id, fmt::join(member->topics, ","),
                         member->epoch, text(*member->assigned));
  for (const auto& [member_id, target] : group.target)
    lines += fmt::format("group {} target {}{}\n", id, member_id, text(*target));
  for (const auto& [topic_id, topic] : group.initialized)
    lines += fmt::format("group {} reads {} {}\n", id, topic.name, fmt::join(topic.partitions, ","));
  return lines;
}

std::string format_state(const std::string& id, const StreamsGroup& group) {
  const auto text = [](const auto& tasks) {
    std::string all;
    for (const auto& [task, epoch] : tasks.active)
      all += fmt::format(" {}_{}@{}", task.subtopology, task.partition, epoch);
    for (const TaskId& task : tasks.standby) all += fmt::format(" standby {}_{}", task.subtopology, task.partition);
    for (const TaskId& task : tasks.warmup) all += fmt::format(" warm-up {}_{}", task.subtopology, task.partition);
    return all;
  };
  std::string lines = fmt::format("group {} streams epoch {} hash {:x} topology {} target epoch {}\n", id, group.epoch,
                                  group.metadata_hash, group.validated_topology_epoch, group.target_epoch);
  for (const auto& [key, value] : group.assignment_configs) lines += fmt::format("group {} {}={}\n", id, key, value);
  for (const auto& [member_id, member] : group.members)
    lines += fmt::format("group {} member {} process {} epoch {} state {} has{} revokes{}\n", id, member_id,
                         member->process_id, member->epoch, static_cast<int>(member->state), text(member->assigned),
                         text(member->revoking));
  for (const auto& [member_id, target] : group.target) {
    AssignedTasks tasks{{}, target->standby, target->warmup};
    for (const TaskId& task : target->active) tasks.active.emplace(task, 0);
    lines += fmt::format("group {} target {}{}\n", id, member_id, text(tasks));
  }
  if (group.topology != nullptr)
    for (const auto& entry : group.topology->subtopologies)
      lines += fmt::format("group {} subtopology {} reads {}\n", id, entry.subtopology_id,
                           fmt::join(entry.source_topics, ","));
  return lines;
}

std::string format_state(const std::string& group, const std::string& topic, int32_t partition,
                         const CommittedOffset& offset, std::string_view kind) {
  return fmt::format("offset {} {} {} {} {} epoch {} '{}' at {} until {} topic {}\n", kind, group, topic, partition,
                     offset.offset, offset.leader_epoch, offset.metadata, offset.commit_timestamp_ms,
                     offset.expire_timestamp_ms, offset.topic_id);
}

}  // namespace

std::string CoordinatorShard::durable_state() const {
  std::string text;
  for (const auto& [id, group] : state_->groups) {
    if (group->creating_append_id != 0) continue;
    if (const auto* classic = std::get_if<ClassicGroup>(&group->kind)) {
      text += format_state(id, *classic);
    } else if (const auto* consumer = std::get_if<ConsumerGroup>(&group->kind)) {
      text += format_state(id, *consumer);
    } else if (const auto* share = std::get_if<ShareGroup>(&group->kind)) {
      text += format_state(id, *share);
    } else {
      text += format_state(id, std::get<StreamsGroup>(group->kind));
    }
  }
  for_each_offset(
      [&](const std::string& group, const std::string& topic, int32_t partition, const CommittedOffset& offset) {
        text += format_state(group, topic, partition, offset, "committed");
      });
  for (const auto& [producer_id, offsets] : state_->offsets.pending()) {
    for (const auto& [key, offset] : offsets) {
      text += format_state(key.group, key.topic, key.partition, offset, fmt::format("pending({})", producer_id));
    }
  }
  return text;
}

}  // namespace moldau::groups
