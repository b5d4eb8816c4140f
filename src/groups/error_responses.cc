#include "groups/error_responses.h"

#include <type_traits>

namespace moldau::groups {
namespace {

using namespace protocol;

template <class DescribeResponse>
Response error_for_each_group(const std::vector<std::string>& ids, ErrorCode code) {
  DescribeResponse response;
  for (const std::string& id : ids) {
    auto& group = response.groups.emplace_back();
    group.group_id = id;
    group.error_code = code;
  }
  return response;
}

Response error_response_for(const JoinGroupRequest&, int16_t version, ErrorCode code) {
  JoinGroupResponse response;
  response.error_code = code;
  if (version >= 7) response.protocol_name.reset();
  return response;
}
Response error_response_for(const SyncGroupRequest&, int16_t, ErrorCode code) {
  SyncGroupResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const HeartbeatRequest&, int16_t, ErrorCode code) {
  HeartbeatResponse response;
  // As in Kafka, heartbeats succeed while the coordinator is loading, so that members keep their sessions.
  if (code != ErrorCode::coordinator_load_in_progress) response.error_code = code;
  return response;
}
Response error_response_for(const LeaveGroupRequest&, int16_t, ErrorCode code) {
  LeaveGroupResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const DescribeGroupsRequest& request, int16_t, ErrorCode code) {
  return error_for_each_group<DescribeGroupsResponse>(request.groups, code);
}
Response error_response_for(const ListGroupsPageRequest&, int16_t, ErrorCode code) {
  ListGroupsResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const DeleteGroupsRequest& request, int16_t, ErrorCode code) {
  DeleteGroupsResponse response;
  for (const std::string& id : request.groups_names) {
    auto& result = response.results.emplace_back();
    result.group_id = id;
    result.error_code = code;
  }
  return response;
}
Response error_response_for(const OffsetCommitRequest& request, int16_t, ErrorCode code) {
  OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    topic_response.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& partition_response = topic_response.partitions.emplace_back();
      partition_response.partition_index = partition.partition_index;
      partition_response.error_code = code;
    }
  }
  return response;
}
Response error_response_for(const OffsetFetchGroup& request, int16_t version, ErrorCode code) {
  return offset_fetch_error(request.group, version, code);
}
Response error_response_for(const OffsetDeleteRequest&, int16_t, ErrorCode code) {
  OffsetDeleteResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const TransactionalCommit& commit, int16_t, ErrorCode code) {
  TxnOffsetCommitResponse response;
  for (const auto& topic : commit.request.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    topic_response.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& partition_response = topic_response.partitions.emplace_back();
      partition_response.partition_index = partition.partition_index;
      partition_response.error_code = code;
    }
  }
  return response;
}
Response error_response_for(const ConsumerHeartbeat&, int16_t, ErrorCode code) {
  ConsumerGroupHeartbeatResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const ConsumerGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return error_for_each_group<ConsumerGroupDescribeResponse>(request.group_ids, code);
}
Response error_response_for(const ShareGroupHeartbeatRequest&, int16_t, ErrorCode code) {
  ShareGroupHeartbeatResponse response;
  response.error_code = code;
  return response;
}
Response error_response_for(const ShareGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return error_for_each_group<ShareGroupDescribeResponse>(request.group_ids, code);
}
Response error_response_for(const StreamsGroupHeartbeatRequest&, int16_t, ErrorCode code) {
  StreamsHeartbeatResult heartbeat_result;
  heartbeat_result.response.error_code = code;
  return heartbeat_result;
}
Response error_response_for(const StreamsGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return error_for_each_group<StreamsGroupDescribeResponse>(request.group_ids, code);
}
Response error_response_for(const ShareGroupTopicsRequest&, int16_t, ErrorCode code) {
  return ShareGroupTopicsResponse{.error_code = code, .topics = {}};
}
Response error_response_for(const MirroredOffsets&, int16_t, ErrorCode code) {
  return MirroredOffsetsResult{.error_code = code};
}
Response error_response_for(const TransactionMarker&, int16_t, ErrorCode code) {
  return WriteMarkerResult{.error_code = code};
}

}  // namespace

Response make_error_response(const Request& request, int16_t version, ErrorCode error) {
  return std::visit([&](const auto& message) { return error_response_for(message, version, error); }, request);
}

Response make_error_response(Response response, int16_t version, ErrorCode error) {
  if (auto* delete_response = std::get_if<DeleteGroupsResponse>(&response)) {
    for (auto& result : delete_response->results) result.error_code = error;
  } else if (auto* commit_response = std::get_if<OffsetCommitResponse>(&response)) {
    for (auto& topic : commit_response->topics) {
      for (auto& partition : topic.partitions) partition.error_code = error;
    }
  } else if (auto* txn_commit_response = std::get_if<TxnOffsetCommitResponse>(&response)) {
    for (auto& topic : txn_commit_response->topics) {
      for (auto& partition : topic.partitions) partition.error_code = error;
    }
  } else if (auto* streams = std::get_if<StreamsHeartbeatResult>(&response)) {
    *streams = {};
    streams->response.error_code = error;
  } else if (auto* fetch_response = std::get_if<OffsetFetchResponse::OffsetFetchResponseGroup>(&response)) {
    if (version >= 2) {
      fetch_response->topics.clear();
      fetch_response->error_code = error;
    } else {
      for (auto& topic : fetch_response->topics) {
        for (auto& partition : topic.partitions) {
          partition.error_code = error;
          partition.committed_offset = -1;
          partition.metadata = "";
        }
      }
    }
  } else {
    std::visit(
        [&](auto& message) {
          using Message = std::remove_reference_t<decltype(message)>;
          if constexpr (requires { message.error_code; }) {
            message = Message{};
            message.error_code = error;
          }
        },
        response);
  }
  return response;
}

ErrorCode to_coordinator_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::not_enough_replicas:
    case ErrorCode::not_enough_replicas_after_append:
    case ErrorCode::request_timed_out:
      return ErrorCode::coordinator_not_available;
    case ErrorCode::not_leader_or_follower:
    case ErrorCode::kafka_storage_error:
      return ErrorCode::not_coordinator;
    case ErrorCode::message_too_large:
    case ErrorCode::record_list_too_large:
    case ErrorCode::invalid_fetch_size:
      return ErrorCode::unknown_server_error;
    default:
      return error;
  }
}

OffsetFetchResponse::OffsetFetchResponseGroup offset_fetch_error(
    const OffsetFetchRequest::OffsetFetchRequestGroup& group, int16_t version, ErrorCode error) {
  OffsetFetchResponse::OffsetFetchResponseGroup response;
  response.group_id = group.group_id;
  if (version >= 2) {
    response.error_code = error;
    return response;
  }
  if (!group.topics) return response;
  for (const auto& topic : *group.topics) {
    auto& topic_response = response.topics.emplace_back();
    topic_response.name = topic.name;
    for (const int32_t index : topic.partition_indexes) {
      auto& partition = topic_response.partitions.emplace_back();
      partition.partition_index = index;
      partition.error_code = error;
      partition.committed_offset = -1;
      partition.metadata = "";
    }
  }
  return response;
}

}  // namespace moldau::groups
