// The state of a consumer group (KIP-848): its members, the target assignment, and each member's current assignment.
//
// Three epochs drive a group. The group epoch, `epoch`, is bumped when members, subscriptions or topic metadata change.
// `target_epoch` is the group epoch for which the target assignment was computed. A member's epoch advances to the
// target epoch once the member has revoked the partitions that move to other members, so a rebalance does not pause
// members that keep their partitions.
//
// A group is modified only by applying records (consumer_group_records.h). Its maps are persistent (structurally
// shared), so the copy of the group that is kept for rolling back an append is cheap.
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
#include "groups/assignors/assignor.h"
#include "groups/coordinator_types.h"
#include "protocol/messages/consumer_group_member_metadata_value.h"

namespace moldau::groups {

// A member's subscription: topic names, a regular expression, or both.
struct Subscription {
  std::vector<std::string> topics;  // sorted and unique
  std::string regex;                // RE2 syntax; empty: none
  friend auto operator<=>(const Subscription&, const Subscription&) = default;
};
using SubscriptionPtr = std::shared_ptr<const Subscription>;

// `topics` may be unsorted and contain duplicates.
[[nodiscard]] SubscriptionPtr make_subscription(std::vector<std::string> topics, std::string regex = "");

// These values are persisted in the log.
enum class MemberState : int8_t {
  stable = 0,
  unrevoked_partitions = 1,   // must revoke partitions before advancing its epoch
  unreleased_partitions = 2,  // waiting for the previous owners to revoke the member's new partitions
  unknown = 127,              // written by a newer release
};

// Maps each partition to the member epoch at which it was assigned.
using PartitionEpochs = std::map<Uuid, std::map<int32_t, int32_t>>;

inline constexpr int32_t leave_epoch = -1;         // member epoch in a request to leave the group
inline constexpr int32_t static_leave_epoch = -2;  // a static member leaves temporarily and keeps its partitions

struct ConsumerMember {
  using Classic = protocol::ConsumerGroupMemberMetadataValue::ClassicMemberMetadata;

  std::string id;
  std::optional<std::string> instance_id;
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;  // the member's preferred server-side assignor
  SubscriptionPtr subscription = std::make_shared<const Subscription>();
  std::optional<Classic> classic;  // set if the member uses the classic protocol
  int32_t epoch = 0;
  int32_t previous_epoch = -1;
  MemberState state = MemberState::stable;
  PartitionEpochs assigned;
  PartitionEpochs revoking;  // pending revocation

  [[nodiscard]] bool is_reconciled_to(int32_t target_epoch) const {
    return state == MemberState::stable && epoch == target_epoch;
  }
};
using ConsumerMemberPtr = std::shared_ptr<const ConsumerMember>;

// The topics that matched a regular expression.
struct ResolvedRegex {
  std::vector<std::string> topics;  // sorted
  int64_t version = 0;              // metadata offset at which the regex was resolved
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
  int64_t metadata_hash = 0;  // hash of the subscribed topics' metadata (KIP-1101)
  int32_t target_epoch = 0;
  int64_t target_computed_ms = 0;                    // 0: the next target may be computed immediately
  bool has_partition_metadata = false;               // a pre-4.1 partition metadata record needs a tombstone
  PersistentMap<std::string, PartitionsPtr> target;  // target assignment by member id
  PersistentMap<std::string, ResolvedRegexPtr> resolved_regexes;
  // Version of the topic metadata when `metadata_hash` was last checked; 0 forces a check. Not persisted.
  uint64_t checked_topics_version = 0;

  [[nodiscard]] const PersistentMap<std::string, ConsumerMemberPtr>& members() const { return members_; }
  // Null if there is no such member.
  [[nodiscard]] ConsumerMemberPtr find(std::string_view member_id) const;
  [[nodiscard]] ConsumerMemberPtr find_static(const std::optional<std::string>& instance_id) const;
  void put(ConsumerMember member);  // inserts or replaces
  void remove(std::string_view member_id);

  [[nodiscard]] PartitionsPtr target_of(std::string_view member_id) const;
  // Whether no member has this partition assigned or pending revocation.
  [[nodiscard]] bool is_unowned(const TopicIdPartition& partition) const { return !owner_counts_.contains(partition); }
  [[nodiscard]] bool is_subscribed(std::string_view topic) const;
  // Number of members that subscribe with this regular expression.
  [[nodiscard]] int32_t regex_subscriber_count(std::string_view regex) const;
  // All subscribed topics, including those that do not exist.
  [[nodiscard]] std::set<std::string> subscribed_topics() const;
  // The topics that a subscription covers, by name or by resolved regular expression.
  [[nodiscard]] std::vector<std::string> topics_of(const Subscription& subscription) const;
  // The assignor that most members prefer; null if no member has a preference.
  [[nodiscard]] std::optional<std::string> preferred_assignor() const;
  [[nodiscard]] size_t classic_member_count() const { return classic_member_count_; }
  // Whether all classic protocol members, if any, support this client-side assignor.
  [[nodiscard]] bool classic_members_support(std::string_view protocol) const;

 private:
  struct ByContent {
    bool operator()(const SubscriptionPtr& a, const SubscriptionPtr& b) const { return *a < *b; }
  };

  void count_subscription(ConsumerMember& member);
  void remove_from_indexes(const ConsumerMember& member);
  void update_owner_counts(const PartitionEpochs& partitions, int32_t delta);

  PersistentMap<std::string, ConsumerMemberPtr> members_;
  // The remaining fields are derived from `members_`.
  PersistentMap<std::string, std::string> static_members_;            // instance id to member id
  PersistentMap<SubscriptionPtr, int32_t, ByContent> subscriptions_;  // member count per distinct subscription
  PersistentMap<TopicIdPartition, int32_t> owner_counts_;             // number of owners per partition
  size_t classic_member_count_ = 0;
};

// Kafka's name for the group state: Empty, Assigning, Reconciling or Stable.
[[nodiscard]] std::string_view state_name(const ConsumerGroup& group);

[[nodiscard]] Partitions without_epochs(const PartitionEpochs& partitions);

}  // namespace moldau::groups
