// Members of a classic consumer group. They join, consume their partitions from the committed offsets, commit with
// their generation id, and rejoin on each rebalance. Occasionally they leave the group, or commit with a generation
// that may be stale.
#include "client/groups/group_membership.h"
#include "recorded_calls.h"
#include "runtime/scope.h"

namespace moldau::sim {

using client::Cluster;
using client::GroupMembership;
using runtime::Shard;
using runtime::task;
using runtime::simulated::Random;

namespace {

client::GroupMembershipOptions membership_options(const Reader& reader, const std::string& instance_id) {
  client::GroupMembershipOptions options;
  options.group_id = reader.group;
  if (!instance_id.empty()) options.instance_id = instance_id;
  options.topics = {topic_name};
  options.session_timeout_ms = 1500;
  options.rebalance_timeout_ms = 2000;
  options.heartbeat_interval_ms = 300;
  return options;
}

std::set<int> partitions_of(const GroupMembership& member) {
  std::set<int> partitions;
  for (const client::TopicPartition& assigned : member.assignment()) partitions.insert(assigned.partition);
  return partitions;
}

// Reads and commits until the generation ends, the connection fails, or the member leaves.
task<void> consume_generation(Cluster& cluster, Workload& workload, Reader& reader, GroupMembership& member,
                              Random& random) {
  std::optional<client::Fetcher> fetcher;
  while (!workload.stopping) {
    if (!fetcher) fetcher.emplace(make_fetcher(cluster, workload, reader));
    if (reader.positions.empty() || !co_await poll(*fetcher, workload, reader)) {
      co_await runtime::sleep_ms(100);
      fetcher.reset();
    }
    if (random.chance(workload.draining ? 0.7 : 0.3) &&
        !co_await commit(cluster, workload, reader, member.member_identity()))
      co_return;
    if (random.chance(0.05)) (void)co_await fetch_committed(cluster, workload, reader.group);
    const auto is_active = co_await member.maybe_heartbeat();
    if (!is_active || !*is_active) {
      // Commit the remaining progress. The coordinator must reject this commit if a newer generation has started.
      if (random.chance(0.5)) (void)co_await commit(cluster, workload, reader, member.member_identity());
      co_return;
    }
    if (random.chance(0.01)) {
      (void)co_await member.leave();
      co_await runtime::sleep_ms(random.between(0, 500));
      co_return;
    }
  }
}

// Simulates a commit that was sent before the member rejoined, but arrives later, over another connection.
task<void> commit_late(runtime::Environment& environment, Workload& workload, Reader reader,
                       client::CommittingMember member, int64_t delay_ms) {
  co_await runtime::sleep_ms(delay_ms);
  Cluster cluster(environment, cluster_options(workload));
  (void)co_await commit(cluster, workload, std::move(reader), std::move(member));
  co_await cluster.close();
}

}  // namespace

task<void> join_classic_group(runtime::Environment& environment, Workload& workload, std::string group,
                              std::string instance_id, uint64_t seed) {
  Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  Reader reader{.group = group, .process = workload.next_process++, .positions = {}};
  runtime::Scope late_commits;
  while (!workload.stopping) {
    Cluster cluster(environment, cluster_options(workload));
    GroupMembership member(cluster, membership_options(reader, instance_id));
    while (!workload.stopping) {
      if (member.generation() >= 0 && random.chance(0.3))
        late_commits.spawn(
            commit_late(environment, workload, reader, member.member_identity(), random.between(0, 1000)));
      const int64_t requested_us = Shard::current().now_us();
      const client::CommittingMember previous_member = member.member_identity();
      const auto joined = co_await member.join();
      if (!joined) {
        check_client_error(workload, "a joining member", joined.error());
        // The next generation may have started even though the join response was lost; in that case, the coordinator
        // must reject this commit. The commit uses the old generation id, because with the new id the member could
        // commit offsets for partitions that it does not own.
        if (previous_member.generation >= 0 && random.chance(0.5))
          (void)co_await commit(cluster, workload, reader, previous_member);
        break;
      }
      record_membership(workload, reader, instance_id.empty() ? member.member_id() : instance_id, member.generation(),
                        requested_us, member.assignment());
      if (!co_await seek_to_committed(cluster, workload, reader, partitions_of(member))) break;
      co_await consume_generation(cluster, workload, reader, member, random);
    }
    // After a connection failure, the client rejoins as a new member without leaving, and its old session must time
    // out.
    if (workload.stopping) (void)co_await member.leave();
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
  co_await late_commits.join();
}

}  // namespace moldau::sim
