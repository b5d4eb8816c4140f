// What the described settings of a topic say about delivery times (docs/delivery-times.md), and which headers have no
// effect with them. Pure functions, for the doctor and the commands.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/configs.h"
#include "client/fetched_records.h"

namespace moldau::doctor {

inline constexpr const char* schedule_target_config = "moldau.schedule.target";
inline constexpr std::array retired_delivery_configs{"moldau.delivery.delay.ms", "moldau.delivery.priorities"};

// Apache Kafka hides the values of settings that it does not know, so `has_target` does not imply a `target`.
struct ScheduleSettings {
  bool is_schedule = false;  // also if it has lost its target
  bool is_mirror = false;    // of a schedule topic: MirrorMaker copies half of its mark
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
// Those with which its producer asks for something: not what a delivery has left, nor those of a dead letter.
[[nodiscard]] std::set<std::string> delivery_headers_of(const client::FetchedRecord& record);
// If `topic` ignores this delivery header: what to do.
[[nodiscard]] std::optional<std::string> advice_if_ignored(std::string_view header, std::string_view topic,
                                                           const ScheduleSettings& settings);

}  // namespace moldau::doctor
