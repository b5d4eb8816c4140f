// Shows a plan of replica moves and carries it out: for `moldau cluster reassign` and `drain`.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/replica_plan.h"
#include "cli/session.h"

namespace moldau::cli {

// Where replicas are, or will be once the reassignments under way are complete.
struct Placement {
  client::ClusterDescription cluster;
  std::vector<client::TopicMetadata> topics;
  std::vector<client::Reassignment> reassignments;  // sorted by partition
  std::set<int32_t> receivers;                      // the brokers that run and have a directory that is not cordoned
};

struct MoveOptions {
  bool is_dry_run = false;
  bool is_sure = false;  // do not ask for confirmation
  bool waits = false;
  std::optional<int64_t> bytes_per_second;  // throttles the copying; it then waits, to remove the throttle
};

// Reads --throttle into `options`; returns false after complaining. An empty text is no throttle.
[[nodiscard]] bool read_throttle(const Context& context, const std::string& text, MoveOptions& options);

[[nodiscard]] task<client::client_result<Placement>> ask_for_placement(client::Cluster& cluster);

// The error names the running brokers, unless `broker` is one of them.
[[nodiscard]] client::client_result<> require_running(const client::ClusterDescription& cluster, int32_t broker);

// For what the cluster's state forbids: unlike fail_with, it does not blame the command line.
[[nodiscard]] ExitCode refuse_move(const Context& context, const client::Error& error);

// Prints the plan, asks, and moves.
[[nodiscard]] task<ExitCode> carry_out(const Context& context, MoveOptions options, client::Cluster& cluster,
                                       StopRequest& stop, const Placement& placement, std::vector<ReplicaMove> moves);

}  // namespace moldau::cli
