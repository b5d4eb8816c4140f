#include "replicas/partition_client.h"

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
#include "replicas/partition.h"
#include "replicas/sleep.h"

namespace moldau::replicas {

using protocol::ErrorCode;
using runtime::task;

bool is_record_error(ErrorCode code) {
  return code == ErrorCode::message_too_large || code == ErrorCode::record_list_too_large ||
         code == ErrorCode::invalid_record;
}

std::string PartitionClient::name() const { return fmt::format("{}-{}", topic_, partition_); }

LeaderError PartitionClient::make_error(ErrorCode code, std::string_view detail) const {
  const bool is_denied = code == ErrorCode::topic_authorization_failed;
  if (is_denied)
    detail =
        "allow the brokers' principal ClusterAction; a broker of Apache Kafka also needs it to read and write this "
        "topic";
  if (code == ErrorCode::kafka_storage_error && detail.empty())
    return {.message = client::server_error(code, name()).message, .code = code, .is_outcome_unknown = true};
  if (detail.empty()) detail = protocol::error_message(code);
  if (detail.ends_with('.')) detail.remove_suffix(1);
  return {.message = fmt::format("{}: {} ({})", name(), protocol::error_name(code), detail),
          .code = code,
          .is_outcome_unknown = !is_record_error(code) && !is_denied && code != ErrorCode::not_enough_replicas &&
                                code != ErrorCode::invalid_timestamp};
}

int32_t PartitionClient::leader() const {
  const metadata::MetadataImagePtr& image = replicas_->shards.of(runtime::Shard::current()).image;
  const metadata::Topic* topic = image == nullptr ? nullptr : image->find_topic(topic_id_);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(partition_);
  return partition == nullptr ? metadata::no_leader : partition->leader;
}

// Runs `work` on the partition's owning shard.
template <class Value, class Work>
LeaderResult<Value> PartitionClient::on_local_leader(int32_t index, Work work) const {
  ReplicaShard& owner = replicas_->shard_of(topic_id_, index);
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  co_return co_await runtime::call_on(owner.shard, [&]() -> LeaderResult<Value> {
    Partition* const found = owner.find(topic_id_, index);
    const std::shared_ptr<Partition> partition = found == nullptr ? nullptr : found->shared_from_this();
    ErrorCode woken = ErrorCode::none;
    if (partition != nullptr && partition->may_serve_as_leader()) woken = co_await wake(owner, partition);
    if (woken == ErrorCode::kafka_storage_error)
      co_return fail(LeaderError{client::server_error(woken, name()).message});
    if (partition == nullptr || partition->is_asleep() || !partition->may_serve_as_leader() || partition->is_offline())
      co_return fail(LeaderError{name() + " is not online on this broker"});
    co_return co_await work(*partition);
  });
}

// Sends a request about this partition alone to its leader, and returns the partition's entry in the response.
template <class Response, class Topic, class Entry>
LeaderResult<Entry> PartitionClient::request(client::AnyRequest message, std::vector<Topic> Response::* topics,
                                             std::vector<Entry> Topic::* partitions) const {
  const int32_t broker = leader();
  if (broker == metadata::no_leader) co_return fail(LeaderError{fmt::format("{} has no leader", name())});
  const auto connection = co_await peers_->connect(broker);
  if (!connection)
    co_return fail(LeaderError{fmt::format("cannot connect to the leader of {}: {}", name(), connection.error())});
  auto response = co_await (*connection)->template call<Response>(std::move(message));
  if (!response) co_return fail(make_error(ErrorCode::network_exception, response.error().message));
  std::vector<Topic>& found = response->message.*topics;
  if (found.size() != 1 || (found[0].*partitions).size() != 1)
    co_return fail(make_error(ErrorCode::unknown_server_error, "the partition is missing from the response"));
  Entry& entry = (found[0].*partitions)[0];
  // Followers also serve DescribeProducers, so its success does not prove that this is the right broker.
  if (entry.error_code != ErrorCode::none || !std::same_as<Response, protocol::DescribeProducersResponse>)
    peers_->record_result(broker, entry.error_code);
  if (entry.error_code == ErrorCode::none) co_return std::move(entry);
  if constexpr (requires { entry.error_message; })
    co_return fail(make_error(entry.error_code, entry.error_message.value_or("")));
  else
    co_return fail(make_error(entry.error_code));
}

static LeaderResult<int64_t> append_locally(const PartitionClient& client, Partition& partition, Bytes batch,
                                            int32_t timeout_ms) {
  const AppendResult appended = co_await partition.append_as_local_producer(std::move(batch), timeout_ms);
  if (appended.error != ErrorCode::none) co_return fail(client.make_error(appended.error, appended.message));
  co_return appended.base_offset;
}

LeaderResult<int64_t> PartitionClient::append(Bytes batch, int32_t timeout_ms) const {
  if (is_local())
    co_return co_await on_local_leader<int64_t>(partition_, [&](Partition& partition) {
      return append_locally(*this, partition, std::move(batch), timeout_ms);
    });
  using Response = protocol::ProduceResponse;
  protocol::ProduceRequest produce{.acks = -1, .timeout_ms = timeout_ms};
  produce.topic_data.push_back({.name = topic_,
                                .topic_id = topic_id_,
                                .partition_data = {{.index = partition_, .records = protocol::Records(batch)}}});
  MOLDAU_CO_TRY(const auto appended, co_await request(std::move(produce), &Response::responses,
                                                      &Response::TopicProduceResponse::partition_responses));
  co_return appended.base_offset;
}

LeaderResult<std::vector<storage::ActiveProducer>> PartitionClient::producers(ProducerId first, ProducerId end) const {
  std::vector<storage::ActiveProducer> found;
  if (is_local()) {
    const auto describe = [&](Partition& partition) {
      const auto& all = partition.log().producers().producers();
      for (auto it = all.lower_bound(first); it != all.end() && it->first < end; ++it)
        found.push_back(
            {.producer_id = it->first, .epoch = it->second.epoch, .last_sequence = it->second.last_sequence()});
      return runtime::ready(result<void, LeaderError>());
    };
    MOLDAU_CO_CHECK(co_await on_local_leader<void>(partition_, describe));
    co_return found;
  }
  using Response = protocol::DescribeProducersResponse;
  protocol::DescribeProducersRequest describe;
  describe.topics.push_back({.name = topic_, .partition_indexes = {partition_}});
  MOLDAU_CO_TRY(const auto described,
                co_await request(std::move(describe), &Response::topics, &Response::TopicResponse::partitions));
  for (const auto& producer : described.active_producers)
    if (const ProducerId id(producer.producer_id); id >= first && id < end)
      found.push_back({.producer_id = id,
                       .epoch = ProducerEpoch(static_cast<int16_t>(producer.producer_epoch)),
                       .last_sequence = producer.last_sequence});
  co_return found;
}

LeaderResult<int64_t> PartitionClient::list_offset(int64_t timestamp) const {
  const auto find_locally = [&](Partition& partition) -> result<int64_t, LeaderError> {
    if (timestamp == storage::earliest_timestamp) return partition.log().log_start_offset().value();
    if (!partition.is_high_watermark_current()) return fail(make_error(ErrorCode::offset_not_available));
    return partition.log().high_watermark().value();
  };
  if (is_local())
    co_return co_await on_local_leader<int64_t>(
        partition_, [&](Partition& partition) { return runtime::ready(find_locally(partition)); });
  using Response = protocol::ListOffsetsResponse;
  protocol::ListOffsetsRequest list{.replica_id = -1};
  list.topics.push_back({.name = topic_, .partitions = {{.partition_index = partition_, .timestamp = timestamp}}});
  MOLDAU_CO_TRY(const auto listed,
                co_await request(std::move(list), &Response::topics, &Response::ListOffsetsTopicResponse::partitions));
  co_return listed.offset;
}

static LeaderResult<> fetch_locally(Partition& partition, PartitionFetch& fetch, std::shared_ptr<FetchWatch> watch) {
  const std::shared_ptr<Partition> keep_alive = partition.shared_from_this();
  if (!partition.is_high_watermark_current()) co_return result<void, LeaderError>();
  if (watch) partition.add_watch(std::move(watch), false);
  const ReadResult read = co_await partition.read(fetch.offset, {.last_fetched_epoch = fetch.last_epoch.value(),
                                                                 .max_bytes = static_cast<uint64_t>(fetch.max_bytes),
                                                                 .min_one_batch = true});
  fetch.error = partition.error_for_consumer(read.error);
  fetch.high_watermark = Offset(read.high_watermark);
  fetch.log_start = partition.log().log_start_offset();
  fetch.has_diverged = read.diverging_epoch.has_value();
  fetch.records.resize(read.size_bytes);
  if (read.file == nullptr) co_return result<void, LeaderError>();
  if ((co_await read.file->read_at(read.position, fetch.records)) != read.size_bytes)
    fetch.error = ErrorCode::kafka_storage_error;
  co_return result<void, LeaderError>();
}

task<void> PartitionClient::fetch(std::span<PartitionFetch> fetches, int32_t max_wait_ms,
                                  std::shared_ptr<FetchWatch> watch) const {
  if (!is_local()) co_return co_await fetch_remotely(fetches, max_wait_ms);
  for (PartitionFetch& fetch : fetches)
    (void)co_await on_local_leader<void>(fetch.index,
                                         [&](Partition& partition) { return fetch_locally(partition, fetch, watch); });
}

task<void> PartitionClient::fetch_remotely(std::span<PartitionFetch> fetches, int32_t max_wait_ms) const {
  const int32_t broker = leader();
  if (broker == metadata::no_leader) co_return;
  const metadata::MetadataImagePtr image = replicas_->shards.of(runtime::Shard::current()).image;
  const metadata::Topic& topic = *image->find_topic(topic_id_);
  protocol::FetchRequest request{.max_wait_ms = max_wait_ms, .min_bytes = 1};
  request.topics.push_back({.topic = topic_, .topic_id = topic_id_});
  for (PartitionFetch& fetch : fetches) {
    fetch.error = ErrorCode::network_exception;
    request.topics[0].partitions.push_back({.partition = fetch.index,
                                            .current_leader_epoch = topic.find(fetch.index)->leader_epoch,
                                            .fetch_offset = fetch.offset.value(),
                                            .last_fetched_epoch = fetch.last_epoch.value(),
                                            .partition_max_bytes = fetch.max_bytes});
  }
  const auto connection = co_await peers_->connect(broker);
  if (!connection) co_return;
  const auto response = co_await (*connection)->call<protocol::FetchResponse>(std::move(request), max_wait_ms);
  if (!response || response->message.responses.empty()) co_return;
  for (const auto& data : response->message.responses[0].partitions) {
    const auto fetch = std::ranges::find(fetches, data.partition_index, &PartitionFetch::index);
    if (fetch == fetches.end()) continue;
    peers_->record_result(broker, data.error_code);
    fetch->error = data.error_code;
    fetch->records = to_bytes(data.records.bytes);
    fetch->high_watermark = Offset(data.high_watermark);
    fetch->has_diverged = data.diverging_epoch.epoch >= 0;
    fetch->log_start = Offset(data.log_start_offset);
    if (fetch->error != ErrorCode::offset_out_of_range) continue;
    const PartitionClient client(*replicas_, *peers_, topic, fetch->index);
    fetch->log_start = Offset((co_await client.log_start_offset()).value_or(-1));
    if (fetch->log_start >= Offset(0)) continue;
    // A follower serves consumers too, so only ListOffsets shows that a stale address has led to the wrong broker.
    fetch->error = ErrorCode::not_leader_or_follower;
    (*connection)->close();
  }
}

LeaderResult<> PartitionClient::scan(int64_t from, int64_t end, const runtime::StopToken& stop,
                                     runtime::Semaphore& memory, std::function<task<void>(ByteView)> on_batch) const {
  MOLDAU_CO_TRY(const int64_t log_start, co_await log_start_offset());
  for (from = std::max(from, log_start); from < end; co_await runtime::yield()) {
    // The offset advances even if it is corrupt or was compacted away.
    PartitionFetch fetched{.index = partition_, .offset = Offset(from++)};
    const auto reservation = co_await memory.acquire(static_cast<size_t>(fetched.max_bytes));
    if (stop.is_stopping()) co_return fail(make_error(ErrorCode::not_leader_or_follower));
    co_await fetch({&fetched, 1});
    if (fetched.error == ErrorCode::corrupt_message) continue;
    if (fetched.error != ErrorCode::none) co_return fail(make_error(fetched.error));
    if (fetched.high_watermark.value() < end) co_return fail(make_error(ErrorCode::offset_not_available));
    protocol::BatchCursor batches(fetched.records);
    auto batch = batches.next();
    for (; batch && *batch && protocol::is_crc_valid_any_magic((*batch)->bytes); batch = batches.next()) {
      const protocol::RecordBatchHeader header = protocol::read_header_any_magic((*batch)->bytes);
      if (header.magic == 2 && !header.is_control() && header.base_offset.value() < end)
        co_await on_batch((*batch)->bytes);
      from = std::max(from, header.next_offset().value());
    }
    // The leader served a corrupt batch, so it has not yet detected the corruption or attempted a repair. Fail instead
    // of skipping the batch.
    if (!batch || *batch) co_return fail(make_error(ErrorCode::corrupt_message));
  }
  co_return result<void, LeaderError>();
}

}  // namespace moldau::replicas
