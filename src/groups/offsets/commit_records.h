// Code shared by OffsetCommit and TxnOffsetCommit.
#pragma once

#include <string>
#include <vector>

#include "groups/group_records.h"
#include "groups/java_string.h"
#include "groups/shard_state.h"

namespace moldau::groups {

// Returns the offset records for a commit, and adds each partition's result to `response`.
template <class Request, class Response>
std::vector<CoordinatorRecord> make_commit_records(const EventContext& context, const Request& request,
                                                   Response& response, int64_t expire_timestamp_ms = -1) {
  std::vector<CoordinatorRecord> records;
  for (const auto& topic : request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    Uuid topic_id;
    if constexpr (requires { topic.topic_id; }) topic_id = topic_response.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& partition_response = topic_response.partitions.emplace_back();
      partition_response.partition_index = partition.partition_index;
      const std::string metadata = partition.committed_metadata.value_or("");
      if (java_length(metadata) > context.shard.config.offset_metadata_max_length) {
        partition_response.error_code = ErrorCode::offset_metadata_too_large;
        continue;
      }
      records.push_back(offset_record({request.group_id, topic.name, partition.partition_index},
                                      {.offset = partition.committed_offset,
                                       .leader_epoch = partition.committed_leader_epoch,
                                       .metadata = metadata,
                                       .commit_timestamp_ms = context.now_ms,
                                       .expire_timestamp_ms = expire_timestamp_ms,
                                       .topic_id = topic_id}));
    }
  }
  return records;
}

}  // namespace moldau::groups
