#include "cli/cluster/health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <set>

#include "cli/units.h"
#include "tooling/table.h"

namespace moldau::cli {

using client::TopicPartition;

bool ClusterHealth::is_healthy() const {
  return fenced_brokers.empty() && unregistered_brokers.empty() && leaderless.empty() && under_min_isr.empty() &&
         under_replicated.empty();
}

ClusterHealth health_of(const ClusterReport& report) {
  ClusterHealth health;
  for (const auto& broker : report.cluster.brokers)
    (broker.is_fenced ? health.fenced_brokers : health.live_brokers).push_back(broker.id);
  const auto is_running = [&report](int32_t broker) { return report.cluster.is_running(broker); };
  std::set<int32_t> unregistered_brokers;
  for (const client::TopicMetadata& topic : report.topics) {
    const auto configured = report.min_insync_replicas.find(topic.name);
    const size_t min_isr = configured == report.min_insync_replicas.end() ? 1 : static_cast<size_t>(configured->second);
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const client::PartitionMetadata& partition = topic.partitions[index];
      const TopicPartition topic_partition{topic.name, static_cast<int32_t>(index)};
      const auto ongoing_reassignments =
          std::ranges::equal_range(report.reassignments, topic_partition, {}, &client::Reassignment::partition);
      const size_t adding_count =
          ongoing_reassignments.empty() ? 0 : ongoing_reassignments.front().adding_replicas.size();
      ++health.partition_count;
      if (partition.leader_id < 0) health.leaderless.push_back(topic_partition);
      // Min ISR is capped at the replication factor.
      else if (partition.isr.size() < min_isr && partition.isr.size() + adding_count < partition.replicas.size())
        health.under_min_isr.push_back(topic_partition);
      if (partition.leader_id < 0 && std::ranges::all_of(partition.replicas, is_running))
        health.needs_unclean_election.push_back(topic_partition);
      if (partition.isr.size() + adding_count < partition.replicas.size())
        health.under_replicated.push_back(topic_partition);
      for (const int32_t replica : partition.replicas)
        if (report.cluster.find(replica) == nullptr) unregistered_brokers.insert(replica);
    }
  }
  health.unregistered_brokers.assign(unregistered_brokers.begin(), unregistered_brokers.end());
  return health;
}

namespace {

constexpr size_t max_listed_partitions = 5;  // keeps the report on one screen

std::string partition_list_text(const std::vector<TopicPartition>& partitions) {
  std::string text;
  for (size_t i = 0; i < std::min(partitions.size(), max_listed_partitions); ++i)
    text += fmt::format("{}{}-{}", i == 0 ? "" : ", ", printable(partitions[i].topic), partitions[i].partition);
  if (partitions.size() > max_listed_partitions)
    text += fmt::format(" and {} more", partitions.size() - max_listed_partitions);
  return text;
}

std::string problem_line(std::string_view label, const std::vector<TopicPartition>& partitions,
                         std::string_view consequence) {
  if (partitions.empty()) return {};
  return fmt::format("  {:<18}{}: {}\n  {:<18}{}\n", label, pluralize(partitions.size(), "partition"), consequence, "",
                     partition_list_text(partitions));
}

std::string broker_line(const ClusterHealth& health) {
  std::string text = fmt::format("  {:<18}{} up", "brokers", health.live_brokers.size());
  if (!health.fenced_brokers.empty()) text += fmt::format("; fenced: {}", fmt::join(health.fenced_brokers, ", "));
  if (!health.unregistered_brokers.empty())
    text += fmt::format("; missing: {}", fmt::join(health.unregistered_brokers, ", "));
  return text + "\n";
}

std::string health_summary(const ClusterReport& report, const ClusterHealth& health) {
  if (!report.controller_id) return "has no active controller, so this report may be stale";
  if (health.affects_clients()) return "is unavailable to some producers or consumers";
  return fmt::format("{} missing {}", report.may_hide_topics ? "is" : "is available, but is",
                     health.is_healthy() ? "controllers" : "brokers or replicas");
}

boost::json::array partitions_json(const std::vector<TopicPartition>& partitions) {
  boost::json::array json;
  for (const TopicPartition& entry : partitions)
    json.push_back(boost::json::object{{"topic", entry.topic}, {"partition", entry.partition}});
  return json;
}

boost::json::array ids_json(const std::vector<int32_t>& ids) { return boost::json::array(ids.begin(), ids.end()); }

}  // namespace

std::string health_text(const ClusterReport& report, const ClusterHealth& health) {
  const std::string topic_summary =
      pluralize(report.topics.size(), "topic") + " with " + pluralize(health.partition_count, "partition");
  const std::string reassignment_line = report.reassignments.empty()
                                            ? ""
                                            : fmt::format("  {:<18}{} (moldau cluster reassign --list)\n", "moving",
                                                          pluralize(report.reassignments.size(), "partition"));
  if (health.is_healthy() && report.controller_id && report.unresponsive_voters.empty())
    return fmt::format("Cluster {} {}: {}, {}, controller {}.\n", report.cluster.id,
                       report.may_hide_topics ? "shows no problem" : "is healthy",
                       pluralize(health.live_brokers.size(), "broker"), topic_summary, *report.controller_id) +
           reassignment_line;
  std::string text = fmt::format("Cluster {} {}.\n", report.cluster.id, health_summary(report, health));
  text += fmt::format("  {:<18}{}\n", "controller",
                      report.controller_id ? std::to_string(*report.controller_id)
                                           : "none responding: cannot fence brokers, elect leaders or create topics");
  if (!report.controller_id)
    text += fmt::format("  {:<18}Start controllers until a majority is running, or see their /health\n", "");
  if (!report.unresponsive_voters.empty())
    text += fmt::format("  {:<18}{}: start or replace them; run moldau doctor for instructions\n", "silent voters",
                        fmt::join(report.unresponsive_voters, ", "));
  text += broker_line(health) + fmt::format("  {:<18}{}\n", "total", topic_summary);
  text += problem_line("no leader", health.leaderless, "offline for producers and consumers");
  text += problem_line("needs election", health.needs_unclean_election,
                       "the brokers are up, but may be missing records; see moldau cluster elect --unclean");
  text += problem_line("under min ISR", health.under_min_isr, "producers with acks=all get NOT_ENOUGH_REPLICAS");
  text += problem_line("under-replicated", health.under_replicated, "some replicas are not in sync");
  return text + reassignment_line;
}

boost::json::object health_json(const ClusterReport& report, const ClusterHealth& health) {
  return {{"cluster", report.cluster.id},
          {"healthy", health.is_healthy() && report.controller_id.has_value() && report.unresponsive_voters.empty() &&
                          !report.may_hide_topics},
          {"may_hide_topics", report.may_hide_topics},
          {"clients_hurt", health.affects_clients()},
          {"controller", report.controller_id ? boost::json::value(*report.controller_id) : nullptr},
          {"brokers", boost::json::object{{"up", ids_json(health.live_brokers)},
                                          {"fenced", ids_json(health.fenced_brokers)},
                                          {"missing", ids_json(health.unregistered_brokers)}}},
          {"silent_voters", ids_json(report.unresponsive_voters)},
          {"topics", report.topics.size()},
          {"partitions", health.partition_count},
          {"without_leader", partitions_json(health.leaderless)},
          {"needs_election", partitions_json(health.needs_unclean_election)},
          {"under_min_isr", partitions_json(health.under_min_isr)},
          {"under_replicated", partitions_json(health.under_replicated)},
          {"moving", report.reassignments.size()}};
}

}  // namespace moldau::cli
