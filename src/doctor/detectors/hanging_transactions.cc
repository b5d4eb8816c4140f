// Detects transactions that are open in a partition although their coordinator has none in progress (KIP-664).
#include <fmt/format.h>

#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"

namespace moldau::doctor {

Findings find_hanging_transactions(const ClusterSnapshot& snapshot) {
  constexpr int64_t min_idle_ms = 60'000;
  std::vector<std::string> places;
  const client::OpenTransaction* first = nullptr;
  for (const client::OpenTransaction& open : snapshot.untracked_transactions) {
    if (snapshot.now_ms - open.last_timestamp_ms < min_idle_ms) continue;
    if (first == nullptr) first = &open;
    places.push_back(fmt::format("{} at offset {}", format_partition(open.partition), open.start_offset));
  }
  if (first == nullptr) return {};
  return {{.severity = Severity::critical,
           .pitfall = "hanging transaction",
           .summary = fmt::format("read_committed consumers wait for a transaction that will not end: {}",
                                  format_list(places)),
           .evidence = {"No coordinator has it in progress. A power loss can take the marker that ended it"},
           .remedies = {"Confirm it: moldau transaction find-hanging",
                        fmt::format("Abort it, which hides its records there: moldau transaction abort {} {} {}",
                                    first->partition.topic, first->partition.partition, first->start_offset)}}};
}

}  // namespace moldau::doctor
