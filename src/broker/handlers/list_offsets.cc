// ListOffsets: looks up an offset by timestamp or by a sentinel such as earliest or latest (KIP-79, KIP-734, KIP-405,
// KIP-1005).
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "replicas/other_replica.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;
using replicas::Partition;
using runtime::task;
using security::Operation;

namespace {

constexpr int16_t first_version_with_not_available = 5;

struct SpecialTimestamp {
  int64_t timestamp_ms;
  int16_t first_version;
};
constexpr SpecialTimestamp special_timestamps[] = {{storage::max_timestamp, 7},
                                                   {storage::earliest_local_timestamp, 8},
                                                   {storage::latest_tiered_timestamp, 9},
                                                   {storage::earliest_pending_upload_timestamp, 11}};

bool is_known_timestamp(int64_t timestamp_ms, int16_t version) {
  if (timestamp_ms >= storage::earliest_timestamp) return true;
  for (const SpecialTimestamp& special : special_timestamps)
    if (special.timestamp_ms == timestamp_ms) return version >= special.first_version;
  return false;
}

using ListOffsetsResult = ListOffsetsResponse::ListOffsetsPartitionResponse;

void refuse(ListOffsetsResult& answer, ErrorCode error) {
  answer.error_code = error;
  answer.timestamp = -1;
  answer.offset = -1;
}

enum class Reader : uint8_t { consumer, consumer_of_committed, follower };

task<void> find_offset(Partition& partition, const ListOffsetsRequest::ListOffsetsPartition& asked, Reader reader,
                       ErrorCode not_available, ListOffsetsResult& answer) {
  if (const ErrorCode fenced = partition.check_leader_epoch(asked.current_leader_epoch); fenced != ErrorCode::none)
    co_return refuse(answer, fenced);
  const std::shared_ptr<storage::Log> held = partition.shared_log();
  storage::Log& log = *held;
  // KIP-207: a new leader's high watermark may lag the one that clients have already seen. Until it catches up, the
  // leader can neither return the latest offset, which could go backward, nor report that no record matches a
  // timestamp.
  const bool knows_end = reader == Reader::follower || partition.knows_high_watermark();
  // A read_committed consumer sees the log only up to the last stable offset.
  const Offset end = reader == Reader::follower                ? log.log_end_offset()
                     : reader == Reader::consumer_of_committed ? log.last_stable_offset()
                                                               : log.high_watermark();
  answer.timestamp = -1;
  answer.offset = -1;
  if (asked.timestamp == storage::latest_timestamp) {
    if (!knows_end) co_return refuse(answer, not_available);
    answer.offset = end.value();
    answer.leader_epoch = partition.leader_epoch();
    co_return;
  }
  const bool awaited_repair = partition.awaits_repair();
  const auto found = co_await log.offset_for_timestamp(asked.timestamp);
  if (!found) co_return refuse(answer, found.error().code);
  const bool is_a_record = asked.timestamp >= 0 || asked.timestamp == storage::max_timestamp;
  // The lookup skips quarantined records, which a repair will soon restore.
  if (is_a_record && (awaited_repair || partition.awaits_repair())) co_return refuse(answer, not_available);
  if (!*found || (is_a_record && (*found)->offset >= end)) {
    if (is_a_record && !knows_end) refuse(answer, not_available);
    co_return;
  }
  answer.offset = (*found)->offset.value();
  answer.timestamp = (*found)->timestamp_ms;
  answer.leader_epoch = (*found)->leader_epoch.value();
}

}  // namespace

task<Reply> handle_list_offsets(RequestContext& context, Gate<ApiKey::list_offsets> gate) {
  MOLDAU_DECODE(ListOffsetsRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  const bool is_debugging = request.replica_id == replicas::debugging_consumer_id;  // may query any replica
  const Reader reader = request.replica_id >= 0 || is_debugging ? Reader::follower
                        : request.isolation_level == 1          ? Reader::consumer_of_committed
                                                                : Reader::consumer;
  const ErrorCode not_available = context.version >= first_version_with_not_available ? ErrorCode::offset_not_available
                                                                                      : ErrorCode::leader_not_available;
  ListOffsetsResponse response;
  response.topics.resize(request.topics.size());
  std::vector<PartitionCall> calls;
  for (size_t i = 0; i < request.topics.size(); ++i) {
    const auto& asked_topic = request.topics[i];
    auto& topic_answer = response.topics[i];
    topic_answer.name = asked_topic.name;
    topic_answer.partitions.resize(asked_topic.partitions.size());
    const auto topic = resolve_topic<Operation::describe>(gate, *image, asked_topic.name);
    for (size_t j = 0; j < asked_topic.partitions.size(); ++j) {
      const auto& asked = asked_topic.partitions[j];
      ListOffsetsResult& answer = topic_answer.partitions[j];
      answer.partition_index = asked.partition_index;
      if (!topic) {
        refuse(answer, topic.error());
        continue;
      }
      if (!is_known_timestamp(asked.timestamp, context.version)) {
        refuse(answer, ErrorCode::unsupported_version);
        continue;
      }
      if (!topic->has(asked.partition_index)) {
        refuse(answer, ErrorCode::unknown_topic_or_partition);
        continue;
      }
      calls.push_back(
          {.access = topic->access,
           .key = {topic->topic->id, asked.partition_index},
           .current_leader_epoch = asked.current_leader_epoch,
           .run = [&asked, &answer, reader, not_available](
                      Partition& partition) { return find_offset(partition, asked, reader, not_available, answer); },
           .reject = [&answer](ErrorCode error) { refuse(answer, error); },
           .takes_any_replica = is_debugging});
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
