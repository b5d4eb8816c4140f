#include "client/producer.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/partitioner.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/patch_producer.h"

namespace moldau::client {

using protocol::ErrorCode;

struct Producer::Batch {
  explicit Batch(protocol::BatchOptions options) : builder(options) {}
  protocol::BatchBuilder builder;
  Bytes bytes;  // the encoded batch; set when the batch is closed
  int32_t record_count = 0;
  int32_t base_sequence = -1;
  size_t buffered_bytes = 0;
  int64_t created_us = 0;
  bool was_sent = false;
  bool may_be_appended = false;  // an attempt failed with an unknown outcome
  std::vector<Callback> callbacks;
};

struct Producer::Partition {
  TopicPartition id;
  std::shared_ptr<Batch> open_batch;
  std::deque<std::shared_ptr<Batch>> queue;  // closed but unacknowledged batches, in order
  int in_flight = 0;
  int32_t next_unacked_sequence = 0;  // the sequence after the last acknowledged batch
  int32_t next_sequence = 0;          // base sequence of the next batch to be closed
  bool has_acked_batch = false;       // the leader has accepted a batch from this producer
  bool is_retry_pending = false;      // in-flight batches must complete before any retry
  runtime::Signal changed;
};

namespace {

constexpr size_t record_overhead_bytes = 32;

size_t size_of(const OutgoingRecord& record) {
  size_t bytes = record_overhead_bytes;
  if (record.key) bytes += record.key->size();
  if (record.value) bytes += record.value->size();
  for (const auto& [name, value] : record.headers) bytes += name.size() + (value ? value->size() : 0) + 4;
  return bytes;
}

// Whether this error proves that the batch was not appended. A leader may return NOT_LEADER_OR_FOLLOWER and other
// retriable errors even after appending the batch.
bool is_definite_failure(const Error& error) {
  if (error.kind != Error::Kind::server) return error.kind == Error::Kind::invalid;
  return !protocol::is_retriable(error.code) && error.code != ErrorCode::unknown_server_error;
}

// Whether sequence `a` precedes sequence `b`. Sequences wrap around at 2^31, and the two are assumed to be less than
// 2^30 apart.
bool sequence_precedes(int32_t a, int32_t b) {
  const uint32_t distance = (static_cast<uint32_t>(b) - static_cast<uint32_t>(a)) & 0x7fffffffU;
  return distance != 0 && distance < 1U << 30;
}

std::optional<ByteView> view_of(const std::optional<Bytes>& bytes) {
  return bytes ? std::optional<ByteView>(*bytes) : std::nullopt;
}

}  // namespace

Producer::Producer(Cluster& cluster, ProducerOptions options) : cluster_(cluster), options_(std::move(options)) {
  MOLDAU_ASSERT_MSG(!options_.idempotent || options_.acks == -1, "an idempotent producer requires acks=all");
  MOLDAU_ASSERT(options_.max_in_flight >= 1 && (!options_.idempotent || options_.max_in_flight <= 5));
  if (!options_.transaction) return;
  MOLDAU_ASSERT(options_.idempotent && options_.transaction->producer_id != no_producer_id);
  producer_id_ = options_.transaction->producer_id;
  producer_epoch_ = options_.transaction->producer_epoch;
}
Producer::~Producer() = default;

task<client_result<>> Producer::init_producer_id() {
  const auto lock = co_await init_mutex_.lock();
  if (producer_id_ != no_producer_id) co_return client_result<>{};
  const int64_t deadline_us = cluster_.retry_deadline_us();
  while (true) {
    protocol::InitProducerIdRequest request;
    request.transactional_id.reset();
    request.transaction_timeout_ms = 60'000;
    MOLDAU_CO_TRY(auto response, co_await cluster_.call_any<protocol::InitProducerIdResponse>(std::move(request)));
    const ErrorCode code = response.message.error_code;
    if (code == ErrorCode::none) {
      producer_id_ = ProducerId(response.message.producer_id);
      producer_epoch_ = ProducerEpoch(response.message.producer_epoch);
      co_return client_result<>{};
    }
    if (!should_retry(code) || !co_await cluster_.back_off(deadline_us))
      co_return fail(server_error(code, "cannot get a producer id"));
  }
}

task<client_result<int32_t>> Producer::choose_partition(const OutgoingRecord& record) {
  MOLDAU_CO_TRY(const TopicPtr topic, co_await cluster_.topic(record.topic, options_.allow_auto_create));
  const auto count = static_cast<int32_t>(topic->partitions.size());
  if (record.partition) {
    if (*record.partition >= 0 && *record.partition < count) co_return *record.partition;
    co_return fail(Error{.kind = Error::Kind::invalid,
                         .code = ErrorCode::unknown_topic_or_partition,
                         .message = fmt::format("topic {} has no partition {}, only 0 to {}", record.topic,
                                                *record.partition, count - 1),
                         .advice = fmt::format("See its partitions with: moldau topic describe {}", record.topic)});
  }
  if (record.key) co_return partition_of_key(*record.key, count);
  const auto [sticky, is_new] = sticky_partitions_.try_emplace(record.topic, 0);
  if (is_new || sticky->second >= count)
    sticky->second = static_cast<int32_t>(cluster_.environment().random() % static_cast<uint64_t>(count));
  co_return sticky->second;
}

task<client_result<>> Producer::send(OutgoingRecord record, Callback callback) {
  MOLDAU_ASSERT(!is_closing_);
  if (options_.idempotent && producer_id_ == no_producer_id) MOLDAU_CO_CHECK(co_await init_producer_id());
  MOLDAU_CO_TRY(const int32_t index, co_await choose_partition(record));
  const TopicPartition id{record.topic, index};
  if (options_.transaction && options_.transaction->maybe_add_partition)
    MOLDAU_CO_CHECK(co_await options_.transaction->maybe_add_partition(id));
  const size_t bytes = size_of(record);
  while (!fatal_error_ && buffered_bytes_ > 0 && buffered_bytes_ + bytes > options_.buffer_max_bytes)
    co_await batch_completed_.wait();
  if (fatal_error_) co_return fail(*fatal_error_);

  auto& slot = partitions_[id];
  if (!slot) {
    slot = std::make_unique<Partition>();
    slot->id = id;
    slot->next_unacked_sequence = slot->next_sequence = options_.first_sequence;
    tasks_.spawn(run_sender(*slot));
  }
  Partition& partition = *slot;
  if (partition.open_batch &&
      partition.open_batch->builder.uncompressed_size_bytes() + bytes > options_.batch_max_bytes) {
    close_batch(partition);
    if (!record.key && !record.partition) sticky_partitions_.erase(record.topic);
  }
  if (!partition.open_batch) {
    partition.open_batch = std::make_shared<Batch>(
        protocol::BatchOptions{.codec = options_.codec, .is_transactional = options_.transaction.has_value()});
    partition.open_batch->created_us = runtime::Shard::current().now_us();
  }
  std::vector<protocol::RecordHeader> headers;
  for (const auto& [name, value] : record.headers) headers.push_back({name, view_of(value)});
  Batch& batch = *partition.open_batch;
  batch.builder.append(record.timestamp_ms.value_or(cluster_.environment().wall_clock_ms()), view_of(record.key),
                       view_of(record.value), headers);
  batch.callbacks.push_back(std::move(callback));
  batch.buffered_bytes += bytes;
  buffered_bytes_ += bytes;
  partition.changed.notify_all();
  co_return client_result<>{};
}

void Producer::close_batch(Partition& partition) {
  const std::shared_ptr<Batch> batch = std::exchange(partition.open_batch, nullptr);
  batch->record_count = batch->builder.count();
  batch->bytes = batch->builder.finish();
  if (options_.idempotent) {
    batch->base_sequence = partition.next_sequence;
    partition.next_sequence = protocol::advance_sequence(batch->base_sequence, batch->record_count);
    protocol::patch_producer(batch->bytes, producer_id_, producer_epoch_, batch->base_sequence);
  }
  partition.queue.push_back(batch);
}

// A leader accepts any sequence from an unknown producer, so only one batch may be in flight until the first
// acknowledgment. Otherwise the leader could reject the first batch and accept a later batch, and every retry of the
// first batch would then fail with OUT_OF_ORDER_SEQUENCE_NUMBER.
bool Producer::may_send(const Partition& partition) const {
  const int limit = partition.has_acked_batch || !options_.idempotent ? options_.max_in_flight : 1;
  return !fatal_error_ && !partition.is_retry_pending && partition.in_flight < limit;
}

task<void> Producer::run_sender(Partition& partition) {
  runtime::Shard& shard = runtime::Shard::current();
  while (true) {
    const bool skip_linger = flushes_in_progress_ > 0 || is_closing_;
    const int64_t linger_deadline_us =
        partition.open_batch ? partition.open_batch->created_us + options_.linger_ms * 1000 : INT64_MAX;
    if (partition.open_batch && (skip_linger || fatal_error_ || shard.now_us() >= linger_deadline_us))
      close_batch(partition);
    if (fatal_error_) {
      while (!partition.queue.empty() && partition.in_flight == 0)
        complete_batch(partition, std::shared_ptr<Batch>(partition.queue.front()), fail(*fatal_error_));
    } else if (partition.is_retry_pending && partition.in_flight == 0) {
      co_await prepare_retry(partition);
      continue;
    }
    const auto next = std::ranges::find_if(partition.queue, [](const auto& batch) { return !batch->was_sent; });
    if (next != partition.queue.end() && may_send(partition)) {
      const std::shared_ptr<Batch> batch = *next;
      const auto topic = co_await cluster_.topic(partition.id.topic, options_.allow_auto_create);
      client_result<BrokerPtr> broker = co_await leader_of(partition, topic);
      if (partition.is_retry_pending || fatal_error_) continue;  // an earlier batch failed while we waited
      batch->was_sent = true;
      ++partition.in_flight;
      if (!broker) {
        handle_result(partition, batch, fail(Error(broker.error())));
      } else {
        tasks_.spawn(send_batch(partition, std::move(*broker), batch, (*topic)->id));
      }
      continue;
    }
    if (is_closing_ && !partition.open_batch && partition.queue.empty()) co_return;
    if (partition.open_batch)
      co_await partition.changed.wait_until(linger_deadline_us);
    else
      co_await partition.changed.wait();
  }
}

task<client_result<BrokerPtr>> Producer::leader_of(const Partition& partition, const client_result<TopicPtr>& topic) {
  if (!topic) co_return fail(Error(topic.error()));
  const auto index = static_cast<size_t>(partition.id.partition);
  if (index >= (*topic)->partitions.size()) {  // the topic was recreated with fewer partitions
    co_return fail(server_error(ErrorCode::unknown_topic_or_partition,
                                fmt::format("cannot write to {}-{}", partition.id.topic, index)));
  }
  const int32_t leader = (*topic)->partitions[index].leader_id;
  if (leader < 0)
    co_return fail(
        Error{.kind = Error::Kind::server,
              .code = ErrorCode::leader_not_available,
              .message = fmt::format("{}-{} has no leader: no broker that has all its records is running",
                                     partition.id.topic, index),
              .advice = fmt::format("See where its replicas are with: moldau topic describe {}", partition.id.topic)});
  co_return co_await cluster_.broker(leader);
}

// Prepares the partition's batches for a retry, once none is in flight. After a backoff, the queued batches are
// renumbered from the sequence that the broker expects next. The exception is a batch that precedes an acknowledged
// batch: it is already in the log and only its response was lost, so it keeps its sequence, which lets the broker
// detect the duplicate.
task<void> Producer::prepare_retry(Partition& partition) {
  co_await runtime::sleep_ms(cluster_.options().retry_backoff_ms);
  int32_t sequence = partition.next_unacked_sequence;
  for (const auto& batch : partition.queue) {
    batch->was_sent = false;
    if (!options_.idempotent || sequence_precedes(batch->base_sequence, partition.next_unacked_sequence)) continue;
    if (batch->base_sequence != sequence) {
      batch->base_sequence = sequence;
      protocol::patch_producer(batch->bytes, producer_id_, producer_epoch_, sequence);
    }
    sequence = protocol::advance_sequence(sequence, batch->record_count);
  }
  partition.next_sequence = sequence;
  partition.is_retry_pending = false;
}

task<void> Producer::send_batch(Partition& partition, BrokerPtr broker, std::shared_ptr<Batch> batch, Uuid topic_id) {
  const client_result<RecordMetadata> outcome =
      co_await send_produce_request(partition, std::move(broker), *batch, topic_id);
  if (!outcome && !is_definite_failure(outcome.error())) batch->may_be_appended = true;
  handle_result(partition, batch, outcome);
}

task<client_result<RecordMetadata>> Producer::send_produce_request(const Partition& partition, BrokerPtr broker,
                                                                   Batch& batch, Uuid topic_id) {
  protocol::ProduceRequest request;
  if (options_.transaction) request.transactional_id = options_.transaction->transactional_id;
  request.acks = options_.acks;
  request.timeout_ms = static_cast<int32_t>(cluster_.options().connection.request_timeout_ms);
  auto& topic = request.topic_data.emplace_back();
  topic.name = partition.id.topic;
  topic.topic_id = topic_id;
  auto& data = topic.partition_data.emplace_back();
  data.index = partition.id.partition;
  data.records = protocol::Records(batch.bytes);
  int16_t max_version = topic_id.is_zero() ? int16_t{12} : int16_t{INT16_MAX};  // version 13 uses topic ids
  if (options_.transaction) max_version = std::min(max_version, options_.transaction->produce_max_version);
  if (options_.acks == 0) {
    MOLDAU_CO_CHECK(co_await broker->send_without_response(std::move(request), max_version));
    co_return RecordMetadata{.partition = partition.id.partition, .offset = -1};
  }
  MOLDAU_CO_TRY(auto response, co_await broker->call<protocol::ProduceResponse>(std::move(request), 0, max_version));
  if (response.message.responses.size() != 1 || response.message.responses.front().partition_responses.size() != 1) {
    co_return fail(Error{.kind = Error::Kind::malformed,
                         .message = fmt::format("the Produce response from {} does not contain exactly one partition",
                                                broker->address())});
  }
  const auto& partition_response = response.message.responses.front().partition_responses.front();
  const ErrorCode code = partition_response.error_code;
  if (code == ErrorCode::none)
    co_return RecordMetadata{.partition = partition.id.partition, .offset = partition_response.base_offset};
  if (code == ErrorCode::duplicate_sequence_number)
    co_return RecordMetadata{.partition = partition.id.partition, .offset = -1};
  std::string detail = partition_response.error_message.value_or("");
  if (!partition_response.record_errors.empty()) {
    const auto& first = partition_response.record_errors.front();
    if (first.batch_index > 0 && first.batch_index < std::ssize(batch.callbacks) &&
        is_definite_failure(server_error(code, "")))
      std::swap(batch.callbacks.front(), batch.callbacks[static_cast<size_t>(first.batch_index)]);
    detail += fmt::format("{}record {} of the batch: {}", detail.empty() ? "" : "; ", first.batch_index,
                          first.batch_index_error_message.value_or("rejected"));
  }
  co_return fail(
      server_error(code, fmt::format("cannot write to {}-{}", partition.id.topic, partition.id.partition), detail));
}

void Producer::handle_result(Partition& partition, const std::shared_ptr<Batch>& batch,
                             const client_result<RecordMetadata>& outcome) {
  --partition.in_flight;
  if (outcome) {
    partition.has_acked_batch = true;
    const int32_t sequence_after_batch = protocol::advance_sequence(batch->base_sequence, batch->record_count);
    // After a reconnect, acknowledgments can arrive out of order, so never move the sequence backward.
    if (sequence_precedes(partition.next_unacked_sequence, sequence_after_batch))
      partition.next_unacked_sequence = sequence_after_batch;
    return complete_batch(partition, batch, outcome);
  }
  const Error& error = outcome.error();
  const bool is_oldest_batch = partition.queue.front() == batch;
  if (error.kind == Error::Kind::server && needs_metadata_refresh(error.code))
    cluster_.invalidate_topic(partition.id.topic);
  if (error.kind != Error::Kind::server) cluster_.invalidate_topic(partition.id.topic);
  const int64_t age_us = runtime::Shard::current().now_us() - batch->created_us;
  const bool is_within_delivery_timeout = age_us < options_.delivery_timeout_ms * 1000;
  // OUT_OF_ORDER_SEQUENCE_NUMBER is retriable if the sequence gap was left by an earlier batch that failed.
  const bool follows_sequence_gap = options_.idempotent && error.code == ErrorCode::out_of_order_sequence_number &&
                                    (!is_oldest_batch || partition.is_retry_pending);
  // The topic is being deleted or was just created; retry until the delivery timeout.
  const bool is_unknown_topic = error.code == ErrorCode::unknown_topic_or_partition;
  const bool can_retry = should_retry(error) || follows_sequence_gap || is_unknown_topic;
  if (can_retry && (is_within_delivery_timeout || !is_oldest_batch)) {
    partition.is_retry_pending = true;
    partition.changed.notify_all();
    return;
  }
  // If the batch may be in the log, its sequences must not be reused: the leader would acknowledge the next batch as a
  // duplicate without appending it.
  bool is_outcome_unknown = error.kind != Error::Kind::server && error.kind != Error::Kind::invalid;
  is_outcome_unknown |= batch->may_be_appended;
  const bool loses_sequence = is_outcome_unknown || error.code == ErrorCode::out_of_order_sequence_number ||
                              error.code == ErrorCode::invalid_producer_epoch;
  if (options_.stops_at_failure || (options_.idempotent && loses_sequence)) {
    fail_all(error);
  } else if (options_.idempotent) {
    partition.is_retry_pending = true;  // renumber later batches to close the sequence gap
  }
  complete_batch(partition, batch, outcome);
}

void Producer::complete_batch(Partition& partition, const std::shared_ptr<Batch>& batch,
                              const client_result<RecordMetadata>& outcome) {
  const std::shared_ptr<Batch> completed = batch;
  std::erase(partition.queue, completed);
  buffered_bytes_ -= completed->buffered_bytes;
  for (size_t i = 0; i < completed->callbacks.size(); ++i) {
    if (!completed->callbacks[i]) continue;
    if (!outcome) {
      completed->callbacks[i](outcome);
    } else {
      RecordMetadata record_metadata = *outcome;
      if (record_metadata.offset >= 0) record_metadata.offset += static_cast<int64_t>(i);
      completed->callbacks[i](record_metadata);
    }
  }
  partition.changed.notify_all();
  batch_completed_.notify_all();
}

task<void> Producer::flush() {
  ++flushes_in_progress_;
  for (const auto& [id, partition] : partitions_) partition->changed.notify_all();
  while (buffered_bytes_ > 0) co_await batch_completed_.wait();
  --flushes_in_progress_;
}

void Producer::fail_all(Error reason) {
  fatal_error_ = std::move(reason);
  for (const auto& [id, partition] : partitions_) partition->changed.notify_all();
}

task<void> Producer::close() {
  co_await flush();
  is_closing_ = true;
  for (const auto& [id, partition] : partitions_) partition->changed.notify_all();
  co_await tasks_.join();
}

}  // namespace moldau::client
