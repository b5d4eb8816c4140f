#include "client/groups/group_budget.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace moldau::client {

size_t GroupBudget::free_bytes() const { return std::min(remaining_bytes_, group_max_bytes_) - group_bytes_; }

bool GroupBudget::charge(size_t count, size_t string_bytes) {
  const size_t entry_bytes = 64 + string_bytes;
  is_exceeded_ = is_exceeded_ || count > free_bytes() / entry_bytes;
  if (!is_exceeded_) group_bytes_ += count * entry_bytes;
  return !is_exceeded_;
}

void GroupBudget::add(std::vector<TopicPartition>& to, const std::string& topic, std::span<const int32_t> partitions) {
  if (!charge(partitions.size(), topic.size())) return;
  for (const int32_t partition : partitions) to.push_back({topic, partition});
}

std::optional<Error> GroupBudget::finish(GroupDescription& group) {
  for (const GroupMember& member : group.members)
    charge(std::max(member.assignment.size(), member.target_assignment.size()), group.id.size() + member.id.size());
  if (is_exceeded_) group.members = std::vector<GroupMember>();
  return finish(group.id);
}

std::optional<Error> GroupBudget::finish(const std::string& group_id, std::vector<CommittedOffset>& offsets) {
  charge(offsets.size(), group_id.size());
  if (is_exceeded_) offsets = std::vector<CommittedOffset>();
  return finish(group_id);
}

std::optional<Error> GroupBudget::finish(const std::string& group_id) {
  const size_t used_bytes = std::exchange(group_bytes_, 0);
  if (std::exchange(is_exceeded_, false))
    return Error{.kind = Error::Kind::malformed,
                 .code = protocol::ErrorCode::message_too_large,
                 .message = fmt::format("the partitions of group {} exceed this client's limit of {} bytes", group_id,
                                        free_bytes()),
                 .advice = "If this is the console, use the command line, whose limit is higher"};
  remaining_bytes_ -= used_bytes;
  return std::nullopt;
}

}  // namespace moldau::client
