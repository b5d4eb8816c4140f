// Interprets a topic's configs for scheduled delivery (docs/delivery-times.md), and determines which headers the topic
// ignores. Pure functions, shared by the doctor and the CLI.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/configs.h"
#include "client/fetched_records.h"

namespace moldau::doctor {

inline constexpr const char* schedule_target_config = "moldau.schedule.target";
inline constexpr std::array retired_delivery_configs{"moldau.delivery.delay.ms", "moldau.delivery.priorities"};

// Apache Kafka hides the values of configs that it does not know, so `target` may be empty even if `has_target` is set.
struct ScheduleSettings {
  bool is_schedule = false;  // the topic is a schedule topic, even if moldau.schedule.target is missing
  bool is_mirror = false;    // a MirrorMaker copy of a schedule topic, which has only one of the two marker configs
  bool has_target = false;
  bool has_priorities = false;
  std::string target;
  std::string group;
};

// The settings that schedule_settings() reads.
[[nodiscard]] std::vector<std::string> schedule_config_names();
[[nodiscard]] ScheduleSettings schedule_settings(const client::ConfigEntries& entries);

// Whether a schedule topic acts on this header.
[[nodiscard]] bool is_delivery_header(std::string_view name);
// Returns the names of the delivery headers that the record's producer set. Excludes headers that a schedule topic
// preserved when it delivered the record, and all headers of dead letters.
[[nodiscard]] std::set<std::string> delivery_headers_of(const client::FetchedRecord& record);
// Returns advice if `topic` ignores this delivery header.
[[nodiscard]] std::optional<std::string> advice_if_ignored(std::string_view header, std::string_view topic,
                                                           const ScheduleSettings& settings);

}  // namespace moldau::doctor
