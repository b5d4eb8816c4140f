// Detects a metadata quorum that tolerates fewer failures than its operator expects. Clients notice nothing until the
// next failure.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "doctor/detectors/detectors.h"

namespace moldau::doctor {

namespace {

constexpr std::string_view missing_voters = "missing voters";

// The remedies differ for static and dynamic quorums. Only a dynamic quorum has voter directory IDs (KIP-853).
std::vector<std::string> voter_remedies(const client::QuorumDescription& quorum, int32_t id) {
  using client::QuorumReplica;
  if (std::ranges::find(quorum.voters, id, &QuorumReplica::id)->directory_id.is_zero())
    return {"Start the controller",
            fmt::format("If it is lost, start a controller with node.id={} and an empty disk at its address in "
                        "controller.quorum.voters",
                        id)};
  const std::string replace = fmt::format("moldau cluster remove-voter {0}, then moldau cluster add-voter {0}", id);
  if (std::ranges::find(quorum.observers, id, &QuorumReplica::id) != quorum.observers.end())
    return {"It is running as an observer with a new directory id: " + replace};
  return {"Start the controller",
          fmt::format("If it is lost, start a controller with node.id={} and an empty disk, then: {}", id, replace)};
}

}  // namespace

Findings find_missing_voters(const ClusterSnapshot& snapshot) {
  const size_t voters = snapshot.quorum.voters.size();
  const std::vector<int32_t> missing = snapshot.quorum.missing_voters();
  const size_t present = voters - missing.size();
  const size_t majority = voters / 2 + 1;
  Findings findings;
  for (const int32_t id : missing)
    findings.push_back(
        {.severity = Severity::warning,
         .pitfall = missing_voters,
         .summary = fmt::format("Voter {} of the metadata quorum is missing{}", id,
                                present <= majority ? ": losing another voter makes the cluster unavailable" : ""),
         .evidence = {fmt::format("{} of {} voters are replicating the metadata log; a majority is {}", present, voters,
                                  majority)},
         .remedies = voter_remedies(snapshot.quorum, id)});
  if (voters == 2 && missing.empty())
    findings.push_back(
        {.severity = Severity::warning,
         .pitfall = missing_voters,
         .summary = "The metadata quorum has two voters: losing either makes the cluster unavailable",
         .evidence = {fmt::format("Voters: {}, {}", snapshot.quorum.voters[0].id, snapshot.quorum.voters[1].id)},
         .remedies = {"Start a third controller, then: moldau cluster add-voter ID"}});
  return findings;
}

}  // namespace moldau::doctor
