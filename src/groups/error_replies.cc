#include "groups/error_replies.h"

#include <type_traits>

namespace moldau::groups {
namespace {

using namespace protocol;

template <class Described>
Response refuse_each(const std::vector<std::string>& ids, ErrorCode code) {
  Described response;
  for (const std::string& id : ids) {
    auto& group = response.groups.emplace_back();
    group.group_id = id;
    group.error_code = code;
  }
  return response;
}

Response refusal(const JoinGroupRequest&, int16_t version, ErrorCode code) {
  JoinGroupResponse response;
  response.error_code = code;
  if (version >= 7) response.protocol_name.reset();
  return response;
}
Response refusal(const SyncGroupRequest&, int16_t, ErrorCode code) {
  SyncGroupResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const HeartbeatRequest&, int16_t, ErrorCode code) {
  HeartbeatResponse response;
  // Members keep their session while the coordinator loads.
  if (code != ErrorCode::coordinator_load_in_progress) response.error_code = code;
  return response;
}
Response refusal(const LeaveGroupRequest&, int16_t, ErrorCode code) {
  LeaveGroupResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const DescribeGroupsRequest& request, int16_t, ErrorCode code) {
  return refuse_each<DescribeGroupsResponse>(request.groups, code);
}
Response refusal(const GroupPage&, int16_t, ErrorCode code) {
  ListGroupsResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const DeleteGroupsRequest& request, int16_t, ErrorCode code) {
  DeleteGroupsResponse response;
  for (const std::string& id : request.groups_names) {
    auto& result = response.results.emplace_back();
    result.group_id = id;
    result.error_code = code;
  }
  return response;
}
Response refusal(const OffsetCommitRequest& request, int16_t, ErrorCode code) {
  OffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    answered.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& one = answered.partitions.emplace_back();
      one.partition_index = partition.partition_index;
      one.error_code = code;
    }
  }
  return response;
}
Response refusal(const OffsetFetchGroup& request, int16_t version, ErrorCode code) {
  return refuse_offset_fetch(request.group, version, code);
}
Response refusal(const OffsetDeleteRequest&, int16_t, ErrorCode code) {
  OffsetDeleteResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const TransactionalCommit& commit, int16_t, ErrorCode code) {
  TxnOffsetCommitResponse response;
  for (const auto& topic : commit.request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    answered.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      auto& one = answered.partitions.emplace_back();
      one.partition_index = partition.partition_index;
      one.error_code = code;
    }
  }
  return response;
}
Response refusal(const ConsumerHeartbeat&, int16_t, ErrorCode code) {
  ConsumerGroupHeartbeatResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const ConsumerGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return refuse_each<ConsumerGroupDescribeResponse>(request.group_ids, code);
}
Response refusal(const ShareGroupHeartbeatRequest&, int16_t, ErrorCode code) {
  ShareGroupHeartbeatResponse response;
  response.error_code = code;
  return response;
}
Response refusal(const ShareGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return refuse_each<ShareGroupDescribeResponse>(request.group_ids, code);
}
Response refusal(const StreamsGroupHeartbeatRequest&, int16_t, ErrorCode code) {
  StreamsHeartbeatAnswer answer;
  answer.response.error_code = code;
  return answer;
}
Response refusal(const StreamsGroupDescribeRequest& request, int16_t, ErrorCode code) {
  return refuse_each<StreamsGroupDescribeResponse>(request.group_ids, code);
}
Response refusal(const SharedTopicsRequest&, int16_t, ErrorCode code) {
  return SharedTopics{.error_code = code, .topics = {}};
}
Response refusal(const TransactionMarker&, int16_t, ErrorCode code) { return MarkerWritten{.error_code = code}; }

}  // namespace

Response refuse(const Request& request, int16_t version, ErrorCode error) {
  return std::visit([&](const auto& one) { return refusal(one, version, error); }, request);
}

Response refuse(Response response, int16_t version, ErrorCode error) {
  if (auto* deleted = std::get_if<DeleteGroupsResponse>(&response)) {
    for (auto& result : deleted->results) result.error_code = error;
  } else if (auto* committed = std::get_if<OffsetCommitResponse>(&response)) {
    for (auto& topic : committed->topics) {
      for (auto& partition : topic.partitions) partition.error_code = error;
    }
  } else if (auto* in_transaction = std::get_if<TxnOffsetCommitResponse>(&response)) {
    for (auto& topic : in_transaction->topics) {
      for (auto& partition : topic.partitions) partition.error_code = error;
    }
  } else if (auto* streams = std::get_if<StreamsHeartbeatAnswer>(&response)) {
    *streams = {};
    streams->response.error_code = error;
  } else if (auto* fetched = std::get_if<OffsetFetchResponse::OffsetFetchResponseGroup>(&response)) {
    if (version >= 2) {
      fetched->topics.clear();
      fetched->error_code = error;
    } else {
      for (auto& topic : fetched->topics) {
        for (auto& partition : topic.partitions) {
          partition.error_code = error;
          partition.committed_offset = -1;
          partition.metadata = "";
        }
      }
    }
  } else {
    std::visit(
        [&](auto& one) {
          using Kind = std::remove_reference_t<decltype(one)>;
          if constexpr (requires { one.error_code; }) {
            one = Kind{};
            one.error_code = error;
          }
        },
        response);
  }
  return response;
}

ErrorCode storing_failed(ErrorCode error) {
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

OffsetFetchResponse::OffsetFetchResponseGroup refuse_offset_fetch(
    const OffsetFetchRequest::OffsetFetchRequestGroup& group, int16_t version, ErrorCode error) {
  OffsetFetchResponse::OffsetFetchResponseGroup response;
  response.group_id = group.group_id;
  if (version >= 2) {
    response.error_code = error;
    return response;
  }
  if (!group.topics) return response;
  for (const auto& topic : *group.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    for (const int32_t index : topic.partition_indexes) {
      auto& partition = answered.partitions.emplace_back();
      partition.partition_index = index;
      partition.error_code = error;
      partition.committed_offset = -1;
      partition.metadata = "";
    }
  }
  return response;
}

}  // namespace moldau::groups
