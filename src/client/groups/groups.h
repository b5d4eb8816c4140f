// Admin operations on groups: list, describe, fetch and alter committed offsets, and delete. To join a group, see
// group_membership.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/offsets.h"

namespace moldau::client {

struct GroupListing {
  std::string id;
  std::string protocol_type;  // "consumer" for consumers; empty for groups that only store offsets
  std::string state;          // Stable, Empty, PreparingRebalance, ...
  std::string type;           // classic, consumer, share or streams; empty if the broker is too old
};

// The member epoch of a static member that has temporarily left a consumer group and keeps its partitions (KIP-848).
inline constexpr int32_t static_leave_epoch = -2;

struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  std::vector<std::string> topics;         // subscribed by name
  std::optional<std::string> topic_regex;  // subscribed by a regular expression; only in groups of type consumer
  std::vector<TopicPartition> assignment;
  std::vector<TopicPartition> target_assignment;  // the target assignment; equals `assignment` once reconciled
  // The member epoch: static_leave_epoch if the member has temporarily left, and -1 in classic groups.
  int32_t epoch = -1;
  bool uses_classic_protocol = true;  // may also be true in a consumer group during an online upgrade
};

inline constexpr std::string_view share_group_type = "share";
inline constexpr std::string_view streams_group_type = "streams";

struct GroupDescription {
  std::string id;
  std::string state;
  std::string type;               // classic, consumer (KIP-848), share (KIP-932) or streams (KIP-1071)
  std::string protocol;           // the assignor
  int32_t epoch = -1;             // bumped when members, subscriptions or topics change; -1 in classic groups
  int32_t assignment_epoch = -1;  // the epoch for which the target assignment was computed
  std::string coordinator;        // host:port
  std::vector<GroupMember> members;
};

struct CommittedOffset {
  TopicPartition partition;
  int64_t offset = -1;  // for share groups, the share-partition start offset
  int32_t leader_epoch = -1;
  std::string metadata;
  std::optional<int64_t> lag;  // share groups only: records not yet acknowledged or archived; -1 if unknown
};

struct GroupWithOffsets {
  GroupDescription description;
  std::vector<CommittedOffset> offsets;  // sorted by partition
  std::optional<Error> error;            // set if the description or offsets are incomplete
};

struct GroupList {
  std::vector<GroupListing> groups;  // sorted by id
  std::optional<Error> error;        // set if a broker has more groups than fit in a response
};

// Lists the groups on all brokers.
task<client_result<GroupList>> list_groups(Cluster& cluster);
task<client_result<GroupDescription>> describe_group(Cluster& cluster, std::string group_id);
// Describes all groups that the broker coordinates, with their offsets, sorted by id. Sends up to eight requests per
// thousand groups. Requires Apache Kafka 3.0 or later.
task<client_result<std::vector<GroupWithOffsets>>> groups_coordinated_by(Cluster& cluster, int32_t broker_id);
// The group's committed offsets, sorted by partition; empty if the group does not exist. With read_committed, waits for
// pending transactional offset commits (KIP-447), up to the cluster's retry timeout.
task<client_result<std::vector<CommittedOffset>>> committed_offsets(Cluster& cluster, std::string group_id,
                                                                    Isolation isolation = Isolation::read_uncommitted);
// The identity for an offset commit. The default is a non-member commit, which requires the group to be empty.
struct CommittingMember {
  int32_t generation = -1;
  std::string member_id;
  std::optional<std::string> instance_id;
};
task<client_result<>> commit_offsets(Cluster& cluster, std::string group_id, std::vector<CommittedOffset> offsets,
                                     CommittingMember member = {});
task<client_result<>> delete_group(Cluster& cluster, std::string group_id);

// Deletes committed offsets (KIP-496). The group may have members, unless they subscribe to one of the topics.
task<client_result<>> delete_offsets(Cluster& cluster, std::string group_id, std::vector<TopicPartition> partitions);

}  // namespace moldau::client
