// GroupCoordinators: the group coordinators of this node, one for each partition of __consumer_offsets that it leads.
//
// Owned by the node.
#pragma once

#include <atomic>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "coordinators/coordinator_hosts.h"
#include "coordinators/share_coordinators.h"
#include "coordinators/transaction_verifier.h"
#include "groups/coordinator_shard.h"
#include "replicas/replicas.h"
#include "security/gate.h"

namespace moldau::coordinators {

class GroupCoordinators final : public replicas::Subscriber {
 public:
  // All must outlive the coordinators.
  GroupCoordinators(replicas::Replicas& replicas, TransactionVerifier& verifier, ShareCoordinators& shares);

  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  void topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) override;
  // Answers all waiting requests and stops every coordinator.
  [[nodiscard]] runtime::task<void> stop();

  // Sends a request to the coordinator of the group that `access` names. Fails with NOT_COORDINATOR if
  // __consumer_offsets does not exist or this node does not lead the group's partition.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> ask(security::Authorized access,
                                                                                 groups::Call call,
                                                                                 groups::Request request);
  // The same for this node's own purposes.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> fetch_offsets(
      groups::OffsetFetchGroup request);
  // The same for offsets that a producer commits in a transaction. Verifies the transaction first.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> commit_in_transaction(
      security::Authorized access, groups::Call call, protocol::TxnOffsetCommitRequest request);
  // Ends a transaction in a partition of __consumer_offsets: writes the marker, which makes the offsets effective or
  // drops them. On the partition's home shard. Returns once the marker is committed.
  [[nodiscard]] runtime::task<protocol::ErrorCode> end_transaction(int32_t partition,
                                                                   protocol::TransactionMarker marker);
  // Sends requests about many groups, all of which `access` covers. Each coordinator gets one for all of its groups,
  // which `make` creates; so a client that asks for thousands waits for a few.
  struct Part {
    std::vector<std::string> groups;
    result<groups::Response, protocol::ErrorCode> answer;
  };
  using MakeRequest = std::function<groups::Request(const std::vector<std::string>& groups)>;
  [[nodiscard]] runtime::task<std::vector<Part>> ask_for_groups(security::Authorized access, groups::Call call,
                                                                const std::vector<std::string>& groups,
                                                                MakeRequest make);

  using Hosts = CoordinatorHosts<groups::CoordinatorShard>;
  // See CoordinatorHosts::list. The caller must filter the groups by access.
  [[nodiscard]] runtime::task<protocol::ErrorCode> list(Hosts::TakePage take);

  // The coordinators on one shard, by partition of __consumer_offsets.
  [[nodiscard]] const Hosts::ByPartition& hosts_of(const runtime::Shard& shard) const { return hosts_.of(shard); }

 private:
  [[nodiscard]] runtime::task<Hosts::Answer> verify_and_ask(int32_t partition, groups::Call call,
                                                            groups::TransactionalCommit commit);

  // Waits until the state of a deleted group of this name is gone, whose deletion would remove the new offsets.
  [[nodiscard]] runtime::task<Hosts::Answer> add_shared_topics(groups::Call call, groups::SharedTopicsRequest request);

  // Has the share coordinators create a group's state, and tells the coordinator of __consumer_offsets-`partition`.
  runtime::task<void> initialize(int32_t partition, LeaderEpoch epoch, groups::InitializeShareState asked);
  runtime::task<void> erase(groups::DeleteShareState asked);
  // Calls `work` for all these partitions, for a few hundred of a shard at once and in the order of the calls.
  runtime::task<void> for_each_share(const std::string& group, const groups::Partitions& partitions,
                                     std::function<runtime::task<void>(share::StateKey)> work);

  replicas::Replicas& replicas_;
  TransactionVerifier& verifier_;
  ShareCoordinators& shares_;
  Hosts hosts_;
  // On the state of share groups.
  struct Working {
    runtime::Scope tasks;
    runtime::Mutex queue;
    size_t requests = 0;
    runtime::Signal answered;
    std::set<std::pair<std::string, LeaderEpoch>> initializing;  // groups
    std::multiset<std::string> erasing;
    runtime::Signal erased;
  };
  runtime::PerShard<Working> working_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
