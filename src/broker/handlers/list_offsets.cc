// ListOffsets: looks up an offset by timestamp or by a sentinel such as earliest or latest (KIP-79, KIP-734, KIP-405,
// KIP-1005). For the `moldau` command, it also counts records and looks up arrival times.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "replicas/count_records.h"
#include "replicas/peer_replica.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;
using replicas::Partition;
using runtime::task;
using security::Operation;

namespace {

constexpr int16_t first_version_with_offset_not_available = 5;
constexpr size_t max_counted_ranges = 10'000;  // in one request; each may need a read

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

void reject(ListOffsetsResult& partition_result, ErrorCode error) {
  partition_result.error_code = error;
  partition_result.timestamp = -1;
  partition_result.offset = -1;
}

// Only lookups in remote storage can time out (KIP-1075).
int64_t lookup_timeout_ms(const ListOffsetsRequest& request, const metadata::EffectiveConfig& config) {
  if (request.timeout_ms > 0) return request.timeout_ms;
  return config.get<"remote.list.offsets.request.timeout.ms">();
}

enum class OffsetRequester : uint8_t { consumer, read_committed_consumer, follower };

bool is_known_asleep(const Partition& partition, const ListOffsetsRequest::ListOffsetsPartition& requested) {
  constexpr int64_t file_time_precision_ms = 1000;
  if (requested.is_arrival_time && partition.is_asleep() && requested.timestamp >= 0 &&
      requested.timestamp - file_time_precision_ms > partition.summary().written_ms)
    return true;
  return partition.knows_offset_for(requested.timestamp) &&
         std::ranges::all_of(requested.counted_ranges,
                             [&](const auto& range) { return knows_count(partition, range); });
}

task<void> find_offset(Partition& partition, const ListOffsetsRequest::ListOffsetsPartition& requested,
                       OffsetRequester requester, ErrorCode not_available_error, int64_t timeout_ms,
                       storage::CountingBudget& budget, ListOffsetsResult& partition_result) {
  if (const ErrorCode epoch_error = partition.check_leader_epoch(requested.current_leader_epoch);
      epoch_error != ErrorCode::none)
    co_return reject(partition_result, epoch_error);
  // KIP-207: a new leader's high watermark may be lower than the previous leader's, which clients have already seen.
  // Until the high watermark catches up, the leader must not return the latest offset, which could go backward, or
  // report that no record matches a timestamp.
  const bool is_end_offset_known = requester == OffsetRequester::follower || partition.is_high_watermark_current();
  // A read_committed consumer sees the log only up to the last stable offset.
  const Offset end = requester == OffsetRequester::follower                  ? partition.log_end_offset()
                     : requester == OffsetRequester::read_committed_consumer ? partition.last_stable_offset()
                                                                             : partition.high_watermark();
  partition_result.timestamp = -1;
  partition_result.offset = -1;
  if (requested.timestamp == storage::latest_timestamp) {
    if (!is_end_offset_known) co_return reject(partition_result, not_available_error);
    partition_result.offset = end.value();
    // The next records of a mirror partition have the source's epoch, which a consumer must not take for a truncation.
    partition_result.leader_epoch =
        partition.is_mirrored() ? partition.last_record_epoch().value() : partition.leader_epoch();
    for (const replicas::CountedRange& range : requested.counted_ranges) {
      const replicas::RecordCount count = co_await replicas::count_records(partition, range, budget);
      partition_result.record_counts.push_back(count);
      if (runtime::Shard::current().should_yield()) co_await runtime::yield();
    }
    co_return;
  }
  if (requested.is_arrival_time && requested.timestamp >= 0) {
    if (!is_end_offset_known) co_return reject(partition_result, not_available_error);
    partition_result.offset = (co_await replicas::offset_at_arrival_time(partition, requested.timestamp)).value();
    co_return;
  }
  const bool was_awaiting_repair = partition.awaits_repair();
  const auto found = co_await partition.offset_for_timestamp(requested.timestamp, timeout_ms);
  if (!found) co_return reject(partition_result, found.error().code);
  const bool is_timestamp_lookup = requested.timestamp >= 0 || requested.timestamp == storage::max_timestamp;
  // A timestamp lookup skips quarantined (corrupted) records, so its result could be too high. Return a retriable error
  // until the repair has restored those records.
  if (is_timestamp_lookup && (was_awaiting_repair || partition.awaits_repair()))
    co_return reject(partition_result, not_available_error);
  if (!*found || (is_timestamp_lookup && (*found)->offset >= end)) {
    if (is_timestamp_lookup && !is_end_offset_known) reject(partition_result, not_available_error);
    co_return;
  }
  partition_result.offset = (*found)->offset.value();
  partition_result.timestamp = (*found)->timestamp_ms;
  partition_result.leader_epoch = (*found)->leader_epoch.value();
}

}  // namespace

task<void> add_awake_partitions(RequestContext& context, Gate<ApiKey::list_offsets> gate, int64_t written_within_ms,
                                ListOffsetsResponse& response) {
  auto by_shard = co_await context.broker.replicas.shards.on_all(&replicas::awake_leaders);
  if (written_within_ms > 0) {
    const size_t max_count = 1000 / by_shard.size();
    auto recent = co_await context.broker.replicas.shards.on_all([=](replicas::ReplicaShard& shard) {
      return replicas::recently_written_sleepers(shard, written_within_ms, max_count);
    });
    std::ranges::move(recent, std::back_inserter(by_shard));
  }
  const metadata::MetadataImagePtr image = context.image();
  for (const auto& [key, woken_end] : by_shard | std::views::join) {
    const metadata::Topic* topic = image->find_topic(key.topic_id);
    if (topic != nullptr && gate.may<Operation::describe, security::ResourceType::topic>(topic->name, false))
      response.topics.push_back(
          {.name = topic->name, .partitions = {{.partition_index = key.partition, .offset = woken_end.value()}}});
  }
}

task<Reply> handle_list_offsets(RequestContext& context, Gate<ApiKey::list_offsets> gate) {
  MOLDAU_DECODE(ListOffsetsRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  const bool is_debugging_consumer = request.replica_id == replicas::debugging_consumer_id;  // may query any replica
  const OffsetRequester requester = request.replica_id >= 0 || is_debugging_consumer ? OffsetRequester::follower
                                    : request.isolation_level == 1 ? OffsetRequester::read_committed_consumer
                                                                   : OffsetRequester::consumer;
  const ErrorCode not_available_error = context.version >= first_version_with_offset_not_available
                                            ? ErrorCode::offset_not_available
                                            : ErrorCode::leader_not_available;
  const int64_t timeout_ms = lookup_timeout_ms(request, context.broker.replicas.shards.of(context.shard.shard).config);
  ListOffsetsResponse response;
  response.topics.resize(request.topics.size());
  std::vector<PartitionCall> calls;
  storage::CountingBudget budget{replicas::counting_budget_bytes};
  size_t counted_ranges = 0;
  for (size_t i = 0; i < request.topics.size(); ++i) {
    const auto& requested_topic = request.topics[i];
    auto& topic_response = response.topics[i];
    topic_response.name = requested_topic.name;
    topic_response.partitions.resize(requested_topic.partitions.size());
    const auto topic = resolve_topic<Operation::describe>(gate, *image, requested_topic.name);
    for (size_t j = 0; j < requested_topic.partitions.size(); ++j) {
      const auto& requested = requested_topic.partitions[j];
      ListOffsetsResult& partition_result = topic_response.partitions[j];
      partition_result.partition_index = requested.partition_index;
      if (!topic) {
        reject(partition_result, topic.error());
        continue;
      }
      if (!is_known_timestamp(requested.timestamp, context.version)) {
        reject(partition_result, ErrorCode::unsupported_version);
        continue;
      }
      if ((counted_ranges += requested.counted_ranges.size()) > max_counted_ranges) {
        reject(partition_result, ErrorCode::invalid_request);
        continue;
      }
      if (!topic->has(requested.partition_index)) {
        reject(partition_result, ErrorCode::unknown_topic_or_partition);
        continue;
      }
      calls.push_back(
          {.access = topic->access,
           .key = {topic->topic->id, requested.partition_index},
           .current_leader_epoch = requested.current_leader_epoch,
           .run =
               [&requested, &partition_result, &budget, requester, not_available_error,
                timeout_ms](Partition& partition) {
                 return find_offset(partition, requested, requester, not_available_error, timeout_ms, budget,
                                    partition_result);
               },
           .reject = [&partition_result](ErrorCode error) { reject(partition_result, error); },
           .accepts_any_replica =
               is_debugging_consumer || is_log_comparison(request.replica_id, *topic->topic, requested.partition_index),
           .can_run_asleep = [&requested](const Partition& partition) { return is_known_asleep(partition, requested); },
           .is_overlapped = requested.timestamp >= 0 || requested.timestamp == storage::max_timestamp});
    }
  }
  co_await call_partitions(context.broker.replicas, std::move(calls));
  if (request.lists_awake_partitions) co_await add_awake_partitions(context, gate, request.written_within_ms, response);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
