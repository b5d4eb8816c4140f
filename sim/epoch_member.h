// EpochMember: a member of a group with server-side assignment (KIP-848, KIP-1071). It commits before releasing revoked
// partitions, and keeps consuming the rest. Occasionally it commits with a stale member epoch, or leaves.
//
// `GroupMembership` implements the protocol, with the same interface as client::ConsumerMembership.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "client/consumer_membership.h"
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
      const int64_t asked_us = runtime::Shard::current().now_us();
      const auto change = co_await membership_.keep_alive();
      if (!change) judge(workload_, "a group member", change.error());
      if (!change) break;
      if (*change == Change::lost) {
        // The coordinator must reject this commit if another member now owns the partitions.
        if (random_.chance(0.5)) (void)co_await commit(cluster_, workload_, reader_, was_);
        reader_.next.clear();
        fetcher_.reset();
        is_noted_ = false;
        continue;
      }
      if (is_noted_) workload_.history.memberships[noted_].held_until_us = membership_.last_heartbeat_us();
      if (*change == Change::assigned && !co_await take_assignment(asked_us)) break;
      was_ = membership_.self();
      if (!co_await read_on()) break;
    }
    if (workload_.stopping) (void)co_await membership_.leave();
  }

 private:
  using Change = client::ConsumerMembership::Change;

  static client::ConsumerMembershipOptions membership_options(const std::string& group,
                                                              const std::string& instance_id) {
    client::ConsumerMembershipOptions options{.group_id = group, .topics = {topic_name}, .rebalance_timeout_ms = 2000};
    if (!instance_id.empty()) options.instance_id = instance_id;
    return options;
  }

  runtime::task<bool> take_assignment(int64_t asked_us) {
    if (random_.chance(0.8)) (void)co_await commit(cluster_, workload_, reader_, membership_.self());
    membership_.accept();
    std::set<int> partitions;
    for (const client::TopicPartition& one : membership_.assignment()) partitions.insert(one.partition);
    noted_ = workload_.history.memberships.size();
    is_noted_ = true;
    note_membership(workload_, reader_, identity_, membership_.epoch(), asked_us, membership_.assignment());
    fetcher_.reset();
    co_return co_await take_positions(cluster_, workload_, reader_, partitions);
  }

  // Returns false if the member has left.
  runtime::task<bool> read_on() {
    if (!fetcher_) fetcher_.emplace(make_fetcher(cluster_, workload_, reader_));
    if (reader_.next.empty() || !co_await poll(*fetcher_, workload_, reader_)) {
      co_await runtime::sleep_ms(100);
      fetcher_.reset();
    }
    if (random_.chance(workload_.draining ? 0.7 : 0.3))
      (void)co_await commit(cluster_, workload_, reader_, membership_.self());
    if (random_.chance(0.05)) (void)co_await ask_committed(cluster_, workload_, reader_.group);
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
  client::CommittingMember was_;  // identity before the last heartbeat
  std::optional<client::Fetcher> fetcher_;
  size_t noted_ = 0;  // index into History::memberships
  bool is_noted_ = false;
};

// The main function of a process that repeatedly joins the group.
template <class GroupMembership>
runtime::task<void> run_epoch_members(runtime::Environment& environment, Workload& workload, std::string group,
                                      std::string instance_id, uint64_t seed) {
  runtime::simulated::Random random(seed);
  while (!workload.topic_exists) co_await runtime::sleep_ms(50);
  Reader reader{.group = group, .process = workload.next_process++, .next = {}};
  while (!workload.stopping) {
    client::Cluster cluster(environment, cluster_options(workload));
    EpochMember<GroupMembership> member(cluster, workload, reader, instance_id, random);
    co_await member.run();
    reader.next.clear();
    co_await cluster.close();
    co_await runtime::sleep_ms(100);
  }
}

}  // namespace moldau::sim
