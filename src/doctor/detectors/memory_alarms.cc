// Detects brokers that reject clients because memory is low. The clients see only retriable errors.
#include <fmt/format.h>

#include "doctor/detectors/detectors.h"

namespace moldau::doctor {

Findings find_memory_alarms(const ClusterSnapshot& snapshot) {
  Findings findings;
  for (const auto& [broker, level] : snapshot.memory_alarms)
    findings.push_back(
        {.severity = Severity::critical,
         .pitfall = "low memory",
         .summary = fmt::format("Broker {} has a memory alarm", broker),
         .evidence = {fmt::format("It rejects {}", describe_rejected_operations(level))},
         .remedies = {
             "Stop the application that creates a group or a producer for each task, then: moldau group delete NAME",
             "Or restart the broker with a higher memory limit"}});
  for (const int32_t broker : snapshot.crowded_brokers)
    findings.push_back(
        {.severity = Severity::critical,
         .pitfall = "low memory",
         .summary = fmt::format("More partitions are in use on broker {} than its memory limit allows", broker),
         .evidence = {"Clients of the others get KAFKA_STORAGE_ERROR, which libraries call a disk error, and retry",
                      "Replicas that must catch up wait too, so an ISR can shrink"},
         .remedies = {"Give the broker more memory (moldau.memory.limit.bytes), or add brokers"}});
  return findings;
}

}  // namespace moldau::doctor
