#include "metadata/config/mirror_start.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "metadata/config/schedule_rules.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {

std::optional<std::string> check_source_epoch(const protocol::AlterMirrorRequest::Topic& source) {
  if (source.leader_epoch >= -1 && source.leader_epoch < INT32_MAX / 2) return std::nullopt;
  return fmt::format("Its leader epoch at the source, {}, leaves no room for ours.", source.leader_epoch);
}

std::optional<std::string> check_mirror_start(const MetadataImage& image, const MirrorSettings& mirror,
                                              const Topic& topic, const protocol::AlterMirrorRequest::Topic& source) {
  const MirrorConfig config = mirror_config(image, topic.name);
  if (config.is_read_only()) return fmt::format("It belongs to the mirror {}.", config.name);
  if (topic.id != source.topic_id && topic.id.most_significant != mirror.id_prefix())
    return "It has another id here, so it is no copy of the source's topic.";
  if (std::cmp_greater(topic.partitions.size(), source.partition_count))
    return fmt::format("It has {} partitions here, but {} at the source. Add partitions there.",
                       topic.partitions.size(), source.partition_count);
  if (protocol::is_internal_topic(topic.name) || is_schedule_topic(image.find_configs(ResourceType::topic, topic.name)))
    return "Internal topics and schedule topics are not mirrored.";
  if (auto reason = check_source_epoch(source)) return reason;
  // Where the logs diverge is found by leader epoch, so what one side wrote by itself must have higher ones.
  const bool is_source_above = std::ranges::all_of(
      topic.partitions, [&](const Partition& partition) { return partition.leader_epoch < source.first_own_epoch; });
  const bool is_source_below = config.state == MirrorState::stopped && source.leader_epoch < config.epoch;
  if (is_source_above || is_source_below) return std::nullopt;
  return "Both clusters may have used the same leader epochs for different records. Delete the topic here, and it is "
         "copied again.";
}

}  // namespace moldau::metadata
