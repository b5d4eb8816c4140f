// Groups as an administrator sees them: list, describe, read and set committed offsets, delete. Nothing here
// joins one; see group_membership.h.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/offsets.h"

namespace moldau::client {

struct ListedGroup {
  std::string id;
  std::string protocol_type;  // "consumer" of consumers; empty of groups that only hold offsets
  std::string state;          // Stable, Empty, PreparingRebalance, ...
  std::string type;           // classic, consumer, share, streams; empty from old brokers
};

// The epoch of a static member of a consumer group that has left for a while, and keeps its partitions.
inline constexpr int32_t away_epoch = -2;

struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  std::vector<std::string> topics;         // subscribed by name
  std::optional<std::string> topic_regex;  // subscribed by a regular expression; only in groups of type consumer
  std::vector<TopicPartition> assignment;
  std::vector<TopicPartition> target;  // what the coordinator moves the member to; the same once it is there
  // Of the group, as far as the member has followed; away_epoch if it is not there; -1 in classic groups.
  int32_t epoch = -1;
  bool has_classic_protocol = true;  // also possible in a group of type consumer, during an upgrade
};

inline constexpr std::string_view share_group_type = "share";
inline constexpr std::string_view streams_group_type = "streams";

struct GroupDescription {
  std::string id;
  std::string state;
  std::string type;           // classic, consumer (KIP-848), share (KIP-932) or streams (KIP-1071)
  std::string protocol;       // the assignor
  int32_t epoch = -1;         // raised by each change of members, subscriptions or topics; -1 in classic groups
  int32_t target_epoch = -1;  // the epoch for which the target assignment was computed
  std::string coordinator;    // host:port
  std::vector<GroupMember> members;
};

struct CommittedOffset {
  TopicPartition partition;
  int64_t offset = -1;  // in a share group: the first record that is not done
  int32_t leader_epoch = -1;
  std::string metadata;
  std::optional<int64_t> left;  // only in share groups: number of records that are not done; -1: unknown
};

struct CoordinatedGroup {
  GroupDescription description;
  std::vector<CommittedOffset> offsets;  // sorted by partition
  std::optional<Error> error;            // why something of it is missing
};

struct GroupList {
  std::vector<ListedGroup> groups;  // sorted by id
  std::optional<Error> error;       // why some are missing: a broker has more than fit into a response
};

// Of every broker.
task<client_result<GroupList>> list_groups(Cluster& cluster);
task<client_result<GroupDescription>> describe_group(Cluster& cluster, std::string group_id);
// All groups that this broker coordinates, sorted by id. It takes up to eight requests for a thousand. Needs Apache
// Kafka 3.0 or later.
task<client_result<std::vector<CoordinatedGroup>>> groups_coordinated_by(Cluster& cluster, int32_t broker_id);
// Every offset that the group has committed, sorted by partition; empty for a group that does not exist. With
// read_committed, waits for transactions that are about to change them (KIP-447), up to the cluster's retry timeout.
task<client_result<std::vector<CommittedOffset>>> committed_offsets(Cluster& cluster, std::string group_id,
                                                                    Isolation isolation = Isolation::read_uncommitted);
// Who commits: a member of a generation, or nobody of the group, which must then have no members.
struct CommittingMember {
  int32_t generation = -1;
  std::string member_id;
  std::optional<std::string> instance_id;
};
task<client_result<>> commit_offsets(Cluster& cluster, std::string group_id, std::vector<CommittedOffset> offsets,
                                     CommittingMember member = {});
task<client_result<>> delete_group(Cluster& cluster, std::string group_id);

}  // namespace moldau::client
