#include "tooling/group_output.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <ranges>

#include "base/human_readable.h"
#include "tooling/settings.h"
#include "tooling/table.h"

namespace moldau::tooling {

namespace {

using client::GroupDescription;
using client::GroupMember;
using client::InFlightRecords;
using enum Table::Align;

boost::json::value json_or_null(int64_t number) {
  return number < 0 ? boost::json::value(nullptr) : boost::json::value(number);
}

// Returns {"orders": [0, 2], ...}. The partitions are sorted.
boost::json::object partitions_json(const std::vector<client::TopicPartition>& partitions) {
  boost::json::object json;
  for (const auto& [topic, partition] : partitions) {
    boost::json::value& list = json[topic];
    if (list.is_null()) list = boost::json::array();
    list.get_array().push_back(partition);
  }
  return json;
}

boost::json::object member_json(const GroupMember& member, const std::string& group_type) {
  boost::json::object json{{"member", member.id},
                           {"client", member.client_id},
                           {"host", member.host},
                           {"protocol", member.uses_classic_protocol ? "classic" : group_type},
                           {"topics", boost::json::array(member.topics.begin(), member.topics.end())},
                           {"partitions", member.assignment.size()},
                           {"assignment", partitions_json(member.assignment)}};
  if (member.instance_id) json["instance"] = *member.instance_id;
  if (member.topic_regex) json["topic_regex"] = *member.topic_regex;
  if (member.epoch == client::static_leave_epoch) json["away"] = true;
  if (member.epoch >= 0) {
    json["epoch"] = member.epoch;
    json["target"] = partitions_json(member.target_assignment);
  }
  return json;
}

std::string_view state_name(const InFlightRecords::Range& range) {
  if (range.state == InFlightRecords::Range::State::acquired) return "locked";
  if (range.state == InFlightRecords::Range::State::archiving) return "given up";
  return range.remaining_ms > 0 ? "backing off" : "available";
}

boost::json::object in_flight_json(const InFlightRecords& records) {
  boost::json::array ranges;
  for (const InFlightRecords::Range& range : records.ranges) {
    boost::json::object json{{"first", range.first_offset},
                             {"last", range.last_offset},
                             {"state", state_name(range)},
                             {"deliveries", range.delivery_count},
                             {"remaining_ms", range.remaining_ms}};
    if (!range.member_id.empty()) json["member"] = range.member_id;
    ranges.push_back(std::move(json));
  }
  return {{"records", records.count}, {"waiting_for_key", records.blocked_by_key_count}, {"ranges", std::move(ranges)}};
}

boost::json::object lag_json(const PartitionLag& lag) {
  boost::json::object json{
      {"topic", lag.partition.topic},
      {"partition", lag.partition.partition},
      {"committed", json_or_null(lag.committed_offset)},
      {"start", json_or_null(lag.unread.start_offset)},
      {"end", json_or_null(lag.unread.end_offset)},
      {"lag", json_or_null(lag.lag ? lag.lag->records : -1)},
      {"lag_seconds",
       lag.age_ms() < 0 ? boost::json::value(nullptr) : boost::json::value(static_cast<double>(lag.age_ms()) / 1000)}};
  if (lag.unread.is_first_remote) json["remote"] = true;
  if (lag.lag && lag.lag->is_estimate) json["lag_is_estimate"] = true;
  if (lag.unread.blocked_records > 0) json["behind_open_transaction"] = lag.unread.blocked_records;
  if (!lag.member_id.empty()) json["member"] = lag.member_id;
  if (lag.in_flight) json["in_flight"] = in_flight_json(*lag.in_flight);
  if (lag.error) json["error"] = lag.error->message;
  return json;
}

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

std::string time_lag_text(const PartitionLag& lag) {
  if (lag.age_ms() < 0) return lag.unread.is_first_remote ? "remote" : "-";
  return (lag.unread.is_first_remote ? "> " : "") + format_duration(lag.age_ms());
}

// Formats a pending change as "current -> target".
std::string change_text(const std::string& current, const std::string& target) {
  return current == target ? or_dash(current) : or_dash(current) + " -> " + or_dash(target);
}

std::string epoch_text(const GroupMember& member) {
  if (member.epoch == client::static_leave_epoch) return "away";
  return member.epoch < 0 ? "-" : std::to_string(member.epoch);
}

std::string subscription_text(const GroupMember& member) {
  std::string text = fmt::format("{}", fmt::join(member.topics, ", "));
  if (member.topic_regex) text += (text.empty() ? "" : ", ") + ("matching " + *member.topic_regex);
  return or_dash(text);
}

std::string summary_text(const GroupDescription& group) {
  std::string text = fmt::format("Group {}\n  state        {}\n  type         {}{}\n", printable(group.id), group.state,
                                 group.type, group.protocol.empty() ? "" : ", assignor " + printable(group.protocol));
  if (group.epoch >= 0)
    text += fmt::format("  epoch        {}, target assignment {}\n", group.epoch, group.assignment_epoch);
  text += fmt::format("  coordinator  {}\n  members      {}", group.coordinator, group.members.size());
  const auto classic_member_count = std::ranges::count_if(group.members, &GroupMember::uses_classic_protocol);
  if (group.type != "classic" && classic_member_count > 0)
    text += fmt::format(", {} with the classic protocol", classic_member_count);
  return text + "\n";
}

std::string range_state_text(const InFlightRecords::Range& range) {
  if (range.state == InFlightRecords::Range::State::archiving) return "pending dead-letter topic write";
  if (range.remaining_ms == 0) return std::string(state_name(range));
  return fmt::format("{}, {} left", state_name(range), format_duration(range.remaining_ms));
}

// Lists each partition's lowest-offset in-flight records, because those keep the share-partition start offset from
// advancing.
std::string in_flight_text(const std::vector<PartitionLag>& lags) {
  constexpr size_t max_ranges_per_partition = 5;
  Table table({{"IN FLIGHT"}, {"DELIVERIES", right}, {"STATE"}, {"MEMBER"}});
  int64_t waiting_for_key = 0;
  int64_t omitted_count = 0;
  for (const PartitionLag& lag : lags) {
    if (!lag.in_flight) continue;
    waiting_for_key += lag.in_flight->blocked_by_key_count;
    omitted_count += lag.in_flight->count - lag.in_flight->blocked_by_key_count;
    for (const InFlightRecords::Range& range : lag.in_flight->ranges | std::views::take(max_ranges_per_partition)) {
      std::string position = fmt::format("{}-{}@{}", lag.partition.topic, lag.partition.partition, range.first_offset);
      if (range.last_offset > range.first_offset) position += fmt::format("..{}", range.last_offset);
      table.add({position, std::to_string(range.delivery_count), range_state_text(range), or_dash(range.member_id)});
      omitted_count -= range.last_offset - range.first_offset + 1;
    }
  }
  if (table.is_empty()) return "";
  std::string text = "\n" + table.to_string();
  if (omitted_count > 0) text += fmt::format("In flight, but not listed: {}\n", format_count(omitted_count));
  if (waiting_for_key > 0)
    text += fmt::format("Waiting for an earlier record with the same key: {}\n", format_count(waiting_for_key));
  return text;
}

// The lag table for a share group, where partitions have no single owner.
std::string share_group_lags_text(const std::vector<PartitionLag>& lags) {
  if (lags.empty()) return "The group has not read anything yet.\n";
  Table table({{"TOPIC"},
               {"PARTITION", right},
               {"START", right},
               {"END", right},
               {"LAG", right},
               {"IN FLIGHT", right},
               {"OLDEST", right}});
  client::RecordTotal total;
  size_t unknown_lag_count = 0;
  for (const PartitionLag& lag : lags) {
    if (lag.lag) total.add(lag.lag->records, lag.lag->is_estimate);
    if (!lag.lag) ++unknown_lag_count;
    table.add({lag.partition.topic, std::to_string(lag.partition.partition),
               lag.committed_offset < 0 ? "-" : format_count(lag.committed_offset),
               lag.unread.end_offset < 0 ? "?" : format_count(lag.unread.end_offset),
               lag.lag ? lag.lag->to_string() : "-", lag.in_flight ? format_count(lag.in_flight->count) : "-",
               time_lag_text(lag)});
  }
  return table.to_string() +
         fmt::format("Unprocessed records: {}{}\n", total.to_string(),
                     unknown_lag_count > 0 ? ", and unknown for " + pluralize(unknown_lag_count, "partition") : "") +
         in_flight_text(lags);
}

std::string lags_text(const std::vector<PartitionLag>& lags) {
  if (lags.empty()) return "The group has no committed offsets and no assigned partitions.\n";
  Table table({{"TOPIC"},
               {"PARTITION", right},
               {"COMMITTED", right},
               {"END", right},
               {"LAG", right},
               {"BEHIND", right},
               {"MEMBER"}});
  client::RecordTotal total;
  size_t unknown_lag_count = 0;
  int64_t blocked_count = 0;
  for (const PartitionLag& lag : lags) {
    if (lag.lag) total.add(lag.lag->records, lag.lag->is_estimate);
    if (!lag.lag) ++unknown_lag_count;
    blocked_count += lag.unread.blocked_records;
    table.add({lag.partition.topic, std::to_string(lag.partition.partition),
               lag.committed_offset < 0 ? "-" : format_count(lag.committed_offset),
               lag.unread.end_offset < 0 ? "?" : format_count(lag.unread.end_offset),
               lag.lag ? lag.lag->to_string() : "-", time_lag_text(lag),
               change_text(lag.member_id, lag.target_member_id)});
  }
  std::string text = fmt::format("Total lag: {} record{}", total.to_string(), total.records == 1 ? "" : "s");
  if (unknown_lag_count > 0)
    text += fmt::format(", and unknown for {} without a {}", pluralize(unknown_lag_count, "partition"),
                        std::ranges::any_of(lags, [](const PartitionLag& lag) { return lag.error.has_value(); })
                            ? "committed offset or a leader that responds"
                            : "committed offset");
  if (blocked_count > 0)
    text += fmt::format("\nBehind an open transaction: {}. See: moldau transaction list --open",
                        format_count(blocked_count));
  return table.to_string() + text + "\n";
}

std::string members_text(const std::vector<GroupMember>& members) {
  Table table(
      {{"MEMBER"}, {"INSTANCE"}, {"CLIENT"}, {"HOST"}, {"EPOCH", right}, {"PARTITIONS", right}, {"SUBSCRIPTION"}});
  for (const GroupMember& member : members) {
    table.add({member.id, member.instance_id.value_or("-"), member.client_id, member.host, epoch_text(member),
               change_text(std::to_string(member.assignment.size()), std::to_string(member.target_assignment.size())),
               subscription_text(member)});
  }
  return table.to_string();
}

}  // namespace

std::string group_settings_text(const client::ConfigEntries& settings) {
  std::string text;
  for (const auto& [name, entry] : settings)
    if (entry.source == client::ConfigEntry::Source::group)
      text += fmt::format("  {:13}{}={}\n", text.empty() ? "settings" : "", name, printable(value_of(entry)));
  return text;
}

std::string group_text(const GroupDescription& group, const std::vector<PartitionLag>& lags,
                       const client::ConfigEntries& settings) {
  std::string text = summary_text(group) + group_settings_text(settings) + "\n" +
                     (group.type == client::share_group_type ? share_group_lags_text(lags) : lags_text(lags));
  if (!group.members.empty()) text += "\n" + members_text(group.members);
  return text;
}

boost::json::object group_json(const GroupDescription& group, const std::vector<PartitionLag>& lags) {
  boost::json::array members;
  for (const GroupMember& member : group.members) members.push_back(member_json(member, group.type));
  boost::json::array partitions;
  for (const PartitionLag& lag : lags) partitions.push_back(lag_json(lag));
  boost::json::object json{{"group", group.id},
                           {"state", group.state},
                           {"type", group.type},
                           {"assignor", group.protocol},
                           {"coordinator", group.coordinator},
                           {"members", std::move(members)},
                           {"partitions", std::move(partitions)}};
  if (group.epoch >= 0) {
    json["epoch"] = group.epoch;
    json["target_epoch"] = group.assignment_epoch;
  }
  return json;
}

}  // namespace moldau::tooling
