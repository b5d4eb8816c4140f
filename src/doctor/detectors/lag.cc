// Detects consumer lag, including lag so large that retention deletes unconsumed records, and offsets that are
// ahead of the log.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "doctor/detectors/consumer_stall.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "doctor/lag_trend.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

namespace {

constexpr int64_t min_behind_ms = 5'000;
constexpr int64_t abandoned_ms = 86'400'000;  // an empty group with this much lag counts as abandoned

// When retention will delete a group's first unconsumed record, and the config that controls it.
struct RetentionDeadline {
  int64_t remaining_ms = INT64_MAX;
  std::string_view setting;
  int64_t value = 0;
};

// A group's lag in one topic.
struct TopicLag {
  client::RecordTotal total;
  int64_t deleted = 0;         // offsets deleted before being consumed
  bool may_be_markers = true;  // those could all have been transaction markers
  int64_t oldest_ms = -1;      // when the oldest unread record arrived
  bool is_oldest_estimated = false;
  int32_t partition = -1;                // the partition that holds the oldest unread record
  size_t partitions = 0;                 // number of lagging partitions
  size_t stalled = 0;                    // of those, the ones that another finding explains
  LagTrend trend;                        // summed over lagging partitions
  bool is_falling_behind = false;        // in any partition
  RetentionDeadline retention_deadline;  // the earliest upcoming deletion
  bool is_faust_at_gap = false;
  bool has_assumed_position = false;
  bool awaits_commits = true;       // it was caught up at its latest commits, and the next are not overdue
  bool is_committing = false;       // without members, and as often as before
  bool has_recent_commits = false;  // the group committed offsets within the lookback window
};

// A consumer that is behind at its commits cannot merely be committing rarely. If it is only seconds behind, it must be
// so slow that its lag is already minutes of work.
bool is_falling_behind(const ClusterSnapshot& snapshot, const ConsumerPosition& position, const LagTrend& trend) {
  const double work_ms = static_cast<double>(position.lag.records) * 1000 / std::max(trend.consumed_per_s, 0.001);
  const int64_t threshold_ms = snapshot.lag_threshold_ms();
  return trend.produced_per_s > 1.2 * trend.consumed_per_s && trend.behind_ms >= min_behind_ms &&
         (trend.behind_ms >= threshold_ms / 10 || work_ms >= static_cast<double>(threshold_ms));
}

bool is_next_commit_ahead(const ClusterSnapshot& snapshot, const ConsumerPosition& position) {
  const std::vector<Commit>& commits = position.commits;
  if (commits.size() < 2) return false;
  const int64_t interval_ms = commits.back().time_ms - commits[commits.size() - 2].time_ms;
  return snapshot.now_ms - commits.back().time_ms < 2 * interval_ms + snapshot.pass_interval_ms + 5'000;
}

bool is_committing_without_members(const ClusterSnapshot& snapshot, const GroupSnapshot& group,
                                   const ConsumerPosition& position) {
  return !group.is_share_group() && is_next_commit_ahead(snapshot, position) &&
         (group.generations.empty() || group.generations.back().time_ms < position.commits.back().time_ms);
}

// Whether the group is stable but no longer has the partition assigned to any member.
bool is_no_longer_assigned(const GroupSnapshot& group, const client::TopicPartition& partition) {
  return group.description.state == "Stable" && !is_assigned(group, partition);
}

RetentionDeadline retention_deadline_of(const ClusterSnapshot& snapshot, const TopicSnapshot& topic,
                                        const PartitionSnapshot& partition, const UnreadRecord& record) {
  const auto policy = topic.settings.find("cleanup.policy");
  if (policy == topic.settings.end() || !policy->second.value.value_or("").contains("delete")) return {};
  RetentionDeadline earliest;
  const int64_t retention_ms = client::config_as_number(topic.settings, "retention.ms").value_or(-1);
  const int64_t age_ms = std::max<int64_t>(0, snapshot.now_ms - record.timestamp_ms);
  if (retention_ms >= 0) earliest = {std::max<int64_t>(0, retention_ms - age_ms), "retention.ms", retention_ms};
  // Size-based retention keeps a segment if deleting it would take the log below retention.bytes.
  const int64_t retention_bytes = client::config_as_number(topic.settings, "retention.bytes").value_or(-1);
  const int64_t segment_bytes = client::config_as_number(topic.settings, "segment.bytes").value_or(0);
  const int64_t record_bytes = partition.bytes_per_record(0);
  const int64_t recent_bytes = partition.recent_records() * record_bytes;
  if (retention_bytes < 0 || recent_bytes == 0) return earliest;
  const int64_t lag_bytes = (partition.end - record.offset) * record_bytes;
  const double headroom_bytes = static_cast<double>(retention_bytes) + static_cast<double>(segment_bytes - lag_bytes);
  const double windows_until_deletion = std::clamp(headroom_bytes / static_cast<double>(recent_bytes), 0.0, 1e6);
  const auto remaining_ms = static_cast<int64_t>(windows_until_deletion * static_cast<double>(snapshot.window_ms));
  return remaining_ms < earliest.remaining_ms ? RetentionDeadline{remaining_ms, "retention.bytes", retention_bytes}
                                              : earliest;
}

std::map<std::string, TopicLag> lags_of(const ClusterSnapshot& snapshot, const GroupSnapshot& group) {
  std::map<std::string, TopicLag> lags;
  for (const auto& [partition, position] : group.positions) {
    const PartitionSnapshot* offsets = snapshot.find(partition);
    if (offsets == nullptr || offsets->end < 0 || offsets->start < 0 || is_no_longer_assigned(group, partition))
      continue;
    TopicLag& lag = lags[partition.topic];
    lag.has_recent_commits = lag.has_recent_commits || !position.commits.empty();
    lag.is_committing |= is_committing_without_members(snapshot, group, position);
    if (position.committed >= 0) lag.deleted += std::max<int64_t>(0, offsets->start - position.committed);
    constexpr int64_t max_trailing_markers = 3;
    lag.may_be_markers = lag.may_be_markers && offsets->start - position.committed <= max_trailing_markers &&
                         snapshot.topics.contains(std::string(protocol::transaction_state_topic));
    if (!position.next_record) continue;
    ++lag.partitions;
    lag.has_assumed_position |= position.is_assumed;
    lag.awaits_commits = lag.awaits_commits && is_next_commit_ahead(snapshot, position) &&
                         position.next_record->arrival_ms > position.commits.back().time_ms - min_behind_ms;
    lag.is_faust_at_gap |= is_faust_at_gap(group, position);
    const bool is_blocked = position.next_record->is_blocked && !group.description.members.empty();
    const bool is_explained = is_blocked || find_consumer_stall(snapshot, group, partition, position);
    if (is_explained) ++lag.stalled;
    lag.total.add(position.lag.records, position.lag.is_estimate);
    if (const auto trend = lag_trend(snapshot, *offsets, position)) {
      lag.trend.consumed_per_s += trend->consumed_per_s;
      lag.trend.produced_per_s += trend->produced_per_s;
      lag.is_falling_behind |= !is_explained && is_falling_behind(snapshot, position, *trend);
    } else {
      lag.trend.produced_per_s +=
          static_cast<double>(offsets->recent_records()) * 1000 / static_cast<double>(snapshot.window_ms);
    }
    const RetentionDeadline retention_deadline =
        retention_deadline_of(snapshot, snapshot.topics.at(partition.topic), *offsets, *position.next_record);
    if (retention_deadline.remaining_ms < lag.retention_deadline.remaining_ms)
      lag.retention_deadline = retention_deadline;
    if (lag.oldest_ms >= 0 && lag.oldest_ms <= position.next_record->arrival_ms) continue;
    lag.oldest_ms = position.next_record->arrival_ms;
    lag.is_oldest_estimated = position.next_record->is_remote;
    lag.partition = partition.partition;
  }
  return lags;
}

// Returns the time to catch up at current rates, or null if the group is not catching up.
std::optional<int64_t> estimate_catch_up_ms(const TopicLag& lag) {
  const auto& [consumed_per_s, produced_per_s, behind_ms] = lag.trend;
  if (lag.is_falling_behind || consumed_per_s <= produced_per_s * 1.05) return std::nullopt;
  return static_cast<int64_t>(
      std::min(1e15, static_cast<double>(lag.total.records) * 1000 / (consumed_per_s - produced_per_s)));
}

void add_findings(Findings& findings, const ClusterSnapshot& snapshot, const GroupSnapshot& group,
                  const std::string& name, const TopicLag& lag) {
  const std::string& id = group.description.id;
  // A consumer that assigns partitions itself is no member, but commits.
  const bool has_members = !group.description.members.empty() || lag.is_committing;
  const int64_t age_ms = lag.oldest_ms < 0 ? 0 : snapshot.now_ms - lag.oldest_ms;
  // By default, coordinators retain an empty group's offsets for a week, even if the group is no longer used.
  const bool is_abandoned = !has_members && (age_ms > abandoned_ms || (lag.deleted > 0 && !lag.has_recent_commits));
  const Subject subject{.topic = name, .partition = lag.partition, .group = id};

  if (lag.deleted > 0 && !is_abandoned)
    findings.push_back(
        {.severity = lag.may_be_markers ? Severity::notice : Severity::critical,
         .pitfall = "lag",
         .subject = subject,
         .summary = fmt::format("Up to {} in topic {} were deleted before group {} consumed them",
                                pluralize(static_cast<size_t>(lag.deleted), "record"), name, id),
         .evidence = {fmt::format("The committed offset is below the log start offset{}",
                                  lag.may_be_markers ? ", but perhaps only by transaction markers" : "")},
         .remedies = {fmt::format("Increase retention: moldau topic alter {} --set retention.ms=...", name),
                      "auto.offset.reset determines where the group resumes: earliest or latest"}});
  if (lag.total.records == 0) return;

  Finding finding{
      .severity = is_abandoned ? Severity::notice : Severity::warning, .pitfall = "lag", .subject = subject};
  finding.evidence.push_back(
      fmt::format("Lag: {} in {}; the oldest record, in partition {}, {} {}", format_records(lag.total),
                  pluralize(lag.partitions, "partition"), lag.partition,
                  lag.is_oldest_estimated ? "is in remote storage and has waited at least" : "has waited",
                  format_duration(age_ms)));
  if (lag.has_assumed_position)
    finding.evidence.emplace_back(
        "It has never committed an offset in a partition that it reads, so the lag may be larger. Check whether it "
        "fails on that partition's first record");
  if (lag.is_faust_at_gap)
    finding.remedies = {faust_remedy};
  else if (has_members && group.is_share_group())
    finding.remedies = {"Add members: any number of them can share a partition"};
  else if (has_members)
    finding.remedies = {"Add consumers, up to the number of partitions, or speed up record processing"};
  else
    finding.remedies = {"Start the group's consumers",
                        fmt::format("If the group is no longer needed: moldau group delete {}", id)};
  const auto catch_up_ms = has_members ? estimate_catch_up_ms(lag) : std::nullopt;
  if (catch_up_ms)
    finding.evidence.push_back(
        fmt::format("At the current rate, the group catches up in {}", format_duration(*catch_up_ms)));

  const int64_t remaining_ms = lag.retention_deadline.remaining_ms;
  const int64_t threshold_ms = snapshot.lag_threshold_ms();
  // Event times can be past the retention on arrival, however fast the group is.
  const int64_t min_age_ms = lag.retention_deadline.setting == "retention.ms"
                                 ? std::min(threshold_ms / 5, lag.retention_deadline.value / 2)
                                 : 0;
  const bool is_backfill_near_its_end = catch_up_ms && lag.retention_deadline.setting == "retention.ms" &&
                                        remaining_ms < lag.retention_deadline.value / 4;
  if ((remaining_ms < age_ms / 3 || is_backfill_near_its_end) && age_ms >= min_age_ms &&
      catch_up_ms.value_or(INT64_MAX) > remaining_ms) {
    if (!is_abandoned) finding.severity = Severity::critical;
    finding.summary =
        fmt::format("Retention will delete records in topic {} that group {} has not consumed{}", name, id,
                    remaining_ms == 0 ? "" : fmt::format(", starting in {}", format_duration(remaining_ms)));
    finding.remedies.insert(finding.remedies.begin(),
                            fmt::format("To buy time: moldau topic alter {} --set {}={}", name,
                                        lag.retention_deadline.setting, lag.retention_deadline.value * 2));
  } else if (lag.stalled == lag.partitions || (age_ms < threshold_ms / 5 && !lag.is_falling_behind)) {
    return;
  } else if (lag.is_falling_behind) {
    finding.summary = fmt::format("Group {} is falling behind on topic {}", id, name);
    finding.evidence.push_back(
        fmt::format("Its lagging partitions grow by {:.0f} offsets per second, and it commits {:.0f}",
                    lag.trend.produced_per_s, lag.trend.consumed_per_s));
  } else if (age_ms < threshold_ms) {
    if (has_members && lag.awaits_commits) return;
    finding.severity = Severity::notice;
    finding.summary = fmt::format("Group {} {} {} behind on topic {}", id,
                                  has_members ? "is" : "has no members, and is", format_duration(age_ms), name);
  } else if (has_members) {
    if (catch_up_ms) finding.severity = Severity::notice;
    finding.summary = fmt::format("Group {} is lagging {} behind on topic {}", id, format_duration(age_ms), name);
  } else if (group.is_share_group()) {
    finding.summary = fmt::format("Group {} has no members, and has not processed {} in topic {}", id,
                                  format_records(lag.total), name);
    finding.remedies.back() += ". This also discards dead letters that have not been written yet";
  } else {
    finding.summary =
        fmt::format("Group {} has no members, and has not consumed topic {} for {}", id, name, format_duration(age_ms));
  }
  findings.push_back(std::move(finding));
}

// The offset of the first pass is older than any end offset in the snapshot, so a busy group cannot appear to be ahead.
// The leader rewinds a share group by itself.
void add_offsets_beyond_end(Findings& findings, const ClusterSnapshot& snapshot, const GroupSnapshot& group) {
  if (group.is_share_group()) return;
  const std::string& id = group.description.id;
  struct Ahead {
    std::vector<int32_t> partitions;
    std::vector<std::string> evidence;
  };
  std::map<std::string, Ahead> topics;
  for (const auto& [partition, position] : group.positions) {
    const PartitionSnapshot* offsets = snapshot.find(partition);
    if (offsets == nullptr || offsets->end < 0 ||
        std::min(position.committed, position.first_pass_committed) <= offsets->end)
      continue;
    topics[partition.topic].partitions.push_back(partition.partition);
    topics[partition.topic].evidence.push_back(
        fmt::format("{} (committed {}, ends at {})", format_partition(partition), position.committed, offsets->end));
  }
  for (const auto& [topic, ahead] : topics)
    findings.push_back(
        {.severity = Severity::critical,
         .pitfall = "offset beyond the log",
         .subject = {.topic = topic, .group = id},
         .summary = fmt::format("Group {} has committed offsets beyond the end of topic {}, and can skip new records",
                                id, topic),
         .evidence = {format_list(ahead.evidence),
                      "The log has probably lost its newest records in a power loss or an unclean leader election"},
         .remedies = {fmt::format("Stop the group, then: moldau group seek {} --topic {}:{} --to-latest", id, topic,
                                  fmt::join(ahead.partitions, ",")),
                      "If records were produced since the loss, use --to-time with the time of the loss instead"}});
}

}  // namespace

Findings find_lag(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [id, group] : snapshot.groups) {
    if (id == client::resend_group_id) continue;  // this group's offsets only track which dead letters were resent
    add_offsets_beyond_end(findings, snapshot, group);
    for (const auto& [topic, lag] : lags_of(snapshot, group)) add_findings(findings, snapshot, group, topic, lag);
  }
  return findings;
}

}  // namespace moldau::doctor
