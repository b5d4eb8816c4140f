// Detects a backup that would not bring back what its owner expects.
#include <fmt/format.h>

#include "base/human_readable.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view backup_pitfall = "backup";

std::string config_of(const TopicSnapshot& topic, const std::string& name) {
  const auto entry = topic.settings.find(name);
  return entry == topic.settings.end() ? "" : entry->second.value.value_or("");
}

// A broker states the time since its start as long as it knows no complete point.
void add_outdated_backup(Findings& findings, const client::BackupStatus& status) {
  const bool is_outdated = status.complete_point_age_ms > status.max_age_ms;
  const bool is_failing = !status.last_error.empty() || status.lack_count > 0;
  if (!is_outdated && !is_failing && status.complete_point_timestamp >= 0) return;
  const std::string age = format_duration(status.complete_point_age_ms);
  Finding finding{.severity = is_outdated  ? Severity::critical
                              : is_failing ? Severity::warning
                                           : Severity::notice,
                  .pitfall = backup_pitfall,
                  .summary = status.complete_point_timestamp < 0
                                 ? "There is no complete restore point"
                                 : fmt::format("The newest complete restore point is {} old", age),
                  .evidence = {fmt::format("Broker {} should make one every {}", status.coordinator_id,
                                           format_duration(status.interval_ms))},
                  .remedies = {"Ask for one, and see what stands in its way: moldau backup now"}};
  if (!status.last_error.empty()) finding.evidence.push_back("Its last attempt failed: " + status.last_error);
  if (!status.lacks.empty())
    finding.evidence.push_back(fmt::format("The newest point lacks {}, such as {}",
                                           pluralize(static_cast<size_t>(status.lack_count), "partition"),
                                           status.lacks.front()));
  findings.push_back(std::move(finding));
}

void add_store_ahead(Findings& findings, int64_t point_ms, int64_t now_ms) {
  constexpr int64_t day_ms = 86'400'000;
  const std::string time = format_timestamp(point_ms);
  findings.push_back(
      {.severity = now_ms - point_ms < day_ms ? Severity::warning : Severity::notice,
       .pitfall = backup_pitfall,
       .summary = fmt::format("The restore point of {} has records or topics that this cluster has lost", time),
       .evidence = {"The cluster went on from an older state. The backup coordinator has logged what differs"},
       .remedies = {fmt::format("Before that point expires: moldau restore --at {} --topic NAME --as NEW-NAME", time),
                    "This becomes a notice after a day"}});
}

}  // namespace

Findings find_backup_problems(const ClusterSnapshot& snapshot) {
  Findings findings;
  std::vector<std::string> excluded;
  for (const auto& [name, topic] : snapshot.topics) {
    if (config_of(topic, "moldau.backup.enable") == "false") excluded.push_back(name);
    if (const std::string point = config_of(topic, "moldau.restore.point"); !point.empty())
      findings.push_back(
          {.pitfall = backup_pitfall,
           .subject = {.topic = name},
           .summary = fmt::format("The restore of topic {} is unfinished, and its producers wait", name),
           .evidence = {"It has moldau.restore.point=" + point},
           .remedies = {
               "Unless moldau restore --topic is still running, repeat that command",
               fmt::format("To use the topic as it is: moldau topic alter {} --unset moldau.restore.point", name)}});
  }
  if (!snapshot.backup) return findings;
  if (snapshot.backup->ahead_point_timestamp >= 0)
    add_store_ahead(findings, snapshot.backup->ahead_point_timestamp, snapshot.now_ms);
  if (snapshot.backup->interval_ms > 0)
    add_outdated_backup(findings, *snapshot.backup);
  else
    findings.push_back(
        {.severity = Severity::notice,
         .pitfall = backup_pitfall,
         .summary = "The cluster has a store, but makes no backup",
         .evidence = {"moldau.remote.backup.interval.ms is 0, moldau.remote.read.only is set, or __remote_log_metadata "
                      "has remote.log.copy.disable=true, as after moldau restore --read-only"},
         .remedies = {"To make restore points, remove that setting and restart the brokers"}});
  if (!excluded.empty() && snapshot.backup->interval_ms > 0)
    findings.push_back({.severity = Severity::notice,
                        .pitfall = backup_pitfall,
                        .summary = fmt::format("The backup leaves out {}", pluralize(excluded.size(), "topic")),
                        .evidence = {"moldau.backup.enable is false for " + format_list(excluded)},
                        .remedies = {"No action is needed if they may come back empty after a restore"}});
  return findings;
}

}  // namespace moldau::doctor
