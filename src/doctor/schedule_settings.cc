#include "doctor/schedule_settings.h"

#include <fmt/format.h>

#include "client/dead_letter.h"
#include "metadata/config/topic_config.h"
#include "protocol/delivery_headers.h"

namespace moldau::doctor {

static constexpr const char* priorities_config = "moldau.schedule.priorities";
static constexpr const char* schedule_group_config = "moldau.schedule.group";
static constexpr const char* timestamp_type_config = "message.timestamp.type";
static constexpr const char* schedule_marker_config = "max.compaction.lag.ms";

std::vector<std::string> schedule_config_names() {
  return {schedule_target_config, priorities_config, schedule_group_config, timestamp_type_config,
          schedule_marker_config};
}

ScheduleSettings schedule_settings(const client::ConfigEntries& entries) {
  const auto value_of = [&](const char* name) {
    return entries.contains(name) ? entries.at(name).value.value_or("") : "";
  };
  const auto differs = [&](const char* name, const char* from) {
    return entries.contains(name) && entries.at(name).value != from;
  };
  const bool has_target = differs(schedule_target_config, "");
  const bool has_marker = client::config_as_number(entries, schedule_marker_config) == metadata::schedule_topic_marker;
  const bool is_schedule = has_target || (has_marker && value_of(timestamp_type_config) == "LogAppendTime");
  return {.is_schedule = is_schedule,
          .is_mirror = has_marker && !is_schedule,
          .has_target = has_target,
          .has_priorities = differs(priorities_config, "1"),
          .target = value_of(schedule_target_config),
          .group = value_of(schedule_group_config)};
}

bool is_delivery_header(std::string_view name) {
  return name == protocol::deliver_after_header || name == protocol::deliver_at_header ||
         name == protocol::expire_after_header || name == protocol::expire_at_header ||
         name == protocol::priority_header;
}

std::set<std::string> delivery_headers_of(const client::FetchedRecord& record) {
  if (record.omitted_headers > 0) return {};
  std::set<std::string> names;
  bool was_delivered = false;
  for (const auto& [name, value] : record.headers) {
    if (name.starts_with(client::dead_letter_header_prefix)) return {};
    if (name == protocol::delayed_offset_header) was_delivered = true;
    if (is_delivery_header(name)) names.insert(name);
  }
  if (was_delivered)
    for (const std::string_view preserved_header : {protocol::expire_at_header, protocol::priority_header})
      names.erase(std::string(preserved_header));
  return names;
}

std::optional<std::string> advice_if_ignored(std::string_view header, std::string_view topic,
                                             const ScheduleSettings& settings) {
  const std::string_view priority_flags = header == protocol::priority_header
                                              ? " --set moldau.schedule.priorities=10 --set moldau.schedule.group=GROUP"
                                              : "";
  if (!settings.is_schedule)
    return fmt::format(
        "Write to a schedule topic instead. To create one: moldau topic create {0}.scheduled --deliver-to {0}{1}",
        topic, priority_flags);
  // If moldau.schedule.target was lost, moldau.schedule.priorities was lost with it. Both are restored together, so no
  // separate advice is needed in that case.
  if (!priority_flags.empty() && settings.has_target && !settings.has_priorities)
    return fmt::format("Enable priorities: moldau topic alter {}{}", topic, priority_flags);
  return std::nullopt;
}

}  // namespace moldau::doctor
