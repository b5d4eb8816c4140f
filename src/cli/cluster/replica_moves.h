// Prints and executes a reassignment plan, for `moldau cluster reassign` and `drain`.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/cluster/balancer_lock.h"
#include "cli/cluster/replica_plan.h"
#include "cli/session.h"

namespace moldau::cli {

// The replica assignments as they will be once the reassignments in progress complete.
struct Placement {
  client::ClusterDescription cluster;
  std::vector<client::TopicMetadata> topics;
  std::vector<client::Reassignment> reassignments;  // sorted by partition
  std::set<int32_t> target_brokers;                 // live brokers with an uncordoned log directory
};

struct MoveOptions {
  bool is_dry_run = false;
  bool assume_yes = false;  // do not ask for confirmation
  bool should_wait = false;
  std::optional<int64_t> bytes_per_second;  // replication throttle; implies waiting, to remove the throttle afterward
  BalancerLock* lock = nullptr;             // renewed while waiting, if not null
  std::optional<int32_t> drained_broker;    // see has_completed()
  // The controller checks this, because a partition can change between the plan and its start.
  client::ReplicationFactor replication_factor = client::ReplicationFactor::must_stay;
};

// Parses broker ids such as "1,2,3". Returns nullopt if the list is malformed.
[[nodiscard]] std::optional<std::set<int32_t>> parse_brokers(std::string_view text);

// Parses --throttle into `options`; an empty string means no throttle. Prints an error and returns false if the rate is
// invalid.
[[nodiscard]] bool parse_throttle(const Context& context, const std::string& text, MoveOptions& options);

[[nodiscard]] task<client::client_result<Placement>> fetch_placement(client::Cluster& cluster);

// Fails unless `broker` is registered and unfenced. The error lists the running brokers.
[[nodiscard]] client::client_result<> require_running(const client::ClusterDescription& cluster, int32_t broker);

// Reports a reassignment that the cluster state does not allow. Unlike fail_with(), never returns ExitCode::usage.
[[nodiscard]] ExitCode reject_move(const Context& context, const client::Error& error);

// Prints the plan, asks for confirmation, and starts the reassignments.
[[nodiscard]] task<ExitCode> execute_moves(const Context& context, MoveOptions options, client::Cluster& cluster,
                                           StopRequest& stop, const Placement& placement,
                                           std::vector<ReplicaMove> moves);

}  // namespace moldau::cli
