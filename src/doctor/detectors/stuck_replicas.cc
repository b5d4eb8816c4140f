// Detects replicas that are offline or remain outside the ISR although their broker is running.
#include <fmt/format.h>

#include <map>
#include <string>
#include <vector>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view stuck_replicas = "stuck replicas";
using PartitionsByBroker = std::map<int32_t, std::vector<std::string>>;

void add_offline_replicas(Findings& findings, const ClusterSnapshot& snapshot) {
  PartitionsByBroker offline;
  for (const auto& [name, topic] : snapshot.topics)
    for (size_t index = 0; index < topic.metadata.partitions.size(); ++index)
      for (const int32_t broker : topic.metadata.partitions[index].offline_replicas)
        if (snapshot.is_running(broker))
          offline[broker].push_back(format_partition({name, static_cast<int32_t>(index)}));
  for (const auto& [broker, partitions] : offline)
    findings.push_back(
        {.severity = Severity::warning,
         .pitfall = stuck_replicas,
         .summary =
             fmt::format("Broker {} is running but has {}", broker, pluralize(partitions.size(), "offline replica")),
         .evidence = {format_list(partitions)},
         .remedies = {
             "Check its log and /health: a log directory is full, has failed or was replaced, or the replica is "
             "corrupt",
             "If moldau directory list shows a full directory, free some space; its replicas then return by themselves",
             "If it shows an offline directory, repair or replace it and restart the broker"}});
}

// A throttled replica is copied in bursts, which can be further apart than the two collection passes.
// find_imbalance() reports its move.
bool is_throttled_move(const BalanceSnapshot& balance, const LaggingReplica& replica) {
  const balancer::Partition* partition = balance.model.find({replica.partition.topic, replica.partition.partition});
  return partition != nullptr && balancer::contains(partition->adding, replica.broker) &&
         balance.throttles.topics.contains(replica.partition.topic) && !balance.throttles.bytes_per_second.empty();
}

void add_lagging_replicas(Findings& findings, const ClusterSnapshot& snapshot) {
  PartitionsByBroker lagging;
  std::map<int32_t, int64_t> lag_decrease_bytes;  // summed per broker, since its replicas may catch up one at a time
  for (const LaggingReplica& replica : snapshot.lagging_replicas) {
    if (!snapshot.is_running(replica.broker) || is_throttled_move(snapshot.balance, replica)) continue;
    lagging[replica.broker].push_back(format_partition(replica.partition));
    if (replica.lag_bytes >= 0 && replica.first_pass_lag_bytes >= 0)
      lag_decrease_bytes[replica.broker] += replica.first_pass_lag_bytes - replica.lag_bytes;
  }
  for (const auto& [broker, partitions] : lagging) {
    const bool is_catching_up = lag_decrease_bytes[broker] > 0;
    Finding finding{.severity = is_catching_up ? Severity::notice : Severity::warning,
                    .pitfall = stuck_replicas,
                    .summary = fmt::format("Broker {} has {} outside the ISR, and {}", broker,
                                           pluralize(partitions.size(), "replica"),
                                           is_catching_up ? "is catching up" : "is not catching up"),
                    .evidence = {format_list(partitions)},
                    .remedies = {"Wait: this is normal after a restart and during a reassignment"}};
    if (!is_catching_up)
      finding.remedies = {
          "Check its log, /health, its disks, and its network connection to the leaders",
          "If a replication throttle is too low or was never removed: moldau cluster reassign --unthrottle"};
    findings.push_back(std::move(finding));
  }
}

}  // namespace

Findings find_stuck_replicas(const ClusterSnapshot& snapshot) {
  Findings findings;
  add_offline_replicas(findings, snapshot);
  add_lagging_replicas(findings, snapshot);
  return findings;
}

}  // namespace moldau::doctor
