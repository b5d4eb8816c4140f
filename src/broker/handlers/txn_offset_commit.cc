// TxnOffsetCommit (KIP-98): commits a group's offsets as part of a producer's transaction. Unknown and unauthorized
// partitions are rejected here, and the rest go to the group coordinator.
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/merge_topics.h"
#include "broker/reply.h"
#include "protocol/topic_name.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::TxnOffsetCommitRequest;
using protocol::TxnOffsetCommitResponse;
using security::Operation;
using security::ResourceType;
using TxnCommitTopic = TxnOffsetCommitRequest::TxnOffsetCommitRequestTopic;

static constexpr int16_t first_txn_offset_commit_version_with_topic_ids = 6;  // KIP-1319

// Returns the partitions of `requested` that exist and that the caller may read, and adds errors for all other
// partitions to `response`. Results for the returned partitions must be added later.
static std::vector<TxnCommitTopic> extract_valid_partitions(std::vector<TxnCommitTopic>& requested, bool by_id,
                                                            Gate<ApiKey::txn_offset_commit> gate,
                                                            const metadata::MetadataImage& image,
                                                            TxnOffsetCommitResponse& response) {
  std::vector<TxnCommitTopic> valid_topics;
  for (TxnCommitTopic& topic : requested) {
    const metadata::Topic* found = by_id ? image.find_topic(topic.topic_id) : image.find_topic(topic.name);
    const std::string name = found == nullptr ? topic.name : found->name;
    const Uuid id = found == nullptr ? topic.topic_id : found->id;
    const bool is_unknown_id = by_id && found == nullptr;
    const bool may_read = is_unknown_id || gate.may<Operation::read, ResourceType::topic>(name).has_value();
    const ErrorCode error = is_unknown_id ? ErrorCode::unknown_topic_id
                            : may_read    ? ErrorCode::unknown_topic_or_partition
                                          : ErrorCode::topic_authorization_failed;
    TxnCommitTopic accepted{.name = name, .topic_id = id};
    TxnOffsetCommitResponse::TxnOffsetCommitResponseTopic rejected{.name = name, .topic_id = id};
    for (auto& partition : topic.partitions) {
      if (may_read && found != nullptr && found->find(partition.partition_index) != nullptr)
        accepted.partitions.push_back(std::move(partition));
      else
        rejected.partitions.push_back({.partition_index = partition.partition_index, .error_code = error});
    }
    if (!accepted.partitions.empty()) valid_topics.push_back(std::move(accepted));
    if (!rejected.partitions.empty()) response.topics.push_back(std::move(rejected));
  }
  return valid_topics;
}

static void merge_commit_results(TxnOffsetCommitResponse& response, TxnOffsetCommitResponse more) {
  merge_topics(response.topics, std::move(more.topics),
               [](const auto& topic) { return std::pair(topic.name, topic.topic_id); });
}

runtime::task<Reply> handle_txn_offset_commit(RequestContext& context, Gate<ApiKey::txn_offset_commit> gate) {
  MOLDAU_DECODE(TxnOffsetCommitRequest, request, context);
  const auto reject = [&context](TxnOffsetCommitRequest rejected, ErrorCode error) {
    const groups::Request commit = groups::TransactionalCommit{std::move(rejected)};
    return std::get<TxnOffsetCommitResponse>(groups::make_error_response(commit, context.version, error));
  };
  if (!gate.may<Operation::write, ResourceType::transactional_id>(request.transactional_id))
    co_return make_reply(context, reject(std::move(request), ErrorCode::transactional_id_authorization_failed));
  const std::string group_id = request.group_id;
  const auto access = gate.may<Operation::read, ResourceType::group>(group_id);
  if (!access) co_return make_reply(context, reject(std::move(request), ErrorCode::group_authorization_failed));
  if (group_id.size() > max_stored_group_id_bytes)
    co_return make_reply(context, reject(std::move(request), ErrorCode::invalid_group_id));
  const metadata::MetadataImagePtr image = context.image();
  TxnOffsetCommitResponse response;
  request.topics = extract_valid_partitions(
      request.topics, context.version >= first_txn_offset_commit_version_with_topic_ids, gate, *image, response);
  if (request.topics.empty()) co_return make_reply(context, response);
  // No transaction can exist without __transaction_state.
  if (image->find_topic(protocol::transaction_state_topic) == nullptr) {
    merge_commit_results(response, reject(std::move(request), ErrorCode::coordinator_not_available));
    co_return make_reply(context, response);
  }
  const auto outcome = co_await context.broker.groups.commit_in_transaction(*access, make_group_call(context), request);
  merge_commit_results(
      response, outcome ? std::get<TxnOffsetCommitResponse>(*outcome) : reject(std::move(request), outcome.error()));
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
