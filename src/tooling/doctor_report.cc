#include "tooling/doctor_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <map>
#include <optional>
#include <utility>

#include "base/human_readable.h"
#include "doctor/detectors/formatting.h"

namespace moldau::tooling {

using doctor::ClusterSnapshot;
using doctor::Finding;
using doctor::Findings;

namespace {

constexpr size_t max_findings_per_kind = 5;  // after an outage, hundreds of groups may be lagging

std::string text_of(const Finding& finding) {
  std::string text =
      fmt::format("{}: {}\n  {}\n", name_of(finding.severity), finding.pitfall, printable(finding.summary));
  for (const std::string& line : finding.evidence) text += fmt::format("    {}\n", printable(line));
  for (const std::string& line : finding.remedies) text += fmt::format("  -> {}\n", printable(line));
  return text + "\n";
}

boost::json::array to_json(const std::vector<std::string>& lines) {
  return boost::json::array(lines.begin(), lines.end());
}

// The offset of the first record that the finding's group has not consumed.
std::optional<int64_t> first_unconsumed_offset(const ClusterSnapshot& snapshot, const doctor::Subject& subject) {
  const auto group = snapshot.groups.find(subject.group);
  if (group == snapshot.groups.end()) return std::nullopt;
  const auto position = group->second.positions.find({subject.topic, subject.partition});
  if (position == group->second.positions.end() || !position->second.next_record) return std::nullopt;
  return position->second.next_record->offset;
}

boost::json::object to_json(const ClusterSnapshot& snapshot, const Finding& finding) {
  boost::json::object json{{"severity", name_of(finding.severity)}, {"pitfall", finding.pitfall}};
  if (!finding.subject.topic.empty()) json["topic"] = finding.subject.topic;
  if (finding.subject.partition >= 0) json["partition"] = finding.subject.partition;
  if (!finding.subject.group.empty()) json["group"] = finding.subject.group;
  if (const auto offset = first_unconsumed_offset(snapshot, finding.subject)) json["offset"] = *offset;
  json["summary"] = finding.summary;
  json["evidence"] = to_json(finding.evidence);
  json["cure"] = to_json(finding.remedies);
  return json;
}

// Pending record counts of a schedule topic, summed over the partitions whose leaders responded.
struct PendingRecordCounts {
  int64_t count = 0;
  int64_t due_count = 0;
  std::optional<int64_t> next_due_ms;
};

std::map<std::string, PendingRecordCounts> pending_by_topic(const ClusterSnapshot& snapshot) {
  std::map<std::string, PendingRecordCounts> topics;
  for (const auto& [name, topic] : snapshot.topics)
    for (const auto& [index, status] : topic.schedules) {
      if (status.waiting_count < 0) continue;
      PendingRecordCounts& pending = topics[name];
      pending.count += status.waiting_count;
      pending.due_count += status.due_count;
      if (status.next_due_timestamp >= 0)
        pending.next_due_ms = std::min(pending.next_due_ms.value_or(INT64_MAX), status.next_due_timestamp);
    }
  return topics;
}

}  // namespace

std::string doctor_report(const ClusterSnapshot& snapshot, const Findings& findings) {
  std::string text;
  std::map<std::string_view, size_t> counts;
  for (const Finding& finding : findings)
    if (++counts[finding.pitfall] <= max_findings_per_kind) text += text_of(finding);
  for (const auto& [pitfall, count] : counts)
    if (count > max_findings_per_kind)
      text += fmt::format("{} of {} findings about {} are shown; --json lists all.\n\n", max_findings_per_kind,
                          format_count(static_cast<int64_t>(count)), pitfall);
  if (doctor::is_healthy(snapshot, findings))
    text += findings.empty() ? "Healthy: nothing found.\n" : "Healthy, apart from notices.\n";
  else if (!doctor::has_problems(findings))
    text += "Incomplete: no problem was found, but not everything could be examined.\n";
  for (const auto& [name, pending] : pending_by_topic(snapshot))
    if (pending.count > 0)
      text +=
          fmt::format("Pending in {}: {}, {} due{}.\n", printable(name),
                      pluralize(static_cast<size_t>(pending.count), "record"), format_count(pending.due_count),
                      pending.next_due_ms ? "; the next due time is " + format_timestamp(*pending.next_due_ms) : "");
  text += fmt::format("Examined {}, {} and {}; sampled {} ({}) from the last {}.\n",
                      pluralize(snapshot.brokers.size(), "broker"), pluralize(snapshot.topics.size(), "topic"),
                      pluralize(snapshot.groups.size(), "group"),
                      pluralize(static_cast<size_t>(snapshot.sampled_records), "record"),
                      format_size(static_cast<uint64_t>(snapshot.sampled_bytes)), format_duration(snapshot.window_ms));
  if (snapshot.idle_topics > 0)
    text += fmt::format("Left out: {} idle topics with all replicas in sync, and the balance of the brokers.\n",
                        format_count(snapshot.idle_topics));
  for (const auto& [reason, names] : snapshot.not_examined)
    text += printable(fmt::format("Not examined: {}: {}", doctor::format_list({names.begin(), names.end()}), reason)) +
            "\n";
  return text;
}

boost::json::object doctor_json(const ClusterSnapshot& snapshot, const Findings& findings) {
  boost::json::array findings_json;
  for (const Finding& finding : findings) findings_json.push_back(to_json(snapshot, finding));
  boost::json::array skipped;
  for (const auto& [reason, names] : snapshot.not_examined)
    skipped.push_back(boost::json::object{{"reason", reason}, {"names", to_json({names.begin(), names.end()})}});
  boost::json::array schedules;
  for (const auto& [name, pending] : pending_by_topic(snapshot))
    schedules.push_back(
        boost::json::object{{"topic", name},
                            {"waiting", pending.count},
                            {"due", pending.due_count},
                            {"next_due_ms", pending.next_due_ms ? boost::json::value(*pending.next_due_ms) : nullptr}});
  return {{"healthy", doctor::is_healthy(snapshot, findings)},
          {"findings", std::move(findings_json)},
          {"schedules", std::move(schedules)},
          {"not_examined", std::move(skipped)},
          {"idle_topics", snapshot.idle_topics},
          {"examined", boost::json::object{{"brokers", snapshot.brokers.size()},
                                           {"topics", snapshot.topics.size()},
                                           {"groups", snapshot.groups.size()},
                                           {"sampled_records", snapshot.sampled_records},
                                           {"sampled_bytes", snapshot.sampled_bytes},
                                           {"window_ms", snapshot.window_ms}}}};
}

}  // namespace moldau::tooling
