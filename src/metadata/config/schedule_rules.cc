#include "metadata/config/schedule_rules.h"

#include <fmt/format.h>

#include "metadata/config/topic_defaults.h"
#include "protocol/topic_name.h"

namespace moldau::metadata {
namespace {

constexpr const char* schedule_marker_key = "max.compaction.lag.ms";
constexpr size_t schedule_group_max_bytes = 1000;
constexpr int schedule_chain_max_topics = 100;  // bounds the search for a cycle

ApiError check_ordinary_topic(const ConfigMap& overrides) {
  for (const auto& [name, text] : overrides)
    if (name.starts_with("moldau.schedule.") && name != schedule_target_key)
      return invalid_config(
          fmt::format("{} is only for schedule topics. Remove it, or set {} too.", name, schedule_target_key));
  return {};
}

// Broker defaults are ignored, because the implied configs override them.
ApiError check_schedule_settings(const ConfigMap& overrides) {
  const TopicConfig config = topic_config({}, overrides);
  if (config.cleanup_compact)
    return invalid_config(
        "A schedule topic cannot be compacted. Set cleanup.policy=delete; its target may be compacted.");
  if (overrides.contains("message.timestamp.type") && config.message_timestamp_type != TimestampType::log_append_time)
    return invalid_config(
        "A schedule topic measures delays from the log append time. Set message.timestamp.type=LogAppendTime.");
  if (config.schedule.priorities > 1 && config.schedule.group.empty())
    return invalid_config(
        "Priorities require a group to pace delivery. Set moldau.schedule.group to the group that consumes the "
        "target.");
  if (config.schedule.group.size() > schedule_group_max_bytes)
    return invalid_config(fmt::format("{} can have at most {} bytes.", schedule_group_key, schedule_group_max_bytes));
  return {};
}

ApiError check_current_replicas(const MetadataImage& image, std::string_view name) {
  const Topic* topic = image.find_topic(name);
  if (topic == nullptr) return {};
  for (const Partition& partition : topic->partitions)
    if (const auto reason = schedule_placement_error(image, partition.replicas))
      return invalid_config(fmt::format("{} Reassign partition {} first.", *reason, partition.index));
  return {};
}

// Adds the configs that every schedule topic needs. They mark the topic with configs that Apache Kafka preserves, and
// by default keep retention from deleting pending records. See docs/internals/schedules.md, "Mixed clusters with Apache
// Kafka".
void add_implied_settings(ConfigMap& overrides) {
  overrides["message.timestamp.type"] = "LogAppendTime";
  overrides["cleanup.policy"] = "delete";
  overrides[schedule_marker_key] = std::to_string(schedule_topic_marker);
  overrides.try_emplace("retention.ms", "-1");
  overrides.try_emplace("retention.bytes", "-1");
}

}  // namespace

bool supports_schedules(const Broker& broker) { return broker.features.contains(std::string(schedules_feature)); }

std::optional<std::string> schedule_placement_error(const MetadataImage& image, const std::vector<int32_t>& brokers) {
  for (const int32_t id : brokers)
    if (const Broker* broker = image.find_broker(id); broker != nullptr && !supports_schedules(*broker))
      return fmt::format(
          "A schedule topic cannot have a replica on broker {}, which runs Apache Kafka or an earlier Moldau.", id);
  return std::nullopt;
}

bool is_schedule_topic(const ConfigMap& overrides) { return topic_config({}, overrides).is_schedule(); }

std::string_view schedule_target(const ConfigMap& overrides) {
  const std::string* text = find_raw_value(overrides, schedule_target_key);
  return text == nullptr ? std::string_view() : trimmed(*text);
}

ConfigMap settings_kept_if_omitted(const ConfigMap& overrides) {
  ConfigMap kept;
  for (const auto& [name, text] : overrides)
    if (name.starts_with("moldau.") || (name == schedule_marker_key && is_schedule_topic(overrides))) kept[name] = text;
  return kept;
}

ScheduleRules::ScheduleRules(const MetadataImage& image, const TopicConfig& defaults)
    : image_(image), defaults_(defaults) {}

ApiError ScheduleRules::validate_and_complete(const std::string& topic, size_t partitions, ConfigMap& overrides) const {
  const TopicConfig before = topic_config(defaults_, overrides_of(topic));
  const TopicConfig after = topic_config(defaults_, overrides);
  const bool was_schedule = is_schedule_topic(overrides_of(topic));
  // A topic whose target is removed remains a paused schedule topic for as long as it keeps the marker value of
  // max.compaction.lag.ms. Its pending records become subject to retention only once that marker is removed.
  const bool keeps_marker = was_schedule && after.max_compaction_lag_ms == schedule_topic_marker;
  if (!keeps_marker && !is_schedule_topic(overrides)) return check_ordinary_topic(overrides);

  if (protocol::is_internal_topic(topic))
    return invalid_config(fmt::format("The internal topic {} cannot be a schedule topic.", topic));
  if (auto error = check_schedule_settings(overrides); !error.is_none()) return error;
  // Validate only what this request changes; otherwise, a change to the target topic or to the brokers could block
  // unrelated config updates.
  const bool has_new_target = !after.schedule.target.empty() && after.schedule.target != before.schedule.target;
  if (has_new_target)
    if (auto error = check_target(topic, partitions, after.schedule.target); !error.is_none()) return error;
  if (has_new_target || !before.durable_acks)
    if (auto error = check_durability(after); !error.is_none()) return error;
  if (!was_schedule)
    if (auto error = check_current_replicas(image_, topic); !error.is_none()) return error;
  add_implied_settings(overrides);
  return {};
}

void ScheduleRules::accept(const std::string& topic, size_t partitions, const ConfigMap& overrides) {
  accepted_[topic] = {partitions, overrides};
}

const ConfigMap& ScheduleRules::overrides_of(std::string_view topic) const {
  const auto found = accepted_.find(topic);
  return found != accepted_.end() ? found->second.overrides : image_.find_configs(ResourceType::topic, topic);
}

std::optional<size_t> ScheduleRules::partitions_of(std::string_view topic) const {
  if (const auto found = accepted_.find(topic); found != accepted_.end()) return found->second.partitions;
  if (const Topic* stored = image_.find_topic(topic)) return stored->partitions.size();
  return std::nullopt;
}

ApiError ScheduleRules::check_chain(std::string_view topic, std::string_view target) const {
  int length = 0;
  for (std::string_view next = target; !next.empty(); next = schedule_target(overrides_of(next))) {
    if (next == topic)
      return invalid_config(
          fmt::format("The target '{}' leads back to '{}', which would create a delivery cycle. Choose another target.",
                      target, topic));
    if (++length > schedule_chain_max_topics)
      return invalid_config(fmt::format("The target '{}' begins a chain of more than {} topics. Choose another target.",
                                        target, schedule_chain_max_topics));
  }
  return {};
}

ApiError ScheduleRules::check_target(std::string_view topic, size_t partitions, std::string_view target) const {
  if (protocol::topic_name_error(target))
    return invalid_config(fmt::format("{} must be the name of one topic.", schedule_target_key));
  if (protocol::is_internal_topic(target) || target == protocol::cluster_metadata_topic)
    return invalid_config(fmt::format("The target '{}' is an internal topic. Choose another target.", target));
  if (auto error = check_chain(topic, target); !error.is_none()) return error;
  const std::optional<size_t> target_partitions = partitions_of(target);
  if (!target_partitions)
    return invalid_config(fmt::format("The target '{}' does not exist. Create it first.", target));
  if (*target_partitions < partitions)
    return invalid_config(fmt::format(
        "The target '{}' has fewer partitions ({}) than the schedule topic ({}). Give both the same number.", target,
        *target_partitions, partitions));
  return {};
}

ApiError ScheduleRules::check_durability(const TopicConfig& config) const {
  const std::string& target = config.schedule.target;
  if (!config.durable_acks || !partitions_of(target) || topic_config(defaults_, overrides_of(target)).durable_acks)
    return {};
  return invalid_config(fmt::format(
      "Delivered records are only as durable as the target. Set moldau.durable.acks=true on '{}' first.", target));
}

}  // namespace moldau::metadata
