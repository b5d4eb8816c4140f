// Converts between the inter-broker share state RPCs (KIP-932) and the share coordinator's requests and results. A
// message may cover many partitions of a group; this broker sends one partition per message.
#pragma once

#include "protocol/messages/delete_share_group_state_request.h"
#include "protocol/messages/initialize_share_group_state_request.h"
#include "protocol/messages/read_share_group_state_request.h"
#include "protocol/messages/read_share_group_state_summary_request.h"
#include "protocol/messages/write_share_group_state_request.h"
#include "share/state_coordinator.h"

namespace moldau::coordinators {

// --- per-partition requests ---

inline share::StateRequest state_request(share::StateKey key,
                                         const protocol::InitializeShareGroupStateRequest::PartitionData& asked) {
  return share::InitializeState{std::move(key), asked.state_epoch, asked.start_offset};
}
inline share::StateRequest state_request(share::StateKey key,
                                         const protocol::ReadShareGroupStateRequest::PartitionData& asked) {
  return share::ReadState{std::move(key), asked.leader_epoch};
}
inline share::StateRequest state_request(share::StateKey key,
                                         const protocol::DeleteShareGroupStateRequest::PartitionData&) {
  return share::DeleteState{std::move(key)};
}
inline share::StateRequest state_request(share::StateKey key,
                                         const protocol::ReadShareGroupStateSummaryRequest::PartitionData&) {
  return share::SummarizeState{std::move(key)};
}
inline share::StateRequest state_request(share::StateKey key,
                                         const protocol::WriteShareGroupStateRequest::PartitionData& asked) {
  share::WriteState write{.key = std::move(key), .state_epoch = asked.state_epoch, .update = {}};
  write.update.leader_epoch = asked.leader_epoch;
  write.update.start_offset = asked.start_offset;
  write.update.delivery_complete_count = asked.delivery_complete_count;
  write.update.batches = share::batches_in(asked);
  return write;
}

// Builds a request for one share-partition. `fill` sets the partition's fields.
template <class Request, class Fill>
Request message_about(const share::StateKey& key, Fill fill) {
  Request request;
  request.group_id = key.group;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = key.topic_id;
  auto& partition = topic.partitions.emplace_back();
  partition.partition = key.partition;
  fill(partition);
  return request;
}

// --- per-partition results: each response type has a subset of these fields ---

template <class Result>
void put_answer(Result& result, const share::StateAnswer& answer) {
  result.error_code = answer.error;
  if (answer.error != protocol::ErrorCode::none) {
    result.error_message = answer.message.empty() ? std::string(protocol::error_message(answer.error)) : answer.message;
    return;
  }
  const share::GroupState& state = answer.state;
  if constexpr (requires { result.start_offset; }) {
    result.state_epoch = state.state_epoch;
    result.start_offset = state.start_offset;
  }
  if constexpr (requires { result.delivery_complete_count; }) {
    result.leader_epoch = state.leader_epoch;
    result.delivery_complete_count = state.delivery_complete_count;
  }
  if constexpr (requires { result.state_batches; }) share::put_batches(result, state.batches);
}

template <class Response>
share::StateAnswer answer_of(const Response& response) {
  if (response.results.size() != 1 || response.results.front().partitions.size() != 1)
    return {.error = protocol::ErrorCode::unknown_server_error,
            .message = "expected exactly one partition in the response",
            .state = {}};
  const auto& result = response.results.front().partitions.front();
  share::StateAnswer answer{.error = result.error_code, .message = result.error_message.value_or(""), .state = {}};
  if constexpr (requires { result.start_offset; }) {
    answer.state.state_epoch = result.state_epoch;
    answer.state.start_offset = result.start_offset;
  }
  if constexpr (requires { result.delivery_complete_count; }) {
    answer.state.leader_epoch = result.leader_epoch;
    answer.state.delivery_complete_count = result.delivery_complete_count;
  }
  if constexpr (requires { result.state_batches; }) answer.state.batches = share::batches_in(result);
  return answer;
}

}  // namespace moldau::coordinators
