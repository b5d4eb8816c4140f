// Detects brokers that reject new clients because memory is low. The clients see only retriable errors.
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
  return findings;
}

}  // namespace moldau::doctor
