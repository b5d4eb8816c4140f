// values/assign-server-*.jsonl and values/topic-hash.jsonl: the group coordinator's server-side assignors and topic
// hashes.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "groups/assignors/assignor.h"
#include "groups/consumer/topic_hash.h"
#include "groups/share/share_assignor.h"

namespace moldau::vectors {

namespace json = boost::json;

namespace {

using groups::AssignorInput;
using groups::Partitions;
using groups::SubscribedMember;

Uuid topic_id(const json::object& topics, std::string_view name) {
  return Uuid::parse(string_of(object_of(topics, name), "topicId")).value();
}

// Reads {"topic0": [0, 1], ...}.
Partitions partitions_of(const json::object& assignment, const json::object& topics) {
  Partitions partitions;
  for (const auto& [topic, numbers] : assignment)
    for (const json::value& number : numbers.as_array())
      partitions[topic_id(topics, topic)].push_back(static_cast<int32_t>(number.get_int64()));
  return partitions;
}

SubscribedMember member_of(const json::object& line, const json::object& topics) {
  std::vector<Uuid> subscribed;
  for (const json::value& topic : line.at("topics").as_array())
    subscribed.push_back(topic_id(topics, topic.get_string()));
  std::ranges::sort(subscribed);
  SubscribedMember member{
      .id = string_of(line, "memberId"),
      .instance_id = {},
      .topics = std::make_shared<const std::vector<Uuid>>(std::move(subscribed)),
      .current = std::make_shared<const Partitions>(partitions_of(object_of(line, "current"), topics))};
  if (find(line, "instanceId") != nullptr) member.instance_id = string_of(line, "instanceId");
  return member;
}

AssignorInput input_of(const json::object& line) {
  const json::object& topics = object_of(line, "topics");
  AssignorInput input;
  for (const json::value& member : line.at("members").as_array()) {
    input.members.push_back(member_of(member.as_object(), topics));
    for (const Uuid& topic : *input.members.back().topics) input.partition_counts[topic];
  }
  std::ranges::sort(input.members, {}, &SubscribedMember::id);
  for (const auto& [name, topic] : topics)
    if (const auto count = input.partition_counts.find(topic_id(topics, name)); count != input.partition_counts.end())
      count->second = static_cast<int32_t>(number_of(topic.as_object(), "partitions"));
  return input;
}

// Ranks assignments by balance, then by the number of partitions moved. Lower is better.
struct AssignmentQuality {
  std::size_t sum_of_squares = 0;
  std::size_t moved = 0;
  friend auto operator<=>(const AssignmentQuality&, const AssignmentQuality&) = default;
};

AssignmentQuality quality_of(const AssignorInput& input, const std::vector<Partitions>& assignment) {
  AssignmentQuality quality;
  for (std::size_t i = 0; i < assignment.size(); ++i) {
    std::size_t load = 0;
    for (const auto& [topic, partitions] : assignment[i]) {
      load += partitions.size();
      const auto before = input.members[i].current->find(topic);
      for (const int32_t partition : partitions)
        quality.moved +=
            before == input.members[i].current->end() || !std::ranges::binary_search(before->second, partition);
    }
    quality.sum_of_squares += load * load;
  }
  return quality;
}

// Calls compare(input, actual, expected) for each line; the assignments are in member order.
template <class Assign, class Compare>
void check_assignor(Assign assign, const std::filesystem::path& path, std::string_view file, Report& report,
                    Compare compare) {
  for_each_line(path, [&](const json::object& line) {
    const AssignorInput input = input_of(line);
    std::vector<Partitions> actual;
    for (const groups::PartitionsPtr& partitions : assign(input)) actual.push_back(*partitions);
    std::vector<Partitions> expected;
    for (const SubscribedMember& member : input.members) {
      const json::value* assigned = find(object_of(line, "assignment"), member.id);
      expected.push_back(assigned ? partitions_of(assigned->as_object(), object_of(line, "topics")) : Partitions());
    }
    report.add(file, fmt::format("group-{}-round-{}", number_of(line, "group"), number_of(line, "round")),
               compare(input, actual, expected));
  });
}

std::vector<groups::PartitionsPtr> assign_share_group(const AssignorInput& input) {
  Partitions all;
  for (const auto& [topic, count] : input.partition_counts)
    for (int32_t index = 0; index < count; ++index) all[topic].push_back(index);
  return groups::assign_share_partitions(input.members, all);
}

std::set<std::pair<Uuid, int32_t>> assigned_partitions(const std::vector<Partitions>& assignment) {
  std::set<std::pair<Uuid, int32_t>> all;
  for (const Partitions& member_assignment : assignment)
    for (const auto& [topic, partitions] : member_assignment)
      for (const int32_t partition : partitions) all.emplace(topic, partition);
  return all;
}

std::string check_topic_hash(const json::object& line) {
  const json::object& racks = object_of(line, "racks");
  std::map<std::string, int64_t> hashes;
  for (const json::value& value : line.at("topics").as_array()) {
    const json::object& topic = value.as_object();
    groups::HashedTopic hashed{
        .id = Uuid::parse(string_of(topic, "topicId")).value(), .name = string_of(topic, "name"), .racks = {}};
    for (const json::value& replicas : topic.at("replicas").as_array()) {
      std::vector<std::string>& partition = hashed.racks.emplace_back();
      for (const json::value& broker : replicas.as_array())
        if (const std::string id = std::to_string(broker.get_int64()); find(racks, id) != nullptr)
          partition.push_back(string_of(racks, id));
    }
    const int64_t hash = hashes[hashed.name] = groups::topic_hash(hashed);
    if (hash != number_of(topic, "hash")) return fmt::format("wrong hash for topic {}: {}", hashed.name, hash);
  }
  const int64_t hash = groups::group_hash(hashes);
  return hash == number_of(line, "groupHash") ? "" : fmt::format("wrong group hash: {}", hash);
}

}  // namespace

void check_range_assignor(const std::filesystem::path& path, std::string_view file, Report& report) {
  check_assignor(
      std::bind_front(groups::assign, groups::Assignor::range), path, file, report,
      [](const AssignorInput& input, const std::vector<Partitions>& actual, const std::vector<Partitions>& expected) {
        const auto [ours, theirs] = std::ranges::mismatch(actual, expected);
        return ours == actual.end()
                   ? std::string()
                   : "assignment mismatch for " + input.members[static_cast<std::size_t>(ours - actual.begin())].id;
      });
}

// Kafka breaks ties by hash map iteration order, so its exact assignment cannot be predicted.
void check_uniform_assignor(const std::filesystem::path& path, std::string_view file, Report& report) {
  check_assignor(
      std::bind_front(groups::assign, groups::Assignor::uniform), path, file, report,
      [](const AssignorInput& input, const std::vector<Partitions>& actual, const std::vector<Partitions>& expected) {
        const AssignmentQuality actual_quality = quality_of(input, actual);
        const AssignmentQuality expected_quality = quality_of(input, expected);
        if (actual_quality.sum_of_squares > expected_quality.sum_of_squares) return "less balanced than Kafka's";
        return actual_quality > expected_quality ? "moves more partitions than Kafka" : "";
      });
}

// Share group members may share partitions, so this only checks that every partition is assigned and that no member is
// idle.
void check_share_assignor(const std::filesystem::path& path, std::string_view file, Report& report) {
  check_assignor(assign_share_group, path, file, report,
                 [](const AssignorInput& input, const std::vector<Partitions>& actual,
                    const std::vector<Partitions>& expected) -> std::string {
                   if (assigned_partitions(actual) != assigned_partitions(expected))
                     return "assigned partitions differ from Kafka's";
                   for (std::size_t i = 0; i < actual.size(); ++i)
                     if (actual[i].empty() && !expected[i].empty())
                       return "no partitions assigned to " + input.members[i].id;
                   return "";
                 });
}

void check_topic_hashes(const std::filesystem::path& path, std::string_view file, Report& report) {
  int number = 0;
  for_each_line(path, [&](const json::object& line) {
    // Lines with a note describe cases without any topic.
    if (line.contains("topics")) report.add(file, fmt::format("line-{}", ++number), check_topic_hash(line));
  });
}

}  // namespace moldau::vectors
