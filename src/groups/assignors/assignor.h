// Server-side partition assignors for consumer groups (KIP-848). They are pure functions of the members, their
// subscriptions and the previous target assignment.
//
// Each partition of a subscribed topic is assigned to exactly one of the topic's subscribers.
//
// - `uniform` balances the partitions with as few moves as possible. Afterward, no member has two more partitions
//   than another member that could own one of them.
// - `range` gives each subscriber of a topic a contiguous range of partitions; the first subscribers get the larger
//   ranges. Topics with the same partition count and the same subscribers are therefore co-partitioned. Static
//   members come first, ordered by instance id, followed by dynamic members, ordered by member id.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/uuid.h"

namespace moldau::groups {

using Partitions = std::map<Uuid, std::vector<int32_t>>;  // by topic id; each list is sorted and non-empty
using PartitionsPtr = std::shared_ptr<const Partitions>;  // never null

struct SubscribedMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::shared_ptr<const std::vector<Uuid>> topics;  // sorted; existing topics only; may be shared between members
  PartitionsPtr current;                            // the current target assignment
};

struct AssignorInput {
  std::vector<SubscribedMember> members;     // sorted by id
  std::map<Uuid, int32_t> partition_counts;  // for every subscribed topic
};

enum class Assignor : uint8_t { uniform, range };

// Looks up an assignor by the name used in requests and configs. Returns null if it is unknown.
[[nodiscard]] std::optional<Assignor> find_assignor(std::string_view name);
[[nodiscard]] std::string_view name_of(Assignor assignor);

// Returns one assignment per member, in input order. A member whose partitions do not change gets its `current` pointer
// back, so that callers can compare pointers first.
[[nodiscard]] std::vector<PartitionsPtr> assign(Assignor assignor, const AssignorInput& input);

}  // namespace moldau::groups
