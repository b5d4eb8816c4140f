#include "schedules/partition_client.h"

#include <fmt/format.h>

#include "protocol/legacy_batch.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/patch_producer.h"
#include "replicas/partition.h"

namespace moldau::schedules {

using delivery::ProducerPosition;
using protocol::ErrorCode;
using replicas::Partition;

namespace {

constexpr int32_t append_timeout_ms = 3'000;
constexpr int32_t fetch_bytes = 512 << 10;

// Returns the partition entry of a single-partition response, or null if it does not have exactly one.
template <class Topic, class Entry>
const Entry* only_entry(const std::vector<Topic>& topics, std::vector<Entry> Topic::* partitions) {
  return topics.size() == 1 && (topics[0].*partitions).size() == 1 ? (topics[0].*partitions).data() : nullptr;
}

}  // namespace

bool is_record_error(ErrorCode code) {
  return code == ErrorCode::message_too_large || code == ErrorCode::record_list_too_large ||
         code == ErrorCode::invalid_record;
}

std::string PartitionClient::name() const { return fmt::format("{}-{}", topic_, partition_); }

ScheduleError PartitionClient::make_error(ErrorCode code, std::string_view detail) const {
  const bool is_denied = code == ErrorCode::topic_authorization_failed;
  if (is_denied) detail = "allow the brokers' principal to read and write this topic";
  if (detail.empty()) detail = protocol::error_message(code);
  if (detail.ends_with('.')) detail.remove_suffix(1);
  return {.message = fmt::format("{}: {} ({})", name(), protocol::error_name(code), detail),
          .code = code,
          .is_outcome_unknown = !is_record_error(code) && !is_denied && code != ErrorCode::not_enough_replicas &&
                                code != ErrorCode::invalid_timestamp};
}

int32_t PartitionClient::leader() const {
  const metadata::Topic* topic = context_->shard.image->find_topic(topic_id_);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(partition_);
  return partition == nullptr ? metadata::no_leader : partition->leader;
}

// Runs `work` on the partition's owning shard.
template <class Value, class Work>
AsyncResult<Value> PartitionClient::on_local_leader(Work work) const {
  replicas::ReplicaShard& owner = context_->shard.replicas.shard_of(topic_id_, partition_);
  co_return co_await runtime::call_on(owner.shard, [&]() -> AsyncResult<Value> {
    Partition* const partition = owner.find(topic_id_, partition_);
    if (partition != nullptr && partition->may_serve_as_leader() && !partition->log().is_offline())
      return work(*partition);
    return runtime::ready(result<Value, ScheduleError>(fail(ScheduleError{name() + " is not online on this broker"})));
  });
}

AsyncResult<int64_t> PartitionClient::append_locally(Partition& partition, Bytes batch) const {
  const auto appended = co_await partition.append_as_local_producer(std::move(batch), append_timeout_ms);
  if (appended.error != ErrorCode::none) co_return fail(make_error(appended.error, appended.message));
  co_return appended.base_offset;
}

AsyncResult<int64_t> PartitionClient::list_offset_locally(Partition& partition, int64_t timestamp) const {
  if (timestamp == storage::earliest_timestamp) co_return partition.log().log_start_offset().value();
  if (!partition.is_high_watermark_current()) co_return fail(make_error(ErrorCode::offset_not_available));
  co_return partition.log().high_watermark().value();
}

AsyncResult<PartitionClient::FetchedRecords> PartitionClient::fetch_locally(Partition& partition,
                                                                            int64_t offset) const {
  const std::shared_ptr<Partition> keep_alive = partition.shared_from_this();
  const int64_t high_watermark = partition.log().high_watermark().value();
  const auto read = co_await partition.read(Offset(offset), {.max_bytes = fetch_bytes, .min_one_batch = true});
  if (read.error != ErrorCode::none) co_return fail(make_error(partition.error_for_consumer(read.error)));
  FetchedRecords fetched{Bytes(read.size_bytes), high_watermark};
  if (read.size_bytes > 0 && (co_await read.file->read_at(read.position, fetched.records)) != read.size_bytes)
    co_return fail(make_error(ErrorCode::kafka_storage_error));
  co_return fetched;
}

// Sends a request to the partition leader. Fails unless `select` finds the partition's entry in the response and that
// entry has no error.
template <class Response, class Select>
AsyncResult<client::DecodedResponse<Response>> PartitionClient::request(client::AnyRequest message,
                                                                        Select select) const {
  const int32_t broker = leader();
  if (broker == metadata::no_leader) co_return fail(ScheduleError{fmt::format("{} has no leader", name())});
  const auto connection = co_await context_->peers.connect(broker);
  if (!connection)
    co_return fail(ScheduleError{fmt::format("cannot connect to the leader of {}: {}", name(), connection.error())});
  auto wire_response = co_await (*connection)->template call<Response>(std::move(message));
  if (!wire_response) co_return fail(make_error(ErrorCode::network_exception, wire_response.error().message));
  const auto* entry = select(wire_response->message);
  if (entry == nullptr)
    co_return fail(make_error(ErrorCode::unknown_server_error, "the partition is missing from the response"));
  // Followers also serve DescribeProducers and Fetch, so their success does not prove that we are connected to the
  // right broker.
  if (entry->error_code != ErrorCode::none ||
      !(std::same_as<Response, protocol::DescribeProducersResponse> || std::same_as<Response, protocol::FetchResponse>))
    context_->peers.record_result(broker, entry->error_code);
  if (entry->error_code == ErrorCode::none) co_return std::move(*wire_response);
  if constexpr (requires { entry->error_message; })
    co_return fail(make_error(entry->error_code, entry->error_message.value_or("")));
  else
    co_return fail(make_error(entry->error_code));
}

AsyncResult<int64_t> PartitionClient::append(Bytes batch, ProducerPosition producer_position) const {
  return append(std::move(batch), producer_.id(producer_position.leader_epoch),
                delivery::ScheduleProducer::epoch(producer_position.leader_epoch), producer_position.sequence);
}

AsyncResult<int64_t> PartitionClient::append(Bytes batch, ProducerId id, ProducerEpoch epoch, int32_t sequence) const {
  protocol::patch_producer(batch, id, epoch, sequence);
  if (is_local())
    co_return co_await on_local_leader<int64_t>(
        [&](Partition& partition) { return append_locally(partition, std::move(batch)); });
  using Response = protocol::ProduceResponse;
  protocol::ProduceRequest produce{.acks = -1, .timeout_ms = append_timeout_ms};
  produce.topic_data.push_back({.name = topic_,
                                .topic_id = topic_id_,
                                .partition_data = {{.index = partition_, .records = protocol::Records(batch)}}});
  const auto select = [](const Response& response) {
    return only_entry(response.responses, &Response::TopicProduceResponse::partition_responses);
  };
  MOLDAU_CO_TRY(const auto wire_response, co_await request<Response>(std::move(produce), select));
  co_return select(wire_response.message)->base_offset;
}

AsyncResult<std::optional<ProducerPosition>> PartitionClient::position() const {
  std::optional<ProducerPosition> latest;
  const auto update_latest = [&](ProducerId id, ProducerEpoch epoch, int32_t last_sequence) {
    if (const int32_t leader_epoch = producer_.leader_epoch(id, epoch);
        leader_epoch > (latest ? latest->leader_epoch : -1))
      latest = {leader_epoch, last_sequence < 0 ? 0 : protocol::advance_sequence(last_sequence, 1)};
  };
  if (is_local()) {
    const auto describe = [&](Partition& partition) -> AsyncResult<> {
      const auto& producer_states = partition.log().producers().producers();
      for (auto it = producer_states.lower_bound(producer_.id(0));
           it != producer_states.end() && it->first < producer_.id(INT32_MAX); ++it)
        update_latest(it->first, it->second.epoch, it->second.last_sequence());
      return runtime::ready(result<void, ScheduleError>());
    };
    MOLDAU_CO_CHECK(co_await on_local_leader<void>(describe));
    co_return latest;
  }
  using Response = protocol::DescribeProducersResponse;
  protocol::DescribeProducersRequest describe;
  describe.topics.push_back({.name = topic_, .partition_indexes = {partition_}});
  const auto select = [](const Response& response) {
    return only_entry(response.topics, &Response::TopicResponse::partitions);
  };
  MOLDAU_CO_TRY(const auto wire_response, co_await request<Response>(std::move(describe), select));
  for (const auto& active : select(wire_response.message)->active_producers)
    update_latest(ProducerId(active.producer_id), ProducerEpoch(static_cast<int16_t>(active.producer_epoch)),
                  active.last_sequence);
  co_return latest;
}

AsyncResult<int64_t> PartitionClient::list_offset(int64_t timestamp) const {
  if (is_local())
    co_return co_await on_local_leader<int64_t>(
        [&](Partition& partition) { return list_offset_locally(partition, timestamp); });
  using Response = protocol::ListOffsetsResponse;
  protocol::ListOffsetsRequest list{.replica_id = -1};
  list.topics.push_back({.name = topic_, .partitions = {{.partition_index = partition_, .timestamp = timestamp}}});
  const auto select = [](const Response& response) {
    return only_entry(response.topics, &Response::ListOffsetsTopicResponse::partitions);
  };
  MOLDAU_CO_TRY(const auto wire_response, co_await request<Response>(std::move(list), select));
  co_return select(wire_response.message)->offset;
}

AsyncResult<PartitionClient::FetchedRecords> PartitionClient::fetch(int64_t offset) const {
  if (is_local())
    co_return co_await on_local_leader<FetchedRecords>(
        [&](Partition& partition) { return fetch_locally(partition, offset); });
  using Response = protocol::FetchResponse;
  protocol::FetchRequest fetch{.max_bytes = fetch_bytes};
  fetch.topics.push_back(
      {.topic = topic_,
       .topic_id = topic_id_,
       .partitions = {{.partition = partition_, .fetch_offset = offset, .partition_max_bytes = fetch_bytes}}});
  const auto select = [](const Response& response) {
    return only_entry(response.responses, &Response::FetchableTopicResponse::partitions);
  };
  MOLDAU_CO_TRY(const auto wire_response, co_await request<Response>(std::move(fetch), select));
  const ByteView records = select(wire_response.message)->records.bytes;
  if (records.empty() && wire_response.message.throttle_time_ms > 0)
    co_return fail(make_error(ErrorCode::throttling_quota_exceeded));
  co_return FetchedRecords{Bytes(records.begin(), records.end()), select(wire_response.message)->high_watermark};
}

AsyncResult<> PartitionClient::scan(int64_t from, int64_t end, const runtime::StopToken& stop,
                                    BatchCallback on_batch) const {
  MOLDAU_CO_TRY(const int64_t log_start, co_await log_start_offset());
  for (from = std::max(from, log_start); from < end; co_await runtime::yield()) {
    const auto reservation = co_await context_->transfer_bytes.acquire(fetch_bytes);
    if (stop.is_stopping()) co_return fail(make_error(ErrorCode::not_leader_or_follower));
    const auto fetched = co_await fetch(from);
    if (!fetched && fetched.error().code != ErrorCode::corrupt_message) co_return fail(ScheduleError(fetched.error()));
    if (fetched && fetched->high_watermark < end) co_return fail(make_error(ErrorCode::offset_not_available));
    ++from;  // make progress even if this offset is corrupt or was compacted away
    if (!fetched) continue;
    protocol::BatchCursor batches(fetched->records);
    auto batch = batches.next();
    for (; batch && *batch && protocol::is_crc_valid_any_magic((*batch)->bytes); batch = batches.next()) {
      const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
      if (header.magic == 2 && !header.is_control() && header.base_offset.value() < end)
        co_await on_batch((*batch)->bytes, producer_.leader_epoch(header.producer_id, header.producer_epoch));
      from = std::max(from, header.next_offset().value());
    }
    // The leader served a corrupt batch, so it has not yet detected the corruption or attempted a repair. Fail instead
    // of skipping the batch.
    if (!batch || *batch) co_return fail(make_error(ErrorCode::corrupt_message));
  }
  co_return result<void, ScheduleError>();
}

}  // namespace moldau::schedules
