// Helpers shared by OffsetCommit and TxnOffsetCommit.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "client/groups/groups.h"
#include "protocol/error_code.h"

namespace moldau::client {

// Adds the member identity and the offsets to a commit request. Topics are identified by name, not by id.
template <class Request>
void add_offsets(Request& request, std::vector<CommittedOffset> offsets, CommittingMember member) {
  request.generation_id_or_member_epoch = member.generation;
  request.member_id = std::move(member.member_id);
  request.group_instance_id = std::move(member.instance_id);
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  for (CommittedOffset& offset : offsets) {
    if (request.topics.empty() || request.topics.back().name != offset.partition.topic)
      request.topics.emplace_back().name = offset.partition.topic;
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition_index = offset.partition.partition;
    entry.committed_offset = offset.offset;
    entry.committed_leader_epoch = offset.leader_epoch;
    entry.committed_metadata = std::move(offset.metadata);
  }
}

template <class Response>
protocol::ErrorCode first_error(const Response& response) {
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      if (partition.error_code != protocol::ErrorCode::none) return partition.error_code;
  return protocol::ErrorCode::none;
}

}  // namespace moldau::client
