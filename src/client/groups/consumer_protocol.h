// The consumer protocol embedded in the classic group protocol's opaque bytes: each member's subscription in JoinGroup,
// and the leader's assignment in SyncGroup. Both are encoded as a version followed by a ConsumerProtocolSubscription or
// ConsumerProtocolAssignment.
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "client/offsets.h"

namespace moldau::client {

class GroupBudget;

[[nodiscard]] Bytes encode_subscription(const std::vector<std::string>& topics);
// Returns the subscribed topics; empty if `bytes` is not a consumer protocol subscription.
[[nodiscard]] std::vector<std::string> decode_subscription(ByteView bytes);
// `partitions` must be grouped by topic.
[[nodiscard]] Bytes encode_assignment(const std::vector<TopicPartition>& partitions);
// Returns the assigned partitions, sorted; empty if `bytes` is not a consumer protocol assignment.
[[nodiscard]] std::vector<TopicPartition> decode_assignment(ByteView bytes);
// Like the overloads above, but the result is also empty if it would exceed `budget`.
[[nodiscard]] std::vector<std::string> decode_subscription(ByteView bytes, GroupBudget& budget);
[[nodiscard]] std::vector<TopicPartition> decode_assignment(ByteView bytes, GroupBudget& budget);

}  // namespace moldau::client
