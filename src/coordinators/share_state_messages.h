// Converts between the inter-broker share state RPCs (KIP-932) and the share coordinator's requests and results. A
// message may cover many partitions of a group; this broker sends one partition per message.
#pragma once

#include "coordinators/share_state/state_coordinator.h"
#include "protocol/messages/delete_share_group_state_request.h"
#include "protocol/messages/initialize_share_group_state_request.h"
#include "protocol/messages/read_share_group_state_request.h"
#include "protocol/messages/read_share_group_state_summary_request.h"
#include "protocol/messages/write_share_group_state_request.h"

namespace moldau::coordinators {

// --- per-partition requests ---

inline share::StateRequest state_request(share::SharePartitionKey key,
                                         const protocol::InitializeShareGroupStateRequest::PartitionData& data) {
  return share::InitializeState{std::move(key), data.state_epoch, data.start_offset};
}
inline share::StateRequest state_request(share::SharePartitionKey key,
                                         const protocol::ReadShareGroupStateRequest::PartitionData& data) {
  return share::ReadState{std::move(key), data.leader_epoch};
}
inline share::StateRequest state_request(share::SharePartitionKey key,
                                         const protocol::DeleteShareGroupStateRequest::PartitionData&) {
  return share::DeleteState{std::move(key)};
}
inline share::StateRequest state_request(share::SharePartitionKey key,
                                         const protocol::ReadShareGroupStateSummaryRequest::PartitionData&) {
  return share::ReadStateSummary{std::move(key)};
}
inline share::StateRequest state_request(share::SharePartitionKey key,
                                         const protocol::WriteShareGroupStateRequest::PartitionData& data) {
  share::WriteState write{.key = std::move(key), .state_epoch = data.state_epoch, .update = {}};
  write.update.leader_epoch = data.leader_epoch;
  write.update.start_offset = data.start_offset;
  write.update.delivery_complete_count = data.delivery_complete_count;
  write.update.batches = share::read_state_batches(data);
  return write;
}

// Builds a request for one share-partition. `fill` sets the partition's fields.
template <class Request, class Fill>
Request make_state_message(const share::SharePartitionKey& key, Fill fill) {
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
void fill_partition_result(Result& result, const share::StateResult& outcome) {
  result.error_code = outcome.error;
  if (outcome.error != protocol::ErrorCode::none) {
    result.error_message =
        outcome.message.empty() ? std::string(protocol::error_message(outcome.error)) : outcome.message;
    return;
  }
  const share::SharePartitionState& state = outcome.state;
  if constexpr (requires { result.start_offset; }) {
    result.state_epoch = state.state_epoch;
    result.start_offset = state.start_offset;
  }
  if constexpr (requires { result.delivery_complete_count; }) {
    result.leader_epoch = state.leader_epoch;
    result.delivery_complete_count = state.delivery_complete_count;
  }
  if constexpr (requires { result.state_batches; }) share::write_state_batches(result, state.batches);
}

template <class Response>
share::StateResult state_result_of(const Response& response) {
  if (response.results.size() != 1 || response.results.front().partitions.size() != 1)
    return {.error = protocol::ErrorCode::unknown_server_error,
            .message = "expected exactly one partition in the response",
            .state = {}};
  const auto& result = response.results.front().partitions.front();
  share::StateResult outcome{.error = result.error_code, .message = result.error_message.value_or(""), .state = {}};
  if constexpr (requires { result.start_offset; }) {
    outcome.state.state_epoch = result.state_epoch;
    outcome.state.start_offset = result.start_offset;
  }
  if constexpr (requires { result.delivery_complete_count; }) {
    outcome.state.leader_epoch = result.leader_epoch;
    outcome.state.delivery_complete_count = result.delivery_complete_count;
  }
  if constexpr (requires { result.state_batches; }) outcome.state.batches = share::read_state_batches(result);
  return outcome;
}

}  // namespace moldau::coordinators
