// TxnOffsetCommit, versions 0 to 6, and the marker that ends the transaction (KIP-98). Transactional offsets stay
// pending until the marker is written.

#include "groups/consumer/consumer_commits.h"
#include "groups/error_responses.h"
#include "groups/offsets/commit_records.h"
#include "groups/operations.h"
#include "groups/streams/streams_commits.h"

namespace moldau::groups {
namespace {

using protocol::TxnOffsetCommitRequest;
using protocol::TxnOffsetCommitResponse;

// Like Kafka, this accepts commits during a rebalance: the offsets must commit atomically with the transaction's
// records.
ErrorCode validate(EventContext& context, const Group* group, const TxnOffsetCommitRequest& request, int16_t version) {
  // Versions before 6 report both STALE_MEMBER_EPOCH and an unknown group as ILLEGAL_GENERATION.
  const bool has_precise_errors = version >= 6;  // KIP-1319
  const auto for_version = [&](ErrorCode error) {
    return error == ErrorCode::stale_member_epoch && !has_precise_errors ? ErrorCode::illegal_generation : error;
  };
  if (request.group_id.empty()) return ErrorCode::invalid_group_id;
  if (request.producer_id < 0) return ErrorCode::invalid_producer_id_mapping;
  const int32_t generation = request.generation_id_or_member_epoch;
  if (group == nullptr) {
    if (generation < 0) return ErrorCode::none;
    return has_precise_errors ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
  }
  // Version 3 added the member id and generation to fence zombie consumers (KIP-447). Older requests have neither.
  const bool claims_membership = generation >= 0 || !request.member_id.empty() || request.group_instance_id;
  if (std::holds_alternative<ShareGroup>(group->kind)) return for_version(ErrorCode::group_id_not_found);
  if (const auto* streams = std::get_if<StreamsGroup>(&group->kind))
    return for_version(validate_commit(*streams, {.member_id = request.member_id,
                                                  .instance_id = request.group_instance_id,
                                                  .epoch = generation,
                                                  .partitions = [&] { return topic_partitions_of(request); },
                                                  .is_transactional = true}));
  if (const auto* consumer = std::get_if<ConsumerGroup>(&group->kind)) {
    const ErrorCode error =
        validate_commit(*consumer, {.member_id = request.member_id,
                                    .instance_id = request.group_instance_id,
                                    .epoch = generation,
                                    .partitions = [&] { return partitions_of(request, *context.shard.image()); },
                                    .is_transactional = true});
    return for_version(error);
  }
  const auto& classic = std::get<ClassicGroup>(group->kind);
  if (!claims_membership || (generation < 0 && classic.state == ClassicState::empty)) return ErrorCode::none;
  const ErrorCode error = validate_member(classic, request.member_id, request.group_instance_id);
  if (error != ErrorCode::none) return error;
  return generation == classic.generation ? ErrorCode::none : ErrorCode::illegal_generation;
}

}  // namespace

void txn_offset_commit(EventContext& context, const Call& call, const TransactionalCommit& commit) {
  const TxnOffsetCommitRequest& request = commit.request;
  const ErrorCode error = validate(context, find_group(context.shard, request.group_id), request, call.version);
  if (error != ErrorCode::none) return reply(context, call.token, make_error_response(commit, call.version, error));

  TxnOffsetCommitResponse response;
  std::vector<CoordinatorRecord> records = make_commit_records(context, request, response);
  context.shard.committed_offsets += records.size();
  if (!records.empty()) {
    append(context, std::move(records),
           TransactionalProducer{.id = ProducerId(request.producer_id),
                                 .epoch = ProducerEpoch(request.producer_epoch),
                                 .verification_guard = commit.verification_guard});
  }
  reply_after_commit(context, call, std::move(response));
}

void end_transaction(EventContext& context, const Call& call, const protocol::TransactionMarker& marker) {
  append_marker(context, marker);
  reply_after_commit(context, call, WriteMarkerResult{});
}

}  // namespace moldau::groups
