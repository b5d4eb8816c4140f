#include "cli/doctor_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>
#include <optional>
#include <utility>

#include "base/readable.h"
#include "doctor/wording.h"

namespace moldau::cli {

using doctor::Facts;
using doctor::Finding;
using doctor::Findings;

namespace {

constexpr size_t shown_of_a_kind = 5;  // after an outage, hundreds of groups may be lagging

std::string text_of(const Finding& finding) {
  std::string text =
      fmt::format("{}: {}\n  {}\n", name_of(finding.severity), finding.pitfall, printable(finding.summary));
  for (const std::string& line : finding.evidence) text += fmt::format("    {}\n", printable(line));
  for (const std::string& line : finding.cure) text += fmt::format("  -> {}\n", printable(line));
  return text + "\n";
}

boost::json::array to_json(const std::vector<std::string>& lines) {
  return boost::json::array(lines.begin(), lines.end());
}

// The offset of the first record that the finding's group has not consumed.
std::optional<int64_t> unread_offset(const Facts& facts, const doctor::Subject& subject) {
  const auto group = facts.groups.find(subject.group);
  if (group == facts.groups.end()) return std::nullopt;
  const auto position = group->second.positions.find({subject.topic, subject.partition});
  if (position == group->second.positions.end() || !position->second.next) return std::nullopt;
  return position->second.next->offset;
}

boost::json::object to_json(const Facts& facts, const Finding& finding) {
  boost::json::object json{{"severity", name_of(finding.severity)}, {"pitfall", finding.pitfall}};
  if (!finding.subject.topic.empty()) json["topic"] = finding.subject.topic;
  if (finding.subject.partition >= 0) json["partition"] = finding.subject.partition;
  if (!finding.subject.group.empty()) json["group"] = finding.subject.group;
  if (const auto offset = unread_offset(facts, finding.subject)) json["offset"] = *offset;
  json["summary"] = finding.summary;
  json["evidence"] = to_json(finding.evidence);
  json["cure"] = to_json(finding.cure);
  return json;
}

// Totals over the partitions of a schedule topic whose leaders responded.
struct WaitingRecords {
  int64_t count = 0;
  int64_t due_count = 0;
  std::optional<int64_t> next_due_ms;
};

std::map<std::string, WaitingRecords> waiting_by_topic(const Facts& facts) {
  std::map<std::string, WaitingRecords> topics;
  for (const auto& [name, topic] : facts.topics)
    for (const auto& [index, status] : topic.schedules) {
      if (status.waiting_count < 0) continue;
      WaitingRecords& waiting = topics[name];
      waiting.count += status.waiting_count;
      waiting.due_count += status.due_count;
      if (status.next_due_timestamp >= 0)
        waiting.next_due_ms = std::min(waiting.next_due_ms.value_or(INT64_MAX), status.next_due_timestamp);
    }
  return topics;
}

}  // namespace

std::string doctor_report(const Facts& facts, const Findings& findings) {
  std::string text;
  std::map<std::string_view, size_t> counts;
  for (const Finding& finding : findings)
    if (++counts[finding.pitfall] <= shown_of_a_kind) text += text_of(finding);
  for (const auto& [pitfall, count] : counts)
    if (count > shown_of_a_kind)
      text += fmt::format("{} of {} findings about {} are shown; --json lists all.\n\n", shown_of_a_kind,
                          count_text(static_cast<int64_t>(count)), pitfall);
  const std::string_view scope = facts.unseen.empty() ? "" : ", as far as could be checked";
  if (findings.empty())
    text += fmt::format("Healthy{}: nothing found.\n", scope);
  else if (doctor::is_healthy(findings))
    text += fmt::format("Healthy{}, apart from notices.\n", scope);
  for (const auto& [name, waiting] : waiting_by_topic(facts))
    if (waiting.count > 0)
      text += fmt::format("Pending in {}: {}, {} due{}.\n", printable(name),
                          counted(static_cast<size_t>(waiting.count), "record"), count_text(waiting.due_count),
                          waiting.next_due_ms ? "; the next due time is " + instant_text(*waiting.next_due_ms) : "");
  text +=
      fmt::format("Examined {}, {} and {}; sampled {} ({}) from the last {}.\n",
                  counted(facts.brokers.size(), "broker"), counted(facts.topics.size(), "topic"),
                  counted(facts.groups.size(), "group"), counted(static_cast<size_t>(facts.sampled_records), "record"),
                  size_text(static_cast<uint64_t>(facts.sampled_bytes)), duration_text(facts.window_ms));
  for (const auto& [reason, names] : facts.unseen)
    text +=
        printable(fmt::format("Not examined: {}: {}", doctor::list_of({names.begin(), names.end()}), reason)) + "\n";
  return text;
}

boost::json::object doctor_json(const Facts& facts, const Findings& findings) {
  boost::json::array found;
  for (const Finding& finding : findings) found.push_back(to_json(facts, finding));
  boost::json::array unseen;
  for (const auto& [reason, names] : facts.unseen)
    unseen.push_back(boost::json::object{{"reason", reason}, {"names", to_json({names.begin(), names.end()})}});
  boost::json::array schedules;
  for (const auto& [name, waiting] : waiting_by_topic(facts))
    schedules.push_back(
        boost::json::object{{"topic", name},
                            {"waiting", waiting.count},
                            {"due", waiting.due_count},
                            {"next_due_ms", waiting.next_due_ms ? boost::json::value(*waiting.next_due_ms) : nullptr}});
  return {{"healthy", doctor::is_healthy(findings)},
          {"findings", std::move(found)},
          {"schedules", std::move(schedules)},
          {"not_examined", std::move(unseen)},
          {"examined", boost::json::object{{"brokers", facts.brokers.size()},
                                           {"topics", facts.topics.size()},
                                           {"groups", facts.groups.size()},
                                           {"sampled_records", facts.sampled_records},
                                           {"sampled_bytes", facts.sampled_bytes},
                                           {"window_ms", facts.window_ms}}}};
}

}  // namespace moldau::cli
