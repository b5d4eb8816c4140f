// Produce: appends batches to the partitions that this node leads.
//
// Each partition is validated and appended on its owning shard, with shards running in parallel. The response is in
// request order. With acks=all, it is sent once the ISR has replicated the batch, which is immediate for a single
// replica.
#include <algorithm>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/leader_hint.h"
#include "broker/metered_request.h"
#include "broker/partition_requests.h"
#include "broker/reply.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"
#include "protocol/record_batch.h"
#include "protocol/topic_name.h"

namespace moldau::broker {

using protocol::ErrorCode;
using protocol::ProduceRequest;
using protocol::ProduceResponse;
using replicas::Partition;
using runtime::task;
using security::Operation;
using security::ResourceType;

namespace {

constexpr int16_t first_produce_version_with_leader_hints = 10;
constexpr int16_t first_produce_version_with_topic_ids = 13;

struct ProduceOptions {
  int16_t acks = 0;
  int16_t version = 0;
  int64_t deadline_us = INT64_MAX;
  bool internal_topics_allowed = false;  // the admin client may write to internal topics
  // Non-null if the coordinator must verify the transaction before its first batch is appended to a partition.
  // Otherwise a late batch could start a hanging transaction (KIP-890).
  coordinators::TransactionVerifier* verifier = nullptr;
  std::string transactional_id{};
  size_t max_record_errors = 0;  // limit on the record errors reported per partition
};

void set_produce_error(ProduceResponse::PartitionProduceResponse& partition_response, ErrorCode error) {
  partition_response.error_code = error;
  partition_response.base_offset = -1;
}

// This request owns the frame and nothing reads its records afterward, so the log may modify them in place.
MutableByteView writable(ByteView records) { return {const_cast<std::byte*>(records.data()), records.size()}; }

// Whether the batch has the transactional flag. Does not validate the batch.
bool is_transactional(const protocol::Records& records) {
  return records.bytes.size() >= protocol::record_batch_header_bytes &&
         protocol::read_batch_header(records.bytes).is_transactional();
}

bool is_compressed(const protocol::Records& records) {
  return records.bytes.size() >= protocol::record_batch_header_bytes &&
         protocol::read_batch_header(records.bytes).codec() != protocol::Codec::none;
}

// The batch header if the producer is idempotent, otherwise null.
std::optional<protocol::RecordBatchHeader> idempotent_batch_header(const protocol::Records& records) {
  if (records.bytes.size() < protocol::record_batch_header_bytes) return std::nullopt;
  const protocol::RecordBatchHeader header = protocol::read_batch_header(records.bytes);
  return header.has_producer_id() && header.base_sequence >= 0 ? std::optional(header) : std::nullopt;
}

UnconfirmedBatches::Key key_of(const ProduceRequest::TopicProduceData& topic, int32_t partition,
                               const protocol::RecordBatchHeader& batch) {
  const int64_t parts[] = {static_cast<int64_t>(std::hash<std::string>()(topic.name)),
                           topic.topic_id.most_significant,
                           topic.topic_id.least_significant,
                           partition,
                           batch.producer_id.value(),
                           batch.producer_epoch.value()};
  return std::hash<std::string_view>()(as_text(std::as_bytes(std::span(parts))));
}

struct IdempotentBatch {
  UnconfirmedBatches::Key key;
  int32_t first_sequence;
  ProduceResponse::PartitionProduceResponse* result;
};

bool has_transactional_batch(const ProduceRequest& request) {
  for (const auto& topic : request.topic_data)
    if (std::ranges::any_of(topic.partition_data, [](const auto& data) { return is_transactional(data.records); }))
      return true;
  return false;
}

struct ProduceCall {
  static constexpr bool is_concurrent = true;  // with acks=all, each append waits for followers

  security::Authorized access;  // topic authorization
  replicas::PartitionKey key;
  const ProduceRequest::PartitionProduceData* data = nullptr;
  ProduceResponse::PartitionProduceResponse* result = nullptr;
  const ProduceOptions* options = nullptr;
  bool needs_known_producer = false;

  [[nodiscard]] task<void> run(Partition& partition) const { return append(*this, partition); }
  void reject(ErrorCode error) const { set_produce_error(*result, error); }

 private:
  static task<void> append(const ProduceCall& call, Partition& partition);
};

// Maps transaction coordinator errors to errors that a producer expects from a partition leader (KIP-890).
ErrorCode to_producer_error(ErrorCode error, int16_t version) {
  switch (error) {
    case ErrorCode::concurrent_transactions:
      if (coordinators::produce_transaction_support(version) ==
          coordinators::TransactionSupport::implicit_add_partition)
        return error;
      [[fallthrough]];
    case ErrorCode::network_exception:
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::coordinator_not_available:
    case ErrorCode::not_coordinator:
      return ErrorCode::not_enough_replicas;  // retriable in all clients
    default:
      return error;
  }
}

task<result<uint64_t, ErrorCode>> verify(const ProduceOptions& options, const protocol::Records& records,
                                         Partition& partition) {
  const protocol::RecordBatchHeader batch = protocol::read_batch_header(records.bytes);
  return coordinators::verify_transaction(
      *options.verifier, partition,
      {.transactional_id = options.transactional_id,
       .producer_id = batch.producer_id,
       .producer_epoch = batch.producer_epoch,
       .client_support = coordinators::produce_transaction_support(options.version)},
      batch.base_sequence);
}

task<void> ProduceCall::append(const ProduceCall& call, Partition& partition) {
  replicas::AppendOptions options{.acks = call.options->acks,
                                  .produce_version = call.options->version,
                                  .deadline_us = call.options->deadline_us,
                                  .needs_known_producer = call.needs_known_producer};
  if (call.options->verifier != nullptr && is_transactional(call.data->records)) {
    const auto guard = co_await verify(*call.options, call.data->records, partition);
    if (!guard) {
      const ErrorCode error = to_producer_error(guard.error(), call.options->version);
      call.result->error_message =
          fmt::format("the transaction could not be verified: {}", protocol::error_message(guard.error()));
      co_return set_produce_error(*call.result, error);
    }
    options.verification_guard = *guard;
  }
  replicas::AppendResult append_result = co_await partition.append(writable(call.data->records.bytes), options);
  ProduceResponse::PartitionProduceResponse& result = *call.result;
  result.error_code = append_result.error;
  result.base_offset = append_result.base_offset;
  result.log_append_time_ms = append_result.log_append_time_ms;
  result.log_start_offset = append_result.log_start_offset;
  if (!append_result.message.empty()) result.error_message = std::move(append_result.message);
  for (auto& record_error : append_result.record_errors) {
    if (result.record_errors.size() == call.options->max_record_errors) break;
    auto& entry = result.record_errors.emplace_back();
    entry.batch_index = record_error.batch_index;
    entry.batch_index_error_message = std::move(record_error.message);
  }
}

// Validates one partition of an authorized topic, in the same order as Kafka.
std::optional<ErrorCode> validate_produce_partition(const ResolvedTopic& topic,
                                                    const ProduceRequest::PartitionProduceData& data,
                                                    const ProduceOptions& options) {
  if (!topic.has(data.index)) return ErrorCode::unknown_topic_or_partition;
  if (options.acks < -1 || options.acks > 1) return ErrorCode::invalid_required_acks;
  if (!protocol::is_internal_topic(topic.topic->name)) return std::nullopt;
  if (!options.internal_topics_allowed) return ErrorCode::invalid_topic_exception;
  // Reject compressed batches in __share_group_state: a coordinator loads whole decompressed records, so such a batch
  // could exhaust its memory. The other internal topics are compacted, and the compaction limits bound their record
  // size.
  if (topic.topic->name == protocol::share_group_state_topic && is_compressed(data.records))
    return ErrorCode::unsupported_compression_type;
  return std::nullopt;
}

void add_leader_hints(const RequestContext& context, ProduceResponse& response) {
  if (context.version < first_produce_version_with_leader_hints) return;
  for (auto& topic : response.responses)
    for (auto& result : topic.partition_responses) {
      if (result.error_code != ErrorCode::not_leader_or_follower) continue;
      const metadata::MetadataImagePtr image = context.image();
      const bool by_id = context.version >= first_produce_version_with_topic_ids;
      add_leader_hint(context, by_id ? image->find_topic(topic.topic_id) : image->find_topic(topic.name), result.index,
                      result.error_code, response, result);
    }
}

// With acks=0, the only way to signal an error is to close the connection, as Kafka does.
Reply make_acks_zero_reply(const ProduceResponse& response) {
  Reply reply;
  for (const auto& topic : response.responses)
    for (const auto& partition_response : topic.partition_responses)
      reply.close_connection = reply.close_connection || partition_response.error_code != ErrorCode::none;
  return reply;
}

// Charges the request size to the client's produce quota and returns the throttle time in milliseconds. Called before
// the append, because later requests on the connection may start before this request finishes and would otherwise
// escape the throttle.
int32_t charge_produce_quota(RequestContext& context) {
  const int64_t throttle_ms =
      context.metered_client->produce.charge(static_cast<double>(context.body.size()), context.shard.shard.now_us());
  return throttle_ms > 0 ? throttle_client(context, quotas::producer_byte_rate, throttle_ms) : 0;
}

// A client that ignores the throttle time sends its next request to a muted connection. If that request times out, the
// retry is stored as well.
void record_long_throttle(RequestContext& context, const ProduceRequest& request, const std::vector<ProduceCall>& calls,
                          const metadata::MetadataImage& image, int32_t throttle_time_ms) {
  NotableClient client = describe_client(context, ClientBehavior::throttled_past_timeout);
  client.topic = image.find_topic(calls.front().key.topic_id)->name;
  client.throttle_time_ms = throttle_time_ms;
  client.timeout_ms = request.timeout_ms;
  context.shard.notable_clients.record(std::move(client));
}

void record_rejections(RequestContext& context, const ProduceRequest& request, const ProduceResponse& response,
                       const metadata::MetadataImage& image) {
  constexpr size_t max_rejections = 1000;  // bounds the work for one request
  size_t rejections = 0;
  for (size_t i = 0; i < response.responses.size(); ++i)
    for (size_t j = 0; j < response.responses[i].partition_responses.size(); ++j) {
      const auto& result = response.responses[i].partition_responses[j];
      if (result.error_code == ErrorCode::none || !RejectedRecords::is_rejection(result.error_code, request.acks))
        continue;
      if (++rejections > max_rejections) return;
      const auto& topic = request.topic_data[i];
      const ByteView batch = topic.partition_data[j].records.bytes;
      const bool is_final = request.acks == 0 || protocol::is_final_rejection(result.error_code);
      NotableClient client =
          describe_client(context, is_final ? ClientBehavior::rejected_records : ClientBehavior::retried_records);
      const metadata::Topic* by_id = topic.name.empty() ? image.find_topic(topic.topic_id) : nullptr;
      client.topic = by_id != nullptr ? by_id->name : topic.name.empty() ? topic.topic_id.to_string() : topic.name;
      client.error_code = result.error_code;
      const bool has_count =
          batch.size() >= protocol::record_batch_header_bytes && protocol::read_batch_header(batch).magic == 2;
      client.record_count = has_count ? std::clamp(protocol::read_batch_header(batch).count, 1, 1'000'000) : 1;
      client.is_without_acks = request.acks == 0;
      client.detail = result.error_message.value_or(std::string(protocol::error_message(result.error_code)));
      if (!result.record_errors.empty())
        client.detail = result.record_errors.front().batch_index_error_message.value_or(client.detail);
      context.shard.rejected_records.record(client);
      context.shard.notable_clients.record(std::move(client));
    }
}

// KafkaJS loses records if a leader moves during a send() to several partitions.
void record_kafkajs_write(RequestContext& context, const std::vector<ProduceCall>& calls,
                          const metadata::MetadataImage& image) {
  if (calls.empty() || !is_due_for_inspection(context)) return;
  const metadata::Topic& topic = *image.find_topic(calls.front().key.topic_id);
  if (calls.size() == 1 && topic.partitions.size() == 1) return;
  mark_inspected(context);
  NotableClient client = describe_client(context, ClientBehavior::kafkajs_writes_to_partitions);
  client.topic = topic.name;
  context.shard.notable_clients.record(std::move(client));
}

}  // namespace

task<Reply> handle_produce(RequestContext& context, Gate<ApiKey::produce> gate) {
  MOLDAU_DECODE(ProduceRequest, request, context);
  const metadata::MetadataImagePtr image = context.image();
  // Transactional batches require a transactional id. Kafka reports a missing id as an authorization failure.
  const bool unauthorized = has_transactional_batch(request) &&
                            (!request.transactional_id ||
                             !gate.may<Operation::write, ResourceType::transactional_id>(*request.transactional_id));
  ProduceOptions options{.acks = request.acks,
                         .version = context.version,
                         .deadline_us = context.received_us + int64_t{std::max(request.timeout_ms, 0)} * 1000,
                         .internal_topics_allowed = context.client_id == "__admin_client"};
  if (request.transactional_id &&
      coordinators::must_verify(context.shard.replicas, coordinators::produce_transaction_support(context.version))) {
    options.verifier = &context.broker.transactions;
    options.transactional_id = *request.transactional_id;
  }
  const bool by_id = context.version >= first_produce_version_with_topic_ids;

  ProduceResponse response;
  response.responses.resize(request.topic_data.size());
  std::vector<ProduceCall> calls;
  UnconfirmedBatches& unconfirmed = context.connection.unconfirmed_batches;
  std::vector<IdempotentBatch> idempotent_batches;
  for (size_t i = 0; i < request.topic_data.size(); ++i) {
    const auto& topic_data = request.topic_data[i];
    auto& topic_response = response.responses[i];
    topic_response.name = topic_data.name;
    topic_response.topic_id = topic_data.topic_id;
    topic_response.partition_responses.resize(topic_data.partition_data.size());
    result<ResolvedTopic, ErrorCode> topic = fail(ErrorCode::transactional_id_authorization_failed);
    if (!unauthorized)
      topic = resolve_topic<Operation::write>(gate, *image, topic_data.name,
                                              by_id ? std::optional(topic_data.topic_id) : std::nullopt);
    TopicWrite write{.acks = request.acks};
    const size_t calls_before = calls.size();
    for (size_t j = 0; j < topic_data.partition_data.size(); ++j) {
      const auto& data = topic_data.partition_data[j];
      write.largest_batch_bytes = std::max(write.largest_batch_bytes, data.records.bytes.size());
      auto& partition_response = topic_response.partition_responses[j];
      partition_response.index = data.index;
      bool follows_unconfirmed = false;
      if (const auto batch = idempotent_batch_header(data.records)) {
        idempotent_batches.emplace_back(key_of(topic_data, data.index, *batch), batch->base_sequence,
                                        &partition_response);
        follows_unconfirmed =
            unconfirmed.track(idempotent_batches.back().key, batch->base_sequence, context.received_us);
      }
      const std::optional<ErrorCode> error = topic ? validate_produce_partition(*topic, data, options) : topic.error();
      if (error == ErrorCode::invalid_topic_exception)
        partition_response.error_message =
            fmt::format("clients may not write to the internal topic {}", topic->topic->name);
      if (error)
        set_produce_error(partition_response, *error);
      else
        calls.push_back({.access = topic->access,
                         .key = {topic->topic->id, data.index},
                         .data = &data,
                         .result = &partition_response,
                         .options = &options,
                         .needs_known_producer = follows_unconfirmed});
    }
    if (calls.size() > calls_before && write.is_notable())
      context.shard.notable_writers.record(topic->topic->name, context.client_id, write,
                                           context.broker.replicas.wall_clock_ms());
  }
  constexpr size_t max_record_errors = 10'000;
  options.max_record_errors = max_record_errors / std::max<size_t>(calls.size(), 1);
  if (context.metered_client != nullptr) {
    response.throttle_time_ms = charge_produce_quota(context);
    const bool may_be_duplicated = request.acks != 0 && idempotent_batches.empty() && !calls.empty();
    if (may_be_duplicated && response.throttle_time_ms > std::max(request.timeout_ms, 0))
      record_long_throttle(context, request, calls, *image, response.throttle_time_ms);
  }
  if (may_be_kafkajs(context.connection.software_name, context.version, context.client_id, request.timeout_ms))
    record_kafkajs_write(context, calls, *image);
  co_await call_partitions(context.broker.replicas, std::move(calls), context.metered_client);
  for (const auto& [key, first_sequence, result] : idempotent_batches)
    result->error_code = unconfirmed.complete(key, first_sequence, result->error_code, context.received_us);
  record_rejections(context, request, response, *image);
  add_leader_hints(context, response);
  co_return request.acks == 0 ? make_acks_zero_reply(response) : make_reply(context, response);
}

}  // namespace moldau::broker
