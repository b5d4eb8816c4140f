// Detects schedule topics whose due records are not being delivered. Records that are not yet due are ignored.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/schedule_settings.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view stalled_delivery = "stalled delivery";
constexpr size_t max_shown_reasons = 5;
constexpr int64_t recent_commit_ms = 60'000;

struct ScheduleTopic {
  const std::string& name;
  const TopicSnapshot& snapshot;
  ScheduleSettings settings;

  // Returns "partition: value" lines for the first few partitions in which this status field is not empty.
  [[nodiscard]] std::vector<std::string> reasons(std::string client::ScheduleStatus::* field) const {
    std::vector<std::string> lines;
    for (const auto& [index, status] : snapshot.schedules)
      if (!(status.*field).empty() && lines.size() < max_shown_reasons)
        lines.push_back(fmt::format("{}: {}", format_partition({name, index}), status.*field));
    return lines;
  }
};

// Only the partition leaders can confirm that delivery has stalled. Other evidence is unreliable: the broker that
// served DescribeConfigs may have dropped the schedule configs, and ACLs may hide the target topic. Once a stall is
// confirmed, configs and metadata are used to refine the advice.
std::optional<Finding> check_delivery_stall(const ClusterSnapshot& snapshot, const ScheduleTopic& topic) {
  Finding finding{.pitfall = stalled_delivery,
                  .subject = {.topic = topic.name},
                  .evidence = topic.reasons(&client::ScheduleStatus::stall)};
  const bool may_deliver = std::ranges::any_of(
      topic.snapshot.schedules, [](const auto& entry) { return entry.second.is_known && entry.second.stall.empty(); });
  if (topic.settings.is_schedule && !topic.settings.has_target && !may_deliver) {
    finding.summary = fmt::format("Schedule topic {} has no target, so its records cannot be delivered", topic.name);
    finding.evidence = {"Apache Kafka dropped its moldau.schedule.* settings, or the target setting was removed"};
    finding.remedies = {
        fmt::format("Restore the target and all other moldau.schedule.* settings in ONE command, or records may be "
                    "delivered early: moldau topic alter {} --deliver-to TARGET --set moldau.schedule.delay.ms=...",
                    topic.name),
        fmt::format("Or make it an ordinary topic: unset any moldau.schedule.* settings, then: moldau topic alter {} "
                    "--unset max.compaction.lag.ms",
                    topic.name)};
    return finding;
  }
  if (finding.evidence.empty()) return std::nullopt;
  const std::string& target_name = topic.settings.target;
  const auto target = snapshot.topics.find(target_name);
  const size_t partitions = topic.snapshot.partitions.size();
  if (!target_name.empty() && target == snapshot.topics.end()) {
    finding.summary =
        fmt::format("The target {} of schedule topic {} does not exist, or you are not authorized to describe it",
                    target_name, topic.name);
    finding.remedies = {fmt::format("moldau topic create {} --partitions {}", target_name, partitions),
                        fmt::format("Or choose another target: moldau topic alter {} --deliver-to TARGET", topic.name)};
  } else if (target != snapshot.topics.end() && target->second.partitions.size() < partitions) {
    finding.summary = fmt::format("Schedule topic {} has {} partitions, but its target {} has only {}", topic.name,
                                  partitions, target_name, target->second.partitions.size());
    finding.remedies = {fmt::format("moldau topic alter {} --partitions {}", target_name, partitions)};
  } else {
    finding.summary = fmt::format("Schedule topic {} cannot deliver its records", topic.name);
    finding.remedies = {
        "Fix the cause reported by the leaders. The records are retained, and delivery resumes automatically"};
  }
  return finding;
}

std::optional<Finding> check_kafka_leaders(const ClusterSnapshot&, const ScheduleTopic& topic) {
  std::vector<std::string> kafka_partitions;
  for (const auto& [index, status] : topic.snapshot.schedules)
    if (!status.is_known)
      kafka_partitions.push_back(fmt::format("{} on broker {}", format_partition({topic.name, index}),
                                             topic.snapshot.metadata.partitions[static_cast<size_t>(index)].leader_id));
  if (kafka_partitions.empty()) return std::nullopt;
  Finding finding{
      .pitfall = stalled_delivery,
      .subject = {.topic = topic.name},
      .summary = fmt::format("Apache Kafka leads {} of schedule topic {}, and does not deliver scheduled records",
                             pluralize(kafka_partitions.size(), "partition"), topic.name),
      .evidence = {format_list(kafka_partitions)},
      .remedies = {
          fmt::format("Reassign it to Moldau brokers: moldau cluster reassign --topic {} --to BROKERS", topic.name)}};
  for (const char* limit : {"retention.ms", "retention.bytes"}) {
    const int64_t value = client::config_as_number(topic.snapshot.settings, limit).value_or(-1);
    if (value < 0) continue;
    finding.severity = Severity::critical;
    finding.evidence.push_back(fmt::format("With {}={}, Kafka deletes pending records", limit, value));
  }
  if (finding.severity == Severity::critical)
    finding.remedies.insert(
        finding.remedies.begin(),
        fmt::format("Run immediately: moldau topic alter {} --set retention.ms=-1 --set retention.bytes=-1",
                    topic.name));
  return finding;
}

std::optional<Finding> check_undeliverable_records(const ClusterSnapshot&, const ScheduleTopic& topic) {
  int64_t count = 0;
  for (const auto& [index, status] : topic.snapshot.schedules) count += status.undeliverable_count;
  if (count <= 0) return std::nullopt;
  return Finding{
      .pitfall = "undeliverable records",
      .subject = {.topic = topic.name},
      .summary = fmt::format("Schedule topic {} has {} that it cannot deliver", topic.name,
                             pluralize(static_cast<size_t>(count), "record")),
      .evidence = topic.reasons(&client::ScheduleStatus::first_undeliverable),
      .remedies = {"If the target rejects them, change its settings; delivery is then retried",
                   fmt::format("Or cancel each record: moldau topic cancel {} --partition P --offset N", topic.name)}};
}

// Consumers with manual partition assignment commit offsets without being members.
bool has_committed_recently(const ClusterSnapshot& snapshot, const GroupSnapshot& group) {
  return std::ranges::any_of(group.positions, [&](const auto& entry) {
    const ConsumerPosition& position = entry.second;
    return position.committed != position.first_pass_committed ||
           (!group.is_share_group() && !position.commits.empty() &&
            position.commits.back().time_ms > snapshot.now_ms - recent_commit_ms);
  });
}

std::optional<Finding> check_schedule_group(const ClusterSnapshot& snapshot, const ScheduleTopic& topic) {
  const std::string& id = topic.settings.group;
  int64_t due_records = 0;
  for (const auto& [index, status] : topic.snapshot.schedules)
    if (status.awaits_group) due_records += status.due_count;
  if (due_records <= 0 || id.empty()) return std::nullopt;
  Severity severity = Severity::warning;
  std::string_view state;
  const auto is_target = [&](const auto& position) { return position.first.topic == topic.settings.target; };
  if (const auto group = snapshot.groups.find(id); group == snapshot.groups.end()) {
    const auto lists_group = [&](const auto& skipped) { return skipped.second.contains("group " + id); };
    if (!snapshot.unresponsive_brokers.empty() || std::ranges::any_of(snapshot.not_examined, lists_group))
      return std::nullopt;
    state = "does not exist, or which you are not authorized to describe";
  } else if (group->second.description.members.empty() && !has_committed_recently(snapshot, group->second)) {
    state = "has no members";
  } else if (std::ranges::none_of(group->second.positions, is_target)) {
    severity = Severity::notice;  // the group may have only just started
    state = "has not committed any offsets for the target";
  } else {
    return std::nullopt;
  }
  return Finding{
      .severity = severity,
      .pitfall = stalled_delivery,
      .subject = {.topic = topic.name, .group = id},
      .summary =
          fmt::format("Schedule topic {} is waiting for offset commits from group {}, which {}", topic.name, id, state),
      .evidence = {"Due: " + pluralize(static_cast<size_t>(due_records), "record")},
      .remedies = {
          fmt::format("Have the group consume {} from the earliest offset and commit its offsets",
                      topic.settings.target),
          fmt::format(
              "Or configure the group that consumes it: moldau topic alter {} --set moldau.schedule.group=GROUP",
              topic.name)}};
}

// The symptom, for when no cause is known.
std::optional<Finding> check_overdue_records(const ClusterSnapshot& snapshot, const ScheduleTopic& topic) {
  int64_t due_records = 0;
  int64_t overdue_ms = 0;
  for (const auto& [index, status] : topic.snapshot.schedules) {
    if (status.due_count <= 0 || status.next_due_timestamp < 0) continue;
    due_records += status.due_count;
    overdue_ms = std::max(overdue_ms, snapshot.now_ms - status.next_due_timestamp);
  }
  if (overdue_ms < snapshot.lag_threshold_ms() / 5) return std::nullopt;
  const bool is_paced = !topic.settings.group.empty();
  return Finding{
      .pitfall = "overdue records",
      .subject = {.topic = topic.name, .group = topic.settings.group},
      .summary = fmt::format("A record in schedule topic {} is {} overdue", topic.name, format_duration(overdue_ms)),
      .evidence = {"Due: " + pluralize(static_cast<size_t>(due_records), "record")},
      .remedies = {
          is_paced
              ? fmt::format("Delivery keeps pace with group {}: speed it up", topic.settings.group)
              : "Check /health and the log of the partition's leader, and any rate limit among the topic's settings",
          fmt::format("To see each partition: moldau topic describe {}", topic.name)}};
}

}  // namespace

Findings find_stalled_schedules(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [name, topic] : snapshot.topics) {
    const ScheduleTopic schedule{name, topic, schedule_settings(topic.settings)};
    const size_t earlier_findings = findings.size();
    for (const auto detector :
         {check_kafka_leaders, check_delivery_stall, check_undeliverable_records, check_schedule_group})
      if (auto finding = detector(snapshot, schedule)) findings.push_back(std::move(*finding));
    const auto explains = [](const Finding& finding) {
      return finding.pitfall == stalled_delivery && finding.severity != Severity::notice;
    };
    if (std::ranges::none_of(std::span(findings).subspan(earlier_findings), explains))
      if (auto finding = check_overdue_records(snapshot, schedule)) findings.push_back(std::move(*finding));
  }
  return findings;
}

}  // namespace moldau::doctor
