// DeleteRecords (KIP-107): advances a partition's log start offset. Earlier records are removed when their segment is
// deleted. In a schedule topic, deletion stops at the first pending record; the `moldau` command also uses this API to
// cancel pending records.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "protocol/topic_name.h"
#include "schedules/schedule.h"

namespace moldau::broker {

using protocol::DeleteRecordsRequest;
using protocol::DeleteRecordsResponse;
using protocol::ErrorCode;
using replicas::Partition;
using runtime::task;
using security::Operation;

using DeleteRecordsResult = DeleteRecordsResponse::DeleteRecordsPartitionResult;

static void reject(DeleteRecordsResult& partition_result, ErrorCode error) {
  partition_result.error_code = error;
  partition_result.low_watermark = -1;
}

static task<void> cancel_pending(std::shared_ptr<schedules::Schedule> schedule, delivery::OffsetRange offsets,
                                 DeleteRecordsResult& result) {
  if (!schedule) co_return;
  const auto count = co_await schedule->cancel(offsets);
  if (!count) co_return reject(result, ErrorCode::request_timed_out);
  result.cancelled_count = *count;
}

// `schedule` is null for an ordinary topic.
static task<void> delete_before(Partition& partition, const schedules::Schedule* schedule, int64_t offset,
                                int64_t deadline_us, DeleteRecordsResult& partition_result) {
  const storage::Log& log = partition.log();
  if (!log.config().has_delete_policy)
    // As in Kafka, compact-only topics do not allow DeleteRecords.
    co_return reject(partition_result, ErrorCode::policy_violation);
  if (partition.is_mirrored()) co_return reject(partition_result, ErrorCode::policy_violation);
  Offset new_start_offset = offset == -1 ? log.high_watermark() : Offset(offset);
  if (new_start_offset.value() < 0) co_return reject(partition_result, ErrorCode::offset_out_of_range);
  if (schedule != nullptr && new_start_offset <= log.high_watermark())
    new_start_offset = std::min(new_start_offset, schedule->first_needed_offset());
  const auto deleted = co_await partition.delete_records_before(new_start_offset);
  if (!deleted) co_return reject(partition_result, deleted.error().code);
  if (const ErrorCode error = co_await partition.wait_for_low_watermark(new_start_offset, deadline_us);
      error != ErrorCode::none)
    co_return reject(partition_result, error);
  partition_result.low_watermark = partition.log().log_start_offset().value();
}

static task<void> delete_or_cancel(const Broker& broker, Partition& partition,
                                   const DeleteRecordsRequest::DeleteRecordsPartition& request, int64_t deadline_us,
                                   DeleteRecordsResult& result) {
  const std::shared_ptr<schedules::Schedule> schedule = broker.schedules.find(partition);
  if (!schedule && broker.schedules.is_schedule_topic(partition))
    reject(result, ErrorCode::not_leader_or_follower);  // a leadership change is in progress
  else if (request.cancel_from < request.cancel_end)
    co_await cancel_pending(schedule, {request.cancel_from, request.cancel_end}, result);
  else
    co_await delete_before(partition, schedule.get(), request.offset, deadline_us, result);
}

task<Reply> handle_delete_records(RequestContext& context, Gate<ApiKey::delete_records> gate) {
  MOLDAU_DECODE(DeleteRecordsRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  const int64_t deadline_us = context.received_us + int64_t{std::max(request.timeout_ms, 0)} * 1000;
  DeleteRecordsResponse response;
  response.topics.resize(request.topics.size());
  std::vector<PartitionCall> calls;
  for (size_t i = 0; i < request.topics.size(); ++i) {
    response.topics[i].name = request.topics[i].name;
    response.topics[i].partitions.resize(request.topics[i].partitions.size());
    const auto topic = resolve_topic<Operation::delete_>(gate, *image, request.topics[i].name);
    for (size_t j = 0; j < request.topics[i].partitions.size(); ++j) {
      const auto& requested = request.topics[i].partitions[j];
      DeleteRecordsResult& partition_result = response.topics[i].partitions[j];
      partition_result.partition_index = requested.partition_index;
      if (!topic) {
        reject(partition_result, topic.error());
      } else if (!topic->has(requested.partition_index)) {
        reject(partition_result, ErrorCode::unknown_topic_or_partition);
      } else if (protocol::is_internal_topic(topic->topic->name)) {
        reject(partition_result, ErrorCode::invalid_topic_exception);
      } else {
        calls.push_back({.access = topic->access,
                         .key = {topic->topic->id, requested.partition_index},
                         .run =
                             [&context, &requested, &partition_result, deadline_us](Partition& partition) {
                               return delete_or_cancel(context.broker, partition, requested, deadline_us,
                                                       partition_result);
                             },
                         .reject = [&partition_result](ErrorCode error) { reject(partition_result, error); }});
      }
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
