// Detects brokers that are down or unresponsive, and the partitions that are unavailable as a result.
#include <fmt/format.h>

#include <algorithm>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view unavailable_brokers = "unavailable brokers";

void add_partition_finding(Findings& findings, std::string_view problem, std::string_view consequence,
                           const std::vector<std::string>& partitions, bool is_broker_missing = true) {
  if (partitions.empty()) return;
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = unavailable_brokers,
       .summary = fmt::format("{} {}: {}", pluralize(partitions.size(), "partition"), problem, consequence),
       .evidence = {format_list(partitions)},
       .remedies = {
           is_broker_missing
               ? "Start the missing brokers; moldau cluster status lists them"
               : "Their brokers are running: see the findings about disks and replicas, and each broker's /health"}});
}

void add_lost_partition_finding(Findings& findings, const std::vector<client::TopicPartition>& partitions) {
  if (partitions.empty()) return;
  std::vector<std::string> names;
  for (const client::TopicPartition& partition : partitions) names.push_back(format_partition(partition));
  std::string scope;
  if (partitions.front().topic == partitions.back().topic) scope = " --topic " + partitions.front().topic;
  if (partitions.size() == 1) scope += fmt::format(" --partition {}", partitions.front().partition);
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = unavailable_brokers,
       .summary =
           fmt::format("{} without a leader, although the brokers are running: no replica is known to have all records",
                       pluralize(partitions.size(), "partition")),
       .evidence = {format_list(names)},
       .remedies = {
           "If a failed or replaced disk can be restored, restart its broker with that disk; if one is full, free up "
           "space",
           "Otherwise, accept data loss with an unclean leader election: moldau cluster elect --unclean" + scope}});
}

void add_broker_finding(Findings& findings, const ClusterSnapshot& snapshot, const client::BrokerDescription& broker) {
  const bool is_unresponsive = snapshot.unresponsive_brokers.contains(broker.id);
  if (!is_unresponsive && !broker.is_fenced) return;
  size_t replicas = 0;
  for (const auto& [name, topic] : snapshot.topics)
    replicas += static_cast<size_t>(std::ranges::count_if(topic.metadata.partitions, [&broker](const auto& partition) {
      return std::ranges::find(partition.replicas, broker.id) != partition.replicas.end();
    }));
  findings.push_back(
      {.severity = Severity::critical,
       .pitfall = unavailable_brokers,
       .summary = is_unresponsive ? fmt::format("Broker {} is not responding, but has not been fenced", broker.id)
                                  : fmt::format("Broker {} is down", broker.id),
       .evidence = {fmt::format("{}:{}, hosting replicas of {}", broker.host, broker.port,
                                pluralize(replicas, "partition"))},
       .remedies = {
           is_unresponsive
               ? "Check its log, its disks and the network path to it"
               : "Start the broker. If it is running, it is fenced: check its /health and log for the reason"}});
  if (snapshot.has_controller)
    findings.back().remedies.push_back(
        fmt::format("If it is permanently lost: moldau cluster drain {} --unregister", broker.id));
}

}  // namespace

Findings find_unavailable_brokers(const ClusterSnapshot& snapshot) {
  std::vector<std::string> leaderless;
  std::vector<client::TopicPartition> lost;
  std::vector<std::string> under_min_isr;
  bool is_broker_missing = false;
  const auto is_running = [&snapshot](int32_t broker) { return snapshot.is_running(broker); };
  for (const auto& [name, topic] : snapshot.topics) {
    const auto min_isr =
        static_cast<size_t>(client::config_as_number(topic.settings, "min.insync.replicas").value_or(1));
    for (size_t index = 0; index < topic.metadata.partitions.size(); ++index) {
      const client::PartitionMetadata& partition = topic.metadata.partitions[index];
      const std::string partition_name = format_partition({name, static_cast<int32_t>(index)});
      const balancer::Partition* placed = snapshot.balance.model.find({name, static_cast<int32_t>(index)});
      const size_t adding_count = placed == nullptr ? 0 : placed->adding.size();
      if (partition.leader_id < 0 && std::ranges::all_of(partition.replicas, is_running))
        lost.push_back({name, static_cast<int32_t>(index)});
      else if (partition.leader_id < 0)
        leaderless.push_back(partition_name);
      else if (partition.isr.size() < min_isr && partition.isr.size() + adding_count < partition.replicas.size()) {
        under_min_isr.push_back(partition_name);
        is_broker_missing = is_broker_missing || !std::ranges::all_of(partition.replicas, is_running);
      }
    }
  }
  Findings findings;
  if (!snapshot.has_controller)
    findings.push_back(
        {.severity = Severity::critical,
         .pitfall = unavailable_brokers,
         .summary = "No active controller is responding: leaders cannot be elected and topics cannot be created",
         .evidence = {"The remaining findings may be out of date"},
         .remedies = {"Start controllers until a majority is running",
                      "If a majority is running, see /health on each: it names a metadata disk that hangs"}});
  for (const client::BrokerDescription& broker : snapshot.brokers) add_broker_finding(findings, snapshot, broker);
  add_partition_finding(findings, "without a leader", "produce and fetch requests fail", leaderless);
  add_lost_partition_finding(findings, lost);
  add_partition_finding(findings, "with an ISR smaller than min.insync.replicas",
                        "writes with acks=all fail with NOT_ENOUGH_REPLICAS", under_min_isr, is_broker_missing);
  return findings;
}

}  // namespace moldau::doctor
