#include "tiers/backup/restore_records.h"

#include "protocol/legacy_batch.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using protocol::RestoreRecordsRequest;
using runtime::task;

namespace {

constexpr int64_t max_restored_offset = INT64_MAX / 2;

// The log checks the checksums and the order.
bool are_whole_batches(ByteView batches) {
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next()) {
    const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
    if (header.base_offset < Offset(0) || header.base_offset > Offset(max_restored_offset) ||
        header.last_offset_delta < 0)
      return false;
  }
  return cursor.position() == batches.size();
}

task<log_result<Offset>> append_to_restoring(replicas::Partition& partition, RestoreRecordsRequest& request) {
  const LeaderEpoch epoch(partition.leader_epoch());
  const auto refuse = [](ErrorCode code, std::string message) {
    return fail(storage::Error(code, std::move(message)));
  };
  if (!partition.may_serve_as_leader() || partition.log().health()->is_hung())
    co_return refuse(ErrorCode::not_leader_or_follower, "this broker is not the leader");
  if (!partition.is_restoring() || protocol::is_internal_topic(partition.topic()))
    co_return refuse(ErrorCode::policy_violation, "the topic is not being restored: it has no moldau.restore.point");
  if (!are_whole_batches(request.batches) || request.log_start_offset > max_restored_offset)
    co_return refuse(ErrorCode::invalid_record, "the batches are malformed");
  if (partition.is_under_min_isr()) co_return refuse(ErrorCode::not_enough_replicas, "too few replicas are in sync");
  if (!partition.log().health()->has_free_space()) co_return fail(partition.log().health()->full_error());
  // DeleteRecords can leave a log start offset within a batch.
  const Offset log_start(request.log_start_offset);
  const Offset start = request.batches.empty()
                           ? log_start
                           : std::min(log_start, protocol::read_header_any_magic(request.batches).base_offset);
  if (start > partition.log().log_end_offset()) {
    const storage::RemotePrefix nothing{start, start};
    MOLDAU_CO_CHECK(co_await partition.restart_after(nothing, epoch));
  }
  if (Offset(request.from_offset) > partition.log().log_end_offset())
    co_return refuse(ErrorCode::offset_out_of_range, "the partition has lost restored records");
  MOLDAU_CO_CHECK(co_await partition.append_restored(request.batches, epoch));
  if (request.committing_producer_ids) {
    std::vector<ProducerId> committing;
    for (const int64_t id : *request.committing_producer_ids) committing.emplace_back(id);
    MOLDAU_CO_CHECK(co_await partition.end_restored_transactions(std::move(committing), epoch));
  }
  const Offset end = partition.log().log_end_offset();
  const int64_t deadline_us = runtime::Shard::current().now_us() + int64_t{request.timeout_ms} * 1000;
  if (const ErrorCode error = co_await partition.wait_committed(end, epoch, deadline_us); error != ErrorCode::none)
    co_return refuse(error, std::string(protocol::error_message(error)));
  if (log_start > partition.log().log_start_offset())
    MOLDAU_CO_CHECK(co_await partition.delete_records_before(log_start));
  if (const ErrorCode error = co_await partition.wait_for_low_watermark(log_start, deadline_us);
      error != ErrorCode::none)
    co_return refuse(error, std::string(protocol::error_message(error)));
  co_return end;
}

}  // namespace

task<protocol::RestoreRecordsResponse> restore_records(const Context& context, RestoreRecordsRequest request) {
  const log_result<Offset> end = co_await context.on_partition(
      {request.topic_id, request.partition_index}, [&request](replicas::ReplicaShard&, replicas::Partition& partition) {
        return append_to_restoring(partition, request);
      });
  if (end) co_return protocol::RestoreRecordsResponse{.end_offset = end->value()};
  co_return protocol::RestoreRecordsResponse{.error_code = end.error().code, .error_message = end.error().message};
}

}  // namespace moldau::tiers
