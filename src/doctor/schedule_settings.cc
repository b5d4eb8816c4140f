#include "doctor/schedule_settings.h"

#include <fmt/core.h>

#include "delivery/record_times.h"
#include "metadata/config/topic_config.h"

namespace moldau::doctor {

static constexpr const char* priorities_config = "moldau.schedule.priorities";
static constexpr const char* schedule_group_config = "moldau.schedule.group";
static constexpr const char* timestamp_type_config = "message.timestamp.type";
static constexpr const char* schedule_mark_config = "max.compaction.lag.ms";

std::vector<std::string> schedule_config_names() {
  return {schedule_target_config, priorities_config, schedule_group_config, timestamp_type_config,
          schedule_mark_config};
}

ScheduleSettings schedule_settings(const client::ConfigEntries& entries) {
  const auto text = [&](const char* name) { return entries.contains(name) ? entries.at(name).value.value_or("") : ""; };
  const auto differs = [&](const char* name, const char* from) {
    return entries.contains(name) && entries.at(name).value != from;
  };
  const bool has_target = differs(schedule_target_config, "");
  const bool has_mark = text(timestamp_type_config) == "LogAppendTime" &&
                        client::number_in(entries, schedule_mark_config) == metadata::schedule_topic_mark;
  return {.is_schedule = has_target || has_mark,
          .has_target = has_target,
          .has_priorities = differs(priorities_config, "1"),
          .target = text(schedule_target_config),
          .group = text(schedule_group_config)};
}

bool is_delivery_header(std::string_view name) {
  return name == delivery::deliver_after_header || name == delivery::deliver_at_header ||
         name == delivery::expire_after_header || name == delivery::expire_at_header ||
         name == delivery::priority_header;
}

std::optional<std::string> advice_if_ignored(std::string_view header, std::string_view topic,
                                             const ScheduleSettings& settings) {
  const std::string_view lanes = header == delivery::priority_header
                                     ? " --set moldau.schedule.priorities=10 --set moldau.schedule.group=GROUP"
                                     : "";
  if (!settings.is_schedule)
    return fmt::format(
        "Write to a schedule topic instead. To create one: moldau topic create {0}.scheduled --deliver-to {0}{1}",
        topic, lanes);
  // A topic that has lost its target has lost its priorities too, and gets both back.
  if (!lanes.empty() && settings.has_target && !settings.has_priorities)
    return fmt::format("Give it priorities: moldau topic alter {}{}", topic, lanes);
  return std::nullopt;
}

}  // namespace moldau::doctor
