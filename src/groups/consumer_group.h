// The state of one consumer group of the new protocol (KIP-848): its members, the target assignment, and what each
// member owns on its way there.
//
// Three epochs drive a group. `epoch` rises when members, subscriptions or topics change. `target_epoch` is the group
// epoch for which the target assignment was computed. Each member reaches the target's epoch when it has given up the
// partitions that others are to get, and so a rebalance stops nobody who keeps theirs.
//
// A group changes only by its records (consumer_group_records.h). It consists of persistent maps, so a copy, as kept to
// undo an append, costs next to nothing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/persistent_map.h"
#include "groups/assignor.h"
#include "groups/coordinator_types.h"
#include "protocol/messages/consumer_group_member_metadata_value.h"

namespace moldau::groups {

// What a member wants to read: topics by name, by a regular expression, or both.
struct Subscription {
  std::vector<std::string> topics;  // ascending, each once
  std::string regex;                // RE2 syntax; empty: none
  friend auto operator<=>(const Subscription&, const Subscription&) = default;
};
using SubscriptionPtr = std::shared_ptr<const Subscription>;

// `topics` in any order, perhaps some of them twice.
[[nodiscard]] SubscriptionPtr make_subscription(std::vector<std::string> topics, std::string regex = "");

// The values are those of the log.
enum class MemberState : int8_t {
  stable = 0,
  unrevoked_partitions = 1,   // it must give up partitions first
  unreleased_partitions = 2,  // others still hold some of its partitions
  unknown = 127,              // written by a newer release
};

// Partitions with the member epoch at which the member got each.
using PartitionEpochs = std::map<Uuid, std::map<int32_t, int32_t>>;

inline constexpr int32_t leave_epoch = -1;         // in requests: the member leaves
inline constexpr int32_t static_leave_epoch = -2;  // a static member is away for a while, and keeps its partitions

struct ConsumerMember {
  using Classic = protocol::ConsumerGroupMemberMetadataValue::ClassicMemberMetadata;

  std::string id;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;  // the member's vote for the group's assignor
  SubscriptionPtr subscription = std::make_shared<const Subscription>();
  std::optional<Classic> classic;  // of a member that speaks the classic protocol
  int32_t epoch = 0;
  int32_t previous_epoch = -1;
  MemberState state = MemberState::stable;
  PartitionEpochs assigned;
  PartitionEpochs revoking;  // to be given up

  [[nodiscard]] bool is_reconciled_to(int32_t target_epoch) const {
    return state == MemberState::stable && epoch == target_epoch;
  }
};
using ConsumerMemberPtr = std::shared_ptr<const ConsumerMember>;

// The topics that matched a regular expression.
struct ResolvedRegex {
  std::vector<std::string> topics;  // ascending
  int64_t version = 0;              // offset of the metadata image
  int64_t timestamp_ms = 0;
};
using ResolvedRegexPtr = std::shared_ptr<const ResolvedRegex>;

struct TopicIdPartition {
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const TopicIdPartition&, const TopicIdPartition&) = default;
};

class ConsumerGroup {
 public:
  int32_t epoch = 1;
  int64_t metadata_hash = 0;  // of the subscribed topics (KIP-1101)
  int32_t target_epoch = 0;
  int64_t target_computed_ms = 0;                    // 0: the next one may be computed at once
  bool has_partition_metadata = false;               // a record of releases before 4.1, to be deleted
  PersistentMap<std::string, PartitionsPtr> target;  // by member
  PersistentMap<std::string, ResolvedRegexPtr> resolved_regexes;
  // The state of the cluster's topics when `metadata_hash` was last checked; 0: to be checked. Not stored.
  uint64_t checked_topics = 0;

  [[nodiscard]] const PersistentMap<std::string, ConsumerMemberPtr>& members() const { return members_; }
  // Null if there is no such member.
  [[nodiscard]] ConsumerMemberPtr find(std::string_view member_id) const;
  [[nodiscard]] ConsumerMemberPtr find_static(const std::optional<std::string>& instance_id) const;
  void put(ConsumerMember member);  // adds or replaces it
  void remove(std::string_view member_id);

  [[nodiscard]] PartitionsPtr target_of(std::string_view member_id) const;
  // Whether no member owns this partition or has still to give it up.
  [[nodiscard]] bool is_free(const TopicIdPartition& partition) const { return !holders_.contains(partition); }
  [[nodiscard]] bool is_subscribed(std::string_view topic) const;
  // Number of members that subscribe with this regular expression.
  [[nodiscard]] int32_t subscribers_of(std::string_view regex) const;
  // All topics that members subscribe to, existing or not.
  [[nodiscard]] std::set<std::string> subscribed_topics() const;
  // Those of one subscription.
  [[nodiscard]] std::vector<std::string> topics_of(const Subscription& subscription) const;
  // The assignor with the most votes; null if nobody votes.
  [[nodiscard]] std::optional<std::string> preferred_assignor() const;
  [[nodiscard]] size_t classic_members() const { return classic_members_; }
  // Whether all members of the classic protocol, if there are any, support this assignor of clients.
  [[nodiscard]] bool classic_members_support(std::string_view protocol) const;

 private:
  struct ByContent {
    bool operator()(const SubscriptionPtr& a, const SubscriptionPtr& b) const { return *a < *b; }
  };

  void count_subscription(ConsumerMember& member);
  void forget(const ConsumerMember& member);
  void hold(const PartitionEpochs& partitions, int32_t by);

  PersistentMap<std::string, ConsumerMemberPtr> members_;
  // All that follows is derived from the members.
  PersistentMap<std::string, std::string> static_members_;            // instance id to member id
  PersistentMap<SubscriptionPtr, int32_t, ByContent> subscriptions_;  // shared by the members that have them
  PersistentMap<TopicIdPartition, int32_t> holders_;                  // number of members that hold a partition
  size_t classic_members_ = 0;
};

// Kafka's name of the state: Empty, Assigning, Reconciling or Stable.
[[nodiscard]] std::string_view state_name(const ConsumerGroup& group);

[[nodiscard]] Partitions without_epochs(const PartitionEpochs& partitions);

}  // namespace moldau::groups
