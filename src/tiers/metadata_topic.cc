#include "tiers/metadata_topic.h"

#include "base/log.h"
#include "protocol/batch_builder.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "protocol/messages/produce_request.h"
#include "protocol/messages/produce_response.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using replicas::Partition;
using replicas::ReplicaShard;
using runtime::task;

namespace {

constexpr int64_t topic_check_interval_ms = 250;
constexpr int64_t topic_creation_interval_ms = 5'000;
constexpr int64_t metadata_backoff_ms = 200;
constexpr int64_t metadata_timeout_ms = 15'000;
constexpr int32_t metadata_append_timeout_ms = 5'000;
constexpr int32_t metadata_fetch_wait_ms = 500;
constexpr int64_t local_read_interval_ms = 5'000;
constexpr int64_t corruption_probe_interval_ms = 5'000;
constexpr int32_t metadata_read_bytes = 128 << 10;

storage::Error metadata_error(int32_t index, ErrorCode code) {
  const std::string_view advice = code == ErrorCode::topic_authorization_failed
                                      ? "allow the brokers' principal to read and write this topic"
                                      : protocol::error_message(code);
  return {ErrorCode::replica_not_available,
          fmt::format("{}-{}: {} ({})", remote_log_metadata_topic, index, protocol::error_name(code), advice)};
}

storage::Error metadata_loading_error() {
  return {
      ErrorCode::replica_not_available,
      fmt::format("{} is not loaded yet; check that all of its partitions have a leader", remote_log_metadata_topic)};
}

storage::Error missing_topic_error() {
  return {ErrorCode::replica_not_available,
          "the topic cannot be created, so nothing is uploaded. Start as many brokers as it has replicas, or lower "
          "offsets.topic.replication.factor or rlmm.config.remote.log.metadata.topic.replication.factor"};
}

task<log_result<Offset>> append_as_leader(Partition& partition, Bytes batch) {
  const auto appended = co_await partition.append_as_local_producer(std::move(batch), metadata_append_timeout_ms);
  if (appended.error != ErrorCode::none) co_return fail(metadata_error(partition.index(), appended.error));
  co_return Offset(appended.base_offset);
}

}  // namespace

MetadataTopic::MetadataTopic(Context& context, coordinators::CreateTopic create_topic,
                             const client::ConnectionOptions& options)
    : context_(context),
      create_topic_(std::move(create_topic)),
      readers_(context.replicas, options),
      writers_(context.replicas, options) {}

int32_t MetadataTopic::leader_of(int32_t index) const {
  const metadata::Topic* topic = context_.image()->find_topic(topic_id_);
  const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(index);
  return partition == nullptr ? metadata::no_leader : partition->leader;
}

int32_t MetadataTopic::index_of(const PartitionId& partition) const {
  return partitions_.empty() ? -1 : metadata_partition_of(partition, partition_count());
}

bool MetadataTopic::is_loaded() const {
  return !partitions_.empty() &&
         std::ranges::all_of(partitions_, [](const PartitionState& state) { return state.caught_up_us >= 0; });
}

bool MetadataTopic::has_uploaded_segments() const {
  for (const PartitionState& state : partitions_)
    for (const auto& [partition, log] : state.catalog.logs())
      if (context_.image()->find_topic(partition.topic_id) != nullptr && !log.ending_from(Offset(0)).empty())
        return true;
  return false;
}

Catalog* MetadataTopic::catalog(int32_t index) {
  if (index < 0 || index >= partition_count()) return nullptr;
  PartitionState& state = partitions_[static_cast<size_t>(index)];
  return state.caught_up_us >= 0 ? &state.catalog : nullptr;
}

Catalog* MetadataTopic::catalog_of(const PartitionId& partition) { return catalog(index_of(partition)); }

log_result<const RemoteLog*> MetadataTopic::log_of(const PartitionId& partition) {
  const Catalog* found = catalog_of(partition);
  if (found == nullptr) return fail(metadata_loading_error());
  return &found->log_of(partition);
}

// --- reading ---

task<void> MetadataTopic::run() {
  runtime::Scope readers;
  int64_t loaded_us = context_.now_us();
  for (int64_t next_creation_us = 0; !context_.stop.is_stopping();) {
    const metadata::MetadataImagePtr image = context_.image();
    const metadata::Topic* topic = image->find_topic(remote_log_metadata_topic);
    if (const Uuid id = topic == nullptr ? zero_uuid : topic->id; std::exchange(topic_id_, id) != id)
      partitions_.clear();
    if (topic != nullptr) {
      partitions_.resize(topic->partitions.size());
      for (const metadata::Partition& partition : topic->partitions)
        if (partition.leader != metadata::no_leader && read_brokers_.insert(partition.leader).second)
          readers.spawn(read_from(partition.leader));
    } else if (context_.now_us() >= next_creation_us) {
      co_await create_topic_(std::string(remote_log_metadata_topic));
      next_creation_us = context_.now_us() + topic_creation_interval_ms * 1000;
    }
    if (is_loaded()) loaded_us = context_.now_us();
    const bool is_overdue = context_.now_us() - loaded_us > metadata_timeout_ms * 1000;
    context_.problems.update(
        fmt::format("loading {}", remote_log_metadata_topic),
        !is_overdue ? log_result<>{} : fail(topic == nullptr ? missing_topic_error() : metadata_loading_error()));
    co_await context_.stop.sleep_ms(topic_check_interval_ms);
  }
  co_await readers.join();
}

task<void> MetadataTopic::stop() {
  replayed_.notify_all();
  if (const auto watch = local_watch_.lock()) watch->fire();
  co_await readers_.stop();
  co_await writers_.stop();
}

MetadataTopic::Read MetadataTopic::next_read(int32_t index) const {
  const PartitionState& state = partitions_[static_cast<size_t>(index)];
  if (!state.skipped.empty() && context_.now_us() >= state.next_probe_us)
    return {.index = index, .offset = state.skipped.front(), .is_probe = true};
  return {.index = index, .offset = state.catalog.next_offset(), .last_epoch = state.catalog.last_epoch()};
}

// Reads the partitions that `broker` leads, for as long as there are any.
task<void> MetadataTopic::read_from(int32_t broker) {
  const std::string subject = fmt::format("reading {} from node {}", remote_log_metadata_topic, broker);
  const bool is_local = broker == context_.node_id();
  while (!context_.stop.is_stopping()) {
    const Uuid topic_id = topic_id_;
    std::vector<Read> reads;
    for (int32_t index = 0; index < partition_count(); ++index)
      if (leader_of(index) == broker) reads.push_back(next_read(index));
    if (reads.empty()) break;
    const int64_t started_us = context_.now_us();
    const auto watch = std::make_shared<replicas::FetchWatch>(runtime::Shard::current());
    if (is_local) {
      local_watch_ = watch;
      co_await read_local(reads, watch);
    } else {
      co_await read_remote(broker, reads);
    }
    bool has_more = false;
    bool has_failed = false;
    log_result<> outcome;
    for (const Read& read : reads) {
      if (topic_id == topic_id_ && apply(read, started_us)) has_more = true;
      has_failed = has_failed || read.error != ErrorCode::none;
      if (read.error == ErrorCode::topic_authorization_failed) outcome = fail(metadata_error(read.index, read.error));
    }
    context_.problems.update(subject, outcome);
    replayed_.notify_all();
    if (has_more)
      co_await runtime::yield();
    else if (has_failed)
      co_await context_.stop.sleep_ms(metadata_backoff_ms);
    else if (is_local && !context_.stop.is_stopping())
      co_await watch->wait_until(context_.now_us() + local_read_interval_ms * 1000);
    watch->cancel();
  }
  context_.problems.clear(subject);
  read_brokers_.erase(broker);
}

task<log_result<>> MetadataTopic::read_log(Partition& partition, Read& read,
                                           std::shared_ptr<replicas::FetchWatch> watch) {
  if (!partition.may_serve_as_leader() || !partition.is_high_watermark_current()) co_return log_result<>{};
  partition.add_watch(std::move(watch), false);
  const replicas::ReadResult result = co_await partition.read(
      read.offset,
      {.last_fetched_epoch = read.last_epoch.value(), .max_bytes = metadata_read_bytes, .min_one_batch = true});
  read.error = partition.error_for_consumer(result.error);
  read.high_watermark = Offset(result.high_watermark);
  read.log_start = partition.log().log_start_offset();
  read.has_diverged = result.diverging_epoch.has_value();
  read.records.resize(result.size_bytes);
  if (result.file == nullptr) co_return log_result<>{};
  if ((co_await result.file->read_at(result.position, read.records)) != result.size_bytes)
    read.error = ErrorCode::kafka_storage_error;
  co_return log_result<>{};
}

task<void> MetadataTopic::read_local(std::vector<Read>& reads, std::shared_ptr<replicas::FetchWatch> watch) {
  for (Read& read : reads) {
    const auto read_one = [&](ReplicaShard&, Partition& partition) { return read_log(partition, read, watch); };
    (void)co_await context_.on_partition({topic_id_, read.index}, read_one);
  }
}

task<void> MetadataTopic::read_remote(int32_t broker, std::vector<Read>& reads) {
  const metadata::MetadataImagePtr image = context_.image();
  const metadata::Topic& topic = *image->find_topic(topic_id_);
  protocol::FetchRequest request;
  request.replica_id = -1;
  request.max_wait_ms = metadata_fetch_wait_ms;
  request.min_bytes = 1;
  request.session_epoch = -1;
  request.topics.push_back({.topic = topic.name, .topic_id = topic.id});
  for (const Read& read : reads) {
    auto& partition = request.topics[0].partitions.emplace_back();
    partition.partition = read.index;
    partition.current_leader_epoch = topic.find(read.index)->leader_epoch;
    partition.fetch_offset = read.offset.value();
    partition.last_fetched_epoch = read.last_epoch.value();
    partition.partition_max_bytes = metadata_read_bytes;
  }
  const auto connection = co_await readers_.connect(broker);
  if (!connection) co_return;  // an unreachable broker is reported elsewhere
  const auto response =
      co_await (*connection)->call<protocol::FetchResponse>(std::move(request), metadata_fetch_wait_ms);
  if (!response || response->message.responses.empty()) co_return;
  for (const auto& data : response->message.responses[0].partitions) {
    const auto read = std::ranges::find(reads, data.partition_index, &Read::index);
    if (read == reads.end()) continue;
    readers_.record_result(broker, data.error_code);
    read->error = data.error_code;
    read->records = to_bytes(data.records.bytes);
    read->high_watermark = Offset(data.high_watermark);
    read->has_diverged = data.diverging_epoch.epoch >= 0;
    read->log_start = Offset(data.log_start_offset);
    if (read->error != ErrorCode::offset_out_of_range) continue;
    co_await find_log_start(broker, *read);
    // A follower serves consumers too, so only ListOffsets shows that a stale address has led to the wrong broker.
    if (read->error == ErrorCode::not_leader_or_follower) (*connection)->close();
  }
}

task<void> MetadataTopic::find_log_start(int32_t broker, Read& read) {
  protocol::ListOffsetsRequest request{.replica_id = -1};
  request.topics.push_back({.name = std::string(remote_log_metadata_topic),
                            .partitions = {{.partition_index = read.index, .timestamp = storage::earliest_timestamp}}});
  const auto response = co_await readers_.send<protocol::ListOffsetsResponse>(broker, std::move(request));
  const bool is_complete = response && response->topics.size() == 1 && response->topics[0].partitions.size() == 1;
  read.log_start = is_complete ? Offset(response->topics[0].partitions[0].offset) : no_offset;
  if (read.log_start < Offset(0)) read.error = ErrorCode::not_leader_or_follower;
}

void MetadataTopic::apply_probe(const Read& read) {
  PartitionState& state = partitions_[static_cast<size_t>(read.index)];
  if (state.skipped.empty() || state.skipped.front() != read.offset) return;  // another leader's response came first
  if (read.error == ErrorCode::none && !read.records.empty()) {
    log_info("offset {} of {}-{} is no longer corrupt; replaying the partition", read.offset, remote_log_metadata_topic,
             read.index);
    state = {};
    return;
  }
  state.skipped.pop_front();
  if (read.error != ErrorCode::offset_out_of_range) state.skipped.push_back(read.offset);
  state.next_probe_us = context_.now_us() + corruption_probe_interval_ms * 1000;
}

bool MetadataTopic::apply(const Read& read, int64_t started_us) {
  if (read.is_probe) {
    apply_probe(read);
    return true;
  }
  PartitionState& state = partitions_[static_cast<size_t>(read.index)];
  if (state.catalog.next_offset() != read.offset) return false;  // another leader's response came first
  if (read.error == ErrorCode::offset_out_of_range || (read.error == ErrorCode::none && read.has_diverged)) {
    // Records were deleted before they were read, or truncated after they were. Only a new replay is certain.
    if (read.offset > Offset(0))
      log_warning("{}-{} no longer has offset {}; replaying it from offset {}", remote_log_metadata_topic, read.index,
                  read.offset, read.log_start);
    state = {};
    state.catalog.skip_to(read.log_start);
    return read.log_start != read.offset;
  }
  if (read.error == ErrorCode::corrupt_message) {
    // Unless the records are repaired, the leaders of their segments write them again from the manifests.
    log_error("skipping the corrupt record at offset {} of {}-{}", read.offset, remote_log_metadata_topic, read.index);
    if (std::exchange(state.last_skipped_end, read.offset + 1) != read.offset) state.skipped.push_back(read.offset);
    state.next_probe_us = context_.now_us() + corruption_probe_interval_ms * 1000;
    state.catalog.skip_to(read.offset + 1);
    return true;
  }
  if (read.error != ErrorCode::none) return false;
  if (const auto skipped = state.catalog.replay(read.records); !skipped.empty())
    log_warning("skipping {} invalid records in {}-{}, the first at {}", skipped.size(), remote_log_metadata_topic,
                read.index, skipped.front());
  if (state.catalog.next_offset() >= read.high_watermark) state.caught_up_us = started_us;
  return state.catalog.next_offset() != read.offset;
}

template <class Condition>
task<log_result<>> MetadataTopic::wait_for_replay(int32_t index, Condition condition) {
  const Uuid topic_id = topic_id_;
  const int64_t deadline_us = context_.now_us() + metadata_timeout_ms * 1000;
  while (!context_.stop.is_stopping()) {
    if (index < 0 || topic_id != topic_id_ || context_.now_us() >= deadline_us)
      co_return fail(metadata_loading_error());
    if (condition(partitions_[static_cast<size_t>(index)])) co_return log_result<>{};
    if (const auto watch = local_watch_.lock(); watch && is_leader_of(index)) watch->fire();
    (void)co_await replayed_.wait_until(deadline_us);
    co_await runtime::sleep_ms(1);  // the next read must begin later than this call
  }
  co_return fail(interrupted_error());
}

task<log_result<>> MetadataTopic::catch_up(PartitionId partition) {
  return wait_for_replay(index_of(partition), [since_us = context_.now_us()](const PartitionState& state) {
    return state.caught_up_us > since_us;
  });
}

// --- writing ---

task<log_result<Offset>> MetadataTopic::append(int32_t index, Bytes batch) {
  const int32_t leader = leader_of(index);
  if (leader == metadata::no_leader) co_return fail(metadata_error(index, ErrorCode::leader_not_available));
  if (leader == context_.node_id())
    co_return co_await context_.on_partition({topic_id_, index}, [&batch](ReplicaShard&, Partition& partition) {
      return append_as_leader(partition, batch);
    });
  protocol::ProduceRequest request{.acks = -1, .timeout_ms = metadata_append_timeout_ms};
  request.topic_data.push_back({.name = std::string(remote_log_metadata_topic),
                                .topic_id = topic_id_,
                                .partition_data = {{.index = index, .records = protocol::Records(batch)}}});
  const auto response = co_await writers_.send<protocol::ProduceResponse>(leader, std::move(request));
  if (!response || response->responses.size() != 1 || response->responses[0].partition_responses.size() != 1)
    co_return fail(metadata_error(index, ErrorCode::network_exception));
  const auto& appended = response->responses[0].partition_responses[0];
  writers_.record_result(leader, appended.error_code);
  if (appended.error_code != ErrorCode::none) co_return fail(metadata_error(index, appended.error_code));
  co_return Offset(appended.base_offset);
}

// Retries may write duplicates, which a replay ignores.
task<log_result<>> MetadataTopic::publish(std::vector<Change> changes) {
  if (changes.empty()) co_return log_result<>{};
  const int32_t index = index_of(changes.front().segment->partition);
  if (index < 0) co_return fail(metadata_loading_error());
  const int64_t now_ms = context_.replicas.wall_clock_ms();
  protocol::BatchBuilder builder({});
  for (const auto& [segment, state] : changes)
    builder.append(now_ms, std::nullopt, encode_metadata_record(*segment, state, context_.node_id(), now_ms));
  const Bytes batch = builder.finish();
  for (const int64_t deadline_us = context_.now_us() + metadata_timeout_ms * 1000;;) {
    const log_result<Offset> appended = co_await append(index, batch);
    if (appended)
      co_return co_await wait_for_replay(
          index, [offset = *appended](const PartitionState& state) { return state.catalog.next_offset() > offset; });
    if (context_.now_us() >= deadline_us)
      co_return fail(storage::Error(ErrorCode::replica_not_available, "cannot write to " + appended.error().message));
    if (!co_await context_.stop.sleep_ms(metadata_backoff_ms)) co_return fail(interrupted_error());
  }
}

task<log_result<>> MetadataTopic::publish(const std::vector<RemoteSegmentPtr>& segments, SegmentState state) {
  std::vector<Change> changes;
  for (const RemoteSegmentPtr& segment : segments) changes.push_back({segment, state});
  return publish(std::move(changes));
}

}  // namespace moldau::tiers
