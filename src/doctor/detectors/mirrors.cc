// Detects a mirror that is not the copy that its owner expects.
#include <fmt/format.h>

#include "base/human_readable.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {
namespace {

constexpr std::string_view mirror_pitfall = "mirror";
constexpr int64_t mirror_patience_ms = 30'000;  // for an election or a restart at the source
constexpr int64_t max_mirror_lag_ms = 300'000;

// Partitions of one mirror that have the same trouble.
struct MirrorTrouble {
  std::vector<std::string> names;
  std::string reason;  // of the first
  int64_t records = 0;
  int64_t longest_ms = 0;

  void add(std::string name, const client::MirrorPartition& partition, int64_t duration_ms) {
    if (names.empty()) reason = fmt::format("{}: {}", name, partition.reason);
    names.push_back(std::move(name));
    records += client::lag_of(partition) + partition.late_records;
    longest_ms = std::max(longest_ms, duration_ms);
  }
  [[nodiscard]] std::string count() const { return pluralize(names.size(), "partition"); }
  [[nodiscard]] std::string record_count() const { return pluralize(static_cast<size_t>(records), "record"); }
};

void add_mirror_findings(Findings& findings, const client::MirrorStatus& mirror) {
  MirrorTrouble failed, waiting, behind, paused, late;
  for (const client::MirrorTopic& topic : mirror.topics)
    for (const client::MirrorPartition& partition : topic.partitions) {
      MirrorTrouble* trouble = partition.state == "FAILED"                  ? &failed
                               : partition.state == "PAUSED"                ? &paused
                               : partition.trouble_ms >= mirror_patience_ms ? &waiting
                               : partition.lag_ms >= max_mirror_lag_ms      ? &behind
                               : partition.late_records > 0                 ? &late
                                                                            : nullptr;
      if (trouble != nullptr)
        trouble->add(fmt::format("{}-{}", topic.name, partition.partition_index), partition,
                     trouble == &waiting ? partition.trouble_ms : partition.lag_ms);
    }
  const std::string& name = mirror.name;
  const std::string describe = fmt::format("See each partition: moldau mirror describe {} --partitions", name);
  const auto add = [&](Severity severity, const std::string& summary, std::vector<std::string> evidence,
                       std::vector<std::string> remedies) {
    findings.push_back({.severity = severity,
                        .pitfall = mirror_pitfall,
                        .summary = fmt::format("Mirror {} {}", name, summary),
                        .evidence = std::move(evidence),
                        .remedies = std::move(remedies)});
  };
  if (!failed.names.empty())
    add(Severity::critical, fmt::format("has FAILED for {}: {}", failed.count(), format_list(failed.names)),
        {failed.reason},
        {describe, fmt::format("See what they would have to discard to go on: moldau mirror recover {}", name)});
  if (!waiting.names.empty())
    add(Severity::critical,
        fmt::format("has not copied {} for {}", waiting.count(), format_duration(waiting.longest_ms)), {waiting.reason},
        {describe, fmt::format("If the source is lost, fail over: moldau mirror stop {} --force", name)});
  if (const std::string rate = client::setting_of(mirror, "throttled.rate"); !behind.names.empty())
    add(Severity::warning, fmt::format("is {} behind its source", format_duration(behind.longest_ms)),
        {fmt::format("{} lack {}: {}", behind.count(), behind.record_count(), format_list(behind.names))},
        {rate.empty()
             ? fmt::format("This is expected during the first copy, or under a quota at the source. Follow it: moldau "
                           "mirror describe {} --wait",
                           name)
             : fmt::format(
                   "It is throttled to {} bytes per second. To lift that: moldau mirror alter {} --throttle none", rate,
                   name)});
  if (!paused.names.empty())
    add(Severity::warning, fmt::format("is paused for {}", paused.count()),
        {fmt::format("They lack {}, which the source's retention may delete", paused.record_count())},
        {fmt::format("Go on: moldau mirror resume {}", name)});
  if (!late.names.empty())
    add(Severity::critical, fmt::format("has stopped, but its source has {} more", late.record_count()),
        {"They are in " + format_list(late.names)},
        {"If that number grows, a producer still writes to the source. Move it here",
         fmt::format("To save them, fail back and recover. To accept their loss: moldau mirror delete {}", name)});
  if (!mirror.sync_error.empty() && mirror.sync_error_ms >= mirror_patience_ms)
    add(Severity::warning, fmt::format("has not synced for {}", format_duration(mirror.sync_error_ms)),
        {"It " + mirror.sync_error}, {"Check the source, and the rights of the mirror's login there"});
  if (!mirror.notes.empty())
    add(Severity::warning, "leaves something out",
        {mirror.notes.begin(), mirror.notes.begin() + std::min<ptrdiff_t>(std::ssize(mirror.notes), 5)},
        {fmt::format(
            "If that is intended, exclude it: moldau mirror alter {} --exclude-topic REGEX, or --exclude-group",
            name)});
}

}  // namespace

Findings find_mirror_problems(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const client::MirrorStatus& mirror : snapshot.mirrors) add_mirror_findings(findings, mirror);
  return findings;
}

}  // namespace moldau::doctor
