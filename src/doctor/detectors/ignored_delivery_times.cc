// Detects delivery time and priority headers or settings that have no effect.
#include <fmt/format.h>

#include <optional>
#include <utility>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/schedule_settings.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view ignored_delivery_times = "ignored delivery times";

std::optional<Finding> check_retired_settings(const std::string& name, const TopicSnapshot& topic) {
  std::vector<std::string> found;
  std::string unset_command = "moldau topic alter " + name;
  for (const char* setting : retired_delivery_configs) {
    if (!topic.settings.contains(setting)) continue;
    found.emplace_back(setting);
    unset_command += fmt::format(" --unset {}", setting);
  }
  if (found.empty()) return std::nullopt;
  return Finding{
      .pitfall = ignored_delivery_times,
      .subject = {.topic = name},
      .summary = fmt::format(
          "Topic {} has settings that no longer have any effect: its records are delivered immediately", name),
      .evidence = {format_list(found)},
      .remedies = {
          unset_command,
          fmt::format("Produce to a schedule topic instead: moldau topic create {0}.scheduled --deliver-to {0}",
                      name)}};
}

std::optional<Finding> check_ignored_headers(const std::string& name, const TopicSnapshot& topic) {
  const ScheduleSettings settings = schedule_settings(topic.settings);
  if (topic.settings.empty() || settings.is_mirror) return std::nullopt;
  Finding finding{.pitfall = ignored_delivery_times,
                  .subject = {.topic = name},
                  .summary = fmt::format("Topic {} ignores the delivery headers on its records because it {}", name,
                                         settings.is_schedule ? "has no priorities" : "is not a schedule topic")};
  for (const auto& [header, count] : topic.delivery_headers) {
    const auto advice = advice_if_ignored(header, name, settings);
    if (!advice) continue;
    finding.evidence.push_back(fmt::format("{} in {}", header, pluralize(count, "sampled record")));
    finding.remedies = {*advice};  // the last advice wins: that for moldau.priority also covers the other headers
  }
  if (finding.evidence.empty()) return std::nullopt;
  return finding;
}

}  // namespace

Findings find_ignored_delivery_times(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    std::optional<Finding> finding = check_retired_settings(name, topic);
    if (!finding) finding = check_ignored_headers(name, topic);
    if (finding) findings.push_back(std::move(*finding));
  }
  return findings;
}

}  // namespace moldau::doctor
