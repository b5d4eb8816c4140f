// Detects records that share groups have dead-lettered, and share groups without a working dead-letter topic.
#include <fmt/format.h>

#include <algorithm>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

// One group's dead letters from one source topic.
struct DeadLetterStats {
  size_t records = 0;
  std::map<std::string, size_t> reasons;
  const client::DeadLetter* newest = nullptr;
};
struct Origin {
  std::string group;
  std::string topic;  // the source topic
  std::string dead_letter_topic;
  friend auto operator<=>(const Origin&, const Origin&) = default;
};

Finding finding_of(const ClusterSnapshot& snapshot, const Origin& origin, const DeadLetterStats& stats) {
  std::vector<std::string> reasons;
  for (const auto& [reason, count] : stats.reasons) reasons.push_back(fmt::format("{} × \"{}\"", count, reason));
  const client::DeadLetter& newest = *stats.newest;
  Finding finding{
      .severity = Severity::warning,
      .pitfall = "dead letters",
      .subject = {.topic = origin.topic, .group = origin.group},
      .summary = fmt::format("Group {} has dead-lettered {}{} from topic {} in the last {}", origin.group,
                             snapshot.has_more_dead_letters ? "at least " : "", pluralize(stats.records, "record"),
                             origin.topic, format_duration(snapshot.window_ms)),
      .evidence = {fmt::format("Reasons: {}", format_list(reasons)),
                   fmt::format("Most recent: offset {} of {}, deliveries: {}", newest.source_offset,
                               format_partition(newest.source), newest.delivery_count)},
      .remedies = {fmt::format("List them: moldau dead-letter list {}", origin.dead_letter_topic),
                   fmt::format("Once the cause is fixed: moldau dead-letter resend {}", origin.dead_letter_topic)}};
  if (newest.has_record_copy()) {
    finding.record = {newest.topic.topic, newest.topic.partition, newest.offset, finding.evidence.size() - 1};
    finding.evidence.back() +=
        fmt::format(", key {}, value {}", quoted(newest.record.key), quoted(newest.record.value, 200));
  }
  return finding;
}

struct DeadLetterTopicError {
  std::string reason;
  std::string remedy;
};

// Returns the reason why a group's dead letters cannot be written, or null if they can.
std::optional<DeadLetterTopicError> check_dead_letter_topic(const ClusterSnapshot& snapshot, const std::string& group,
                                                            const std::string& dead_letter_topic) {
  if (!dead_letter_topic.starts_with(snapshot.dead_letter_prefix))
    return DeadLetterTopicError{
        fmt::format("does not begin with \"{}\"", snapshot.dead_letter_prefix),
        fmt::format("moldau group alter {} --set {}={}{}", group, client::dead_letter_topic_config,
                    snapshot.dead_letter_prefix, dead_letter_topic)};
  const auto enable_command = [&dead_letter_topic](std::string_view verb) {
    return fmt::format("moldau topic {} {} --set {}=true", verb, dead_letter_topic, client::dead_letter_enable_config);
  };
  const auto topic = snapshot.topics.find(dead_letter_topic);
  if (topic == snapshot.topics.end())
    return snapshot.auto_creates_dead_letter_topics
               ? std::nullopt
               : std::optional(DeadLetterTopicError{"does not exist", enable_command("create")});
  const auto setting = topic->second.settings.find(std::string(client::dead_letter_enable_config));
  if (setting == topic->second.settings.end() || setting->second.value == "true") return std::nullopt;
  return DeadLetterTopicError{"is not enabled as a dead-letter topic", enable_command("alter")};
}

// Moldau retains failed records until their dead letters can be written. Apache Kafka drops them.
void add_blocked_dead_letters(Findings& findings, const ClusterSnapshot& snapshot, const std::string& id,
                              const GroupSnapshot& group) {
  const auto setting = group.settings.find(std::string(client::dead_letter_topic_config));
  const std::string dead_letter_topic = setting == group.settings.end() ? "" : setting->second.value.value_or("");
  const auto found =
      dead_letter_topic.empty() ? std::nullopt : check_dead_letter_topic(snapshot, id, dead_letter_topic);
  if (!found) return;
  const bool has_records =
      std::ranges::any_of(group.positions, [](const auto& entry) { return entry.second.share_lag.value_or(0) != 0; });
  findings.push_back({.severity = has_records ? Severity::warning : Severity::notice,
                      .pitfall = "dead letters",
                      .subject = {.topic = dead_letter_topic, .group = id},
                      .summary = fmt::format("Dead letters for group {} cannot be written: topic {} {}", id,
                                             dead_letter_topic, found->reason),
                      .evidence = {"Failed records stay pending until this is fixed; Apache Kafka brokers drop them"},
                      .remedies = {found->remedy}});
}

// Whether the share group could have a dead-letter topic but has none. Returns false if the broker does not know the
// config, because it lacks dead-letter support (KIP-1191).
bool lacks_dead_letter_topic(const GroupSnapshot& group) {
  const auto setting = group.settings.find(std::string(client::dead_letter_topic_config));
  return setting != group.settings.end() && setting->second.value.value_or("").empty();
}

}  // namespace

Findings find_dead_letters(const ClusterSnapshot& snapshot) {
  std::map<Origin, DeadLetterStats> stats_by_origin;
  for (const client::DeadLetter& dead_letter : snapshot.dead_letters) {
    DeadLetterStats& stats = stats_by_origin[{dead_letter.group, dead_letter.source.topic, dead_letter.topic.topic}];
    ++stats.records;
    ++stats.reasons[dead_letter.reason];
    if (stats.newest == nullptr || stats.newest->timestamp_ms <= dead_letter.timestamp_ms) stats.newest = &dead_letter;
  }
  Findings findings;
  for (const auto& [origin, stats] : stats_by_origin) findings.push_back(finding_of(snapshot, origin, stats));
  for (const auto& [id, group] : snapshot.groups) {
    add_blocked_dead_letters(findings, snapshot, id, group);
    if (!lacks_dead_letter_topic(group)) continue;
    findings.push_back(
        {.severity = Severity::notice,
         .pitfall = "dead letters",
         .subject = {.group = id},
         .summary = fmt::format("Group {} has no dead-letter topic, so failed records are dropped silently", id),
         .evidence = {"A record is archived when a member rejects it or it reaches share.delivery.count.limit"},
         .remedies = {
             fmt::format("moldau topic create dlq.{} --set {}=true", id, client::dead_letter_enable_config),
             fmt::format("moldau group alter {} --set {}=dlq.{} --set errors.deadletterqueue.copy.record.enable=true",
                         id, client::dead_letter_topic_config, id)}});
  }
  return findings;
}

}  // namespace moldau::doctor
