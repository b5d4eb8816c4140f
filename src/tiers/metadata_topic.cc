#include "tiers/metadata_topic.h"

#include "base/log.h"
#include "protocol/batch_builder.h"

namespace moldau::tiers {

using protocol::ErrorCode;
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

}  // namespace

MetadataTopic::MetadataTopic(Context& context, coordinators::CreateTopic create_topic)
    : context_(context),
      create_topic_(std::move(create_topic)),
      readers_(replicas::Peers::of(context.replicas)),
      writers_(replicas::Peers::of(context.replicas)) {}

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

// Null while the topic does not exist.
std::optional<replicas::PartitionClient> MetadataTopic::client_of(replicas::PeerConnections& peers,
                                                                  int32_t index) const {
  const metadata::Topic* topic = context_.image()->find_topic(topic_id_);
  if (topic == nullptr) return std::nullopt;
  return replicas::PartitionClient(context_.replicas, peers, *topic, index);
}

// Reads the partitions that `broker` leads, for as long as there are any.
task<void> MetadataTopic::read_from(int32_t broker) {
  const std::string subject = fmt::format("reading {} from node {}", remote_log_metadata_topic, broker);
  const bool is_local = broker == context_.node_id();
  while (!context_.stop.is_stopping()) {
    const Uuid topic_id = topic_id_;
    std::vector<Read> reads;
    std::set<int32_t> probes;
    for (int32_t index = 0; index < partition_count(); ++index) {
      if (leader_of(index) != broker) continue;
      const PartitionState& state = partitions_[static_cast<size_t>(index)];
      reads.push_back({index, state.catalog.next_offset(), state.catalog.last_epoch(), metadata_read_bytes});
      if (state.skipped.empty() || context_.now_us() < state.next_probe_us) continue;
      reads.back() = {index, state.skipped.front(), no_leader_epoch, metadata_read_bytes};
      probes.insert(index);
    }
    if (reads.empty()) break;
    const int64_t started_us = context_.now_us();
    const auto watch = std::make_shared<replicas::FetchWatch>(runtime::Shard::current());
    if (is_local) local_watch_ = watch;
    const replicas::PartitionClient client = *client_of(readers_, reads.front().index);
    co_await client.fetch(reads, metadata_fetch_wait_ms, watch);
    bool has_more = false;
    bool has_failed = false;
    log_result<> outcome;
    for (const Read& read : reads) {
      if (topic_id != topic_id_) break;
      if (probes.contains(read.index)) apply_probe(read);
      if (probes.contains(read.index) || apply(read, started_us)) has_more = true;
      has_failed = has_failed || read.error != ErrorCode::none;
      if (read.error == ErrorCode::topic_authorization_failed)
        outcome = fail(storage::Error(ErrorCode::replica_not_available, client.make_error(read.error).message));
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
    const auto client = client_of(writers_, index);
    if (!client) co_return fail(metadata_loading_error());
    const auto appended = co_await client->append(batch, metadata_append_timeout_ms);
    if (appended)
      co_return co_await wait_for_replay(index, [offset = Offset(*appended)](const PartitionState& state) {
        return state.catalog.next_offset() > offset;
      });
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
