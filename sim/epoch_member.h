// EpochMember: a member of a group with server-side assignment (KIP-848, KIP-1071). It commits offsets before releasing
// revoked partitions, and keeps consuming the partitions that it retains. Occasionally it commits with a stale member
// epoch, or leaves the group.
//
// `GroupMembership` implements the protocol, with the same interface as client::ConsumerMembership.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "client/groups/consumer_membership.h"
#include "recorded_calls.h"
#include "runtime/scope.h"

namespace moldau::sim {

template <class GroupMembership>
class EpochMember {
 public:
  EpochMember(client::Cluster& cluster, Workload& workload, Reader& reader, const std::string& instance_id,
              runtime::simulated::Random& random)
      : cluster_(cluster),
        workload_(workload),
        reader_(reader),
        random_(random),
        membership_(cluster, membership_options(reader.group, instance_id)),
        identity_(instance_id.empty() ? membership_.member_id() : instance_id) {}

  // Returns when the member has left, or after an error that rejoining as a new member may resolve.
  runtime::task<void> run() {
    while (!workload_.stopping) {
      const int64_t requested_us = runtime::Shard::current().now_us();
      const auto change = co_await membership_.maybe_heartbeat();
      if (!change) check_client_error(workload_, "a group member", change.error());
      if (!change) break;
      if (*change == Change::lost) {
        // The coordinator must reject this commit if another member now owns the partitions.
        if (random_.chance(0.5)) (void)co_await commit(cluster_, workload_, reader_, previous_member_);
        reader_.positions.clear();
        fetcher_.reset();
        has_membership_ = false;
        continue;
      }
      if (has_membership_)
        workload_.history.memberships[membership_index_].held_until_us = membership_.last_heartbeat_us();
      if (*change == Change::assigned && !co_await apply_assignment(requested_us)) break;
      previous_member_ = membership_.member_identity();
      if (!co_await consume_once()) break;
    }
    if (workload_.stopping) (void)co_await membership_.leave();
  }

 private:
  using Change = client::ConsumerMembership::AssignmentChange;

  static client::ConsumerMembershipOptions membership_options(const std::string& group,
                                                              const std::string& instance_id) {
    client::ConsumerMembershipOptions options{.group_id = group, .topics = {topic_name}, .rebalance_timeout_ms = 2000};
    if (!instance_id.empty()) options.instance_id = instance_id;
    return options;
  }

  runtime::task<bool> apply_assignment(int64_t requested_us) {
    if (random_.chance(0.8)) (void)co_await commit(cluster_, workload_, reader_, membership_.member_identity());
    membership_.acknowledge_assignment();
    std::set<int> partitions;
    for (const client::TopicPartition& assigned : membership_.assignment()) partitions.insert(assigned.partition);
    membership_index_ = workload_.history.memberships.size();
    has_membership_ = true;
    record_membership(workload_, reader_, identity_, membership_.epoch(), requested_us, membership_.assignment());
    fetcher_.reset();
    co_return co_await seek_to_committed(cluster_, workload_, reader_, partitions);
  }

  // Returns false if the member has left.
  runtime::task<bool> consume_once() {
    if (!fetcher_) fetcher_.emplace(make_fetcher(cluster_, workload_, reader_));
    if (reader_.positions.empty() || !co_await poll(*fetcher_, workload_, reader_)) {
      co_await runtime::sleep_ms(100);
      fetcher_.reset();
    }
    if (random_.chance(workload_.draining ? 0.7 : 0.3))
      (void)co_await commit(cluster_, workload_, reader_, membership_.member_identity());
    if (random_.chance(0.05)) (void)co_await fetch_committed(cluster_, workload_, reader_.group);
    if (!random_.chance(0.01)) co_return true;
    (void)co_await membership_.leave();
    co_await runtime::sleep_ms(random_.between(0, 500));
    co_return false;
  }

  client::Cluster& cluster_;
  Workload& workload_;
  Reader& reader_;
  runtime::simulated::Random& random_;
  GroupMembership membership_;
  const std::string identity_;
  client::CommittingMember previous_member_;  // member id and epoch before the last heartbeat
  std::optional<client::Fetcher> fetcher_;
  size_t membership_index_ = 0;  // index into History::memberships
  bool has_membership_ = false;
};

// The main function of a process that repeatedly joins the group.
template <class GroupMembership>
runtime::task<void> run_epoch_members(runtime::Environment& environment, Workload& workload, std::string group,
                                      std::string instance_id, uint64_t seed) {
  runtime::simulated::Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  Reader reader{.group = group, .process = workload.next_process++, .positions = {}};
  while (!workload.stopping) {
    client::Cluster cluster(environment, cluster_options(workload));
    EpochMember<GroupMembership> member(cluster, workload, reader, instance_id, random);
    co_await member.run();
    reader.positions.clear();
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
