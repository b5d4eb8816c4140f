// GroupCoordinators: the group coordinators of this node, one for each partition of __consumer_offsets that it leads.
//
// Owned by the node.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "coordinators/coordinator_hosts.h"
#include "coordinators/share_coordinators.h"
#include "coordinators/transaction_verifier.h"
#include "groups/coordinator_shard.h"
#include "replicas/component.h"
#include "replicas/replicas.h"
#include "security/gate.h"

namespace moldau::coordinators {

class GroupCoordinators final : public replicas::Component {
 public:
  // All arguments must outlive this object.
  GroupCoordinators(replicas::Replicas& replicas, TransactionVerifier& verifier, ShareCoordinators& share_coordinators);

  // Supplies the metadata from the end of the broker's last run, or null. Call it before any log is opened.
  void set_image_when_fenced(metadata::MetadataImagePtr image) { image_when_fenced_ = std::move(image); }

  runtime::task<void> opened(replicas::ReplicaShard& shard, replicas::Partition& partition,
                             const metadata::Partition& registration) override;
  runtime::task<void> became_follower(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  void topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) override;
  // Completes all pending requests and stops every coordinator.
  runtime::task<void> stop() override;

  // Sends a request to the coordinator of the group that `access` names. Fails with NOT_COORDINATOR if
  // __consumer_offsets does not exist or this node does not lead the group's partition.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> submit(security::Authorized access,
                                                                                    groups::Call call,
                                                                                    groups::Request request);
  // Like submit(), for internal offset fetches, which need no authorization.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> fetch_offsets(
      groups::OffsetFetchGroup request);
  // Likewise, for what a mirror takes over from its source.
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> mirror(groups::MirroredOffsets request);
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> mirror(
      groups::ShareGroupTopicsRequest request) {
    return add_share_topics({.memory_alarm = replicas_.environment.memory_alarm()}, std::move(request));
  }
  // Like submit(), for TxnOffsetCommit. Verifies the transaction first (KIP-890).
  [[nodiscard]] runtime::task<result<groups::Response, protocol::ErrorCode>> commit_in_transaction(
      security::Authorized access, groups::Call call, protocol::TxnOffsetCommitRequest request);
  // Writes a transaction marker to a partition of __consumer_offsets, which applies or discards the pending offsets.
  // Call on the partition's owning shard. Returns once the marker is committed.
  [[nodiscard]] runtime::task<protocol::ErrorCode> end_transaction(int32_t partition,
                                                                   protocol::TransactionMarker marker);
  // Fans out a request for many groups, all covered by `access`. `make_request` builds one request per coordinator, so
  // thousands of groups need only a few calls.
  struct PartialResult {
    std::vector<std::string> groups;
    result<groups::Response, protocol::ErrorCode> response;
  };
  using RequestFactory = std::function<groups::Request(const std::vector<std::string>& groups)>;
  [[nodiscard]] runtime::task<std::vector<PartialResult>> submit_for_groups(security::Authorized access,
                                                                            groups::Call call,
                                                                            const std::vector<std::string>& groups,
                                                                            RequestFactory make_request);

  using Hosts = CoordinatorHosts<groups::CoordinatorShard>;
  // See CoordinatorHosts::list. The caller must filter out unauthorized groups.
  [[nodiscard]] runtime::task<protocol::ErrorCode> list(Hosts::PageHandler on_page);

  // Visits all groups of this shard's coordinators, in slices.
  using VisitGroups = std::function<void(const groups::CoordinatorShard&, const groups::GroupRange&)>;
  [[nodiscard]] runtime::task<void> visit_groups(VisitGroups visit) const;

 private:
  [[nodiscard]] runtime::task<Hosts::Result> verify_and_submit(int32_t partition, groups::Call call,
                                                               groups::TransactionalCommit commit);

  // Serves an OffsetFetch with require_stable.
  [[nodiscard]] runtime::task<Hosts::Result> fetch_stable_offsets(std::string_view group, groups::Call call,
                                                                  groups::Request request);

  // Null unless this node coordinates the partition in that leader epoch.
  [[nodiscard]] Hosts::Host* find_host(int32_t partition, LeaderEpoch epoch) const;
  struct Unchecked;
  // Null if the partition had no power loss, or a leader has written to it since.
  [[nodiscard]] Unchecked* find_unchecked(replicas::ReplicaShard& shard, replicas::Partition& partition);
  // Moves the offsets back that point into a lost tail (groups/offsets/lost_tails.h).
  runtime::task<void> check_offsets(replicas::ReplicaShard& shard, int32_t partition, LeaderEpoch epoch,
                                    metadata::MetadataImagePtr before);

  // Adds topics to a share group. First waits for any pending state deletion of a former group with the same id,
  // because that deletion would otherwise also remove the new offsets.
  [[nodiscard]] runtime::task<Hosts::Result> add_share_topics(groups::Call call,
                                                              groups::ShareGroupTopicsRequest request);

  // Initializes a group's state on the share coordinators, then notifies the group coordinator of `partition`.
  runtime::task<void> initialize_share_state(int32_t partition, LeaderEpoch epoch,
                                             groups::InitializeShareState command);
  runtime::task<void> delete_share_state(groups::DeleteShareState command);
  // Calls `work` for each partition, in FIFO order, with at most a few hundred calls in flight per shard.
  runtime::task<void> for_each_share_partition(const std::string& group, const groups::Partitions& partitions,
                                               std::function<runtime::task<void>(share::SharePartitionKey)> work);

  replicas::Replicas& replicas_;
  TransactionVerifier& verifier_;
  ShareCoordinators& share_coordinators_;
  Hosts hosts_;
  // A shard's in-flight operations on share group state.
  struct ShareStateOperations {
    runtime::Scope tasks;
    runtime::Mutex fifo_mutex;
    size_t in_flight_requests = 0;
    runtime::Signal completed;
    std::set<std::pair<std::string, LeaderEpoch>> initializing_groups;  // group id and coordinator epoch
    std::multiset<std::string> deleting_groups;
    runtime::Signal deletion_completed;
  };
  runtime::PerShard<ShareStateOperations> operations_;
  // A partition that no leader has written to since a power loss.
  struct Unchecked {
    metadata::MetadataImagePtr image;     // its commits are older, so they refer to no later leader epoch than this has
    std::optional<Offset> followed_from;  // the log end offset when it got its leader, which may not have returned
  };
  using UncheckedPartitions = std::map<int32_t, Unchecked>;
  runtime::PerShard<UncheckedPartitions> unchecked_;
  metadata::MetadataImagePtr image_when_fenced_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace moldau::coordinators
