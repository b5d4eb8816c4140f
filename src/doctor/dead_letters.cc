// Detects records that share groups have dead-lettered, and share groups without a working dead-letter topic.
#include <fmt/format.h>

#include <algorithm>

#include "doctor/detectors.h"
#include "doctor/wording.h"

namespace moldau::doctor {

namespace {

// One group's dead letters from one source topic.
struct GivenUp {
  size_t records = 0;
  std::map<std::string, size_t> reasons;
  const client::DeadLetter* newest = nullptr;
};
struct Origin {
  std::string group;
  std::string topic;  // the source topic
  std::string letters;
  friend auto operator<=>(const Origin&, const Origin&) = default;
};

Finding finding_of(const Facts& facts, const Origin& origin, const GivenUp& given_up) {
  std::vector<std::string> reasons;
  for (const auto& [reason, count] : given_up.reasons) reasons.push_back(fmt::format("{} × \"{}\"", count, reason));
  const client::DeadLetter& newest = *given_up.newest;
  Finding finding{
      .severity = Severity::warning,
      .pitfall = "dead letters",
      .subject = {.topic = origin.topic, .group = origin.group},
      .summary = fmt::format("Group {} has dead-lettered {}{} from topic {} in the last {}", origin.group,
                             facts.has_more_dead_letters ? "at least " : "", counted(given_up.records, "record"),
                             origin.topic, duration_text(facts.window_ms)),
      .evidence = {fmt::format("Reasons: {}", list_of(reasons)),
                   fmt::format("Most recent: offset {} of {}, deliveries: {}", newest.source_offset,
                               text_of(newest.source), newest.deliveries)},
      .cure = {fmt::format("List them: moldau dead-letter list {}", origin.letters),
               fmt::format("Once the cause is fixed: moldau dead-letter resend {}", origin.letters)}};
  if (newest.has_copy())
    finding.evidence.back() +=
        fmt::format(", key {}, value {}", quoted(newest.record.key), quoted(newest.record.value, 200));
  return finding;
}

struct Obstacle {
  std::string why;
  std::string cure;
};

// Returns the reason why a group's dead letters cannot be written, or null if they can.
std::optional<Obstacle> obstacle(const Facts& facts, const std::string& group, const std::string& letters) {
  if (!letters.starts_with(facts.dead_letter_prefix))
    return Obstacle{fmt::format("does not begin with \"{}\"", facts.dead_letter_prefix),
                    fmt::format("moldau group alter {} --set {}={}{}", group, client::dead_letter_topic_config,
                                facts.dead_letter_prefix, letters)};
  const auto enable = [&letters](std::string_view verb) {
    return fmt::format("moldau topic {} {} --set {}=true", verb, letters, client::takes_dead_letters_config);
  };
  const auto topic = facts.topics.find(letters);
  if (topic == facts.topics.end())
    return facts.creates_dead_letter_topics ? std::nullopt
                                            : std::optional(Obstacle{"does not exist", enable("create")});
  const auto setting = topic->second.settings.find(std::string(client::takes_dead_letters_config));
  if (setting == topic->second.settings.end() || setting->second.value == "true") return std::nullopt;
  return Obstacle{"is not enabled as a dead-letter topic", enable("alter")};
}

// Moldau retains failed records until their dead letters can be written. Apache Kafka drops them.
void add_stuck(Findings& findings, const Facts& facts, const std::string& id, const GroupFacts& group) {
  const auto setting = group.settings.find(std::string(client::dead_letter_topic_config));
  const std::string letters = setting == group.settings.end() ? "" : setting->second.value.value_or("");
  const auto found = letters.empty() ? std::nullopt : obstacle(facts, id, letters);
  if (!found) return;
  const bool has_records =
      std::ranges::any_of(group.positions, [](const auto& one) { return one.second.left.value_or(0) != 0; });
  findings.push_back(
      {.severity = has_records ? Severity::warning : Severity::notice,
       .pitfall = "dead letters",
       .subject = {.topic = letters, .group = id},
       .summary = fmt::format("Dead letters for group {} cannot be written: topic {} {}", id, letters, found->why),
       .evidence = {"Failed records stay pending until this is fixed; Apache Kafka brokers drop them"},
       .cure = {found->cure}});
}

// Returns false for brokers without dead-letter support (KIP-1191), which lack the config.
bool drops_what_it_gives_up(const GroupFacts& group) {
  const auto setting = group.settings.find(std::string(client::dead_letter_topic_config));
  return setting != group.settings.end() && setting->second.value.value_or("").empty();
}

}  // namespace

Findings find_dead_letters(const Facts& facts) {
  std::map<Origin, GivenUp> all;
  for (const client::DeadLetter& letter : facts.dead_letters) {
    GivenUp& given_up = all[{letter.group, letter.source.topic, letter.topic.topic}];
    ++given_up.records;
    ++given_up.reasons[letter.reason];
    if (given_up.newest == nullptr || given_up.newest->timestamp_ms <= letter.timestamp_ms) given_up.newest = &letter;
  }
  Findings findings;
  for (const auto& [origin, given_up] : all) findings.push_back(finding_of(facts, origin, given_up));
  for (const auto& [id, group] : facts.groups) {
    add_stuck(findings, facts, id, group);
    if (!drops_what_it_gives_up(group)) continue;
    findings.push_back(
        {.severity = Severity::notice,
         .pitfall = "dead letters",
         .subject = {.group = id},
         .summary = fmt::format("Group {} has no dead-letter topic, so failed records are dropped silently", id),
         .evidence = {"A record is archived when a member rejects it or it reaches share.delivery.count.limit"},
         .cure = {
             fmt::format("moldau topic create dlq.{} --set {}=true", id, client::takes_dead_letters_config),
             fmt::format("moldau group alter {} --set {}=dlq.{} --set errors.deadletterqueue.copy.record.enable=true",
                         id, client::dead_letter_topic_config, id)}});
  }
  return findings;
}

}  // namespace moldau::doctor
