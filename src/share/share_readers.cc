#include "share/share_readers.h"

#include <algorithm>
#include <ranges>

#include "metadata/group_settings.h"
#include "replicas/count_records.h"
#include "replicas/sleep.h"
#include "share/share_reader.h"

namespace moldau::share {

using runtime::task;

static ShareReader::Settings settings_of(const metadata::MetadataImage& image,
                                         const metadata::ShareGroupsConfig& broker, const std::string& group) {
  const auto bounded_config = [&](const std::string& name, const metadata::BoundedSetting& limits) {
    return metadata::group_setting(image, group, "share." + name, limits);
  };
  const metadata::Config& config = image.config_of(metadata::ResourceType::group, group);
  return {
      .limits = {.max_delivery_count = bounded_config("delivery.count.limit", broker.delivery_count_limit),
                 .lock_duration_ms = bounded_config("record.lock.duration.ms", broker.record_lock_duration_ms),
                 .max_record_locks = bounded_config("partition.max.record.locks", broker.partition_max_record_locks),
                 .may_renew = config.get<"share.renew.acknowledge.enable">(),
                 .has_dead_letter_topic = !config.get<"errors.deadletterqueue.topic.name">().empty(),
                 .is_key_ordered = config.get<"moldau.share.order">() == "key",
                 .retry_backoff_ms = config.get<"moldau.share.retry.backoff.ms">(),
                 .retry_backoff_max_ms = config.get<"moldau.share.retry.backoff.max.ms">()},
      .read_committed = config.get<"share.isolation.level">() == "read_committed",
      .auto_offset_reset = config.get<"share.auto.offset.reset">()};
}

ShareReaders::ShareReaders(replicas::Replicas& replicas, coordinators::ShareCoordinators& coordinators)
    : replicas_(replicas),
      coordinators_(coordinators),
      per_shard_(replicas.environment.shards(),
                 [](const runtime::Shard&) { return std::make_unique<ShardReaders>(); }) {
  coordinators.wake_reader = [this](SharePartitionKey key) { return wake_reader(std::move(key)); };
}

static task<void> stop_reader(std::shared_ptr<ShareReader> reader) { co_await reader->stop(); }

task<void> ShareReaders::resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) {
  ShardReaders& local = per_shard_.of(shard.shard);
  for (auto it = local.readers.lower_bound({partition.topic_id(), partition.index(), ""});
       it != local.readers.end() && it->first.topic_id == partition.topic_id() &&
       it->first.partition == partition.index();
       it = local.readers.erase(it))
    local.background.spawn(stop_reader(std::move(it->second)));
  return runtime::ready();
}

task<void> ShareReaders::stop() {
  is_stopped_ = true;
  return per_shard_.on_all([](ShardReaders& local) -> task<void> {
    for (auto& [key, reader] : std::exchange(local.readers, {})) local.background.spawn(stop_reader(reader));
    co_await local.background.join();
  });
}

// Evicts idle readers, such as those of deleted groups.
void ShareReaders::remove_idle(ShardReaders& local) {
  for (auto it = local.readers.begin(); it != local.readers.end();) {
    if (it->second.use_count() > 1 || !it->second->is_idle()) {
      ++it;
      continue;
    }
    local.background.spawn(stop_reader(std::move(it->second)));
    it = local.readers.erase(it);
  }
  local.eviction_threshold = std::max<size_t>(1'000, 2 * local.readers.size());
}

std::shared_ptr<ShareReader> ShareReaders::open(const std::string& group, replicas::Partition& partition) {
  ShardReaders& local = per_shard_.of(runtime::Shard::current());
  if (local.readers.size() >= local.eviction_threshold) remove_idle(local);
  std::shared_ptr<ShareReader>& reader = local.readers[{partition.topic_id(), partition.index(), group}];
  if (!reader)
    reader = std::make_shared<ShareReader>(group, partition.shared_from_this(), coordinators_, [this, group] {
      return settings_of(*replicas_.shards.of(runtime::Shard::current()).image, replicas_.config.groups.share, group);
    });
  return reader;
}

const SharePartition* ShareReaders::find_share_partition(const std::string& group,
                                                         const replicas::Partition& partition) const {
  const ByKey& readers = of(runtime::Shard::current());
  const auto reader = readers.find({partition.topic_id(), partition.index(), group});
  return reader == readers.end() ? nullptr : reader->second->share_partition();
}

task<void> ShareReaders::on_member_start(std::string group) {
  co_await per_shard_.on_all([&](ShardReaders& local) {
    for (const auto& [key, reader] : local.readers)
      if (key.group == group) reader->on_member_start();
  });
}

task<void> ShareReaders::release_member(std::string group, std::string member) {
  co_await per_shard_.on_all([&](ShardReaders& local) {
    for (const auto& [key, reader] : local.readers)
      if (key.group == group) reader->release_member(member);
  });
}

void ShareReaders::connection_closed(uint64_t connection, bool was_sent) {
  if (!is_stopped_) per_shard_.of(runtime::Shard::current()).background.spawn(release_connection(connection, was_sent));
}

task<void> ShareReaders::release_connection(uint64_t connection, bool was_sent) {
  return per_shard_.on_all([connection, was_sent](ShardReaders& local) {
    for (const auto& [key, reader] : local.readers) reader->release_connection(connection, was_sent);
  });
}

task<void> ShareReaders::wake_reader(SharePartitionKey key) {
  replicas::ReplicaShard& owner = replicas_.shard_of(key.topic_id, key.partition);
  // NOLINTNEXTLINE(*-capturing-lambda-coroutines): the closure outlives the task
  co_await runtime::call_on(owner.shard, [&]() -> task<void> {
    replicas::Partition* const found = owner.find(key.topic_id, key.partition);
    if (is_stopped_ || found == nullptr || !found->is_leader()) co_return;
    const std::shared_ptr<replicas::Partition> partition = found->shared_from_this();
    if (co_await replicas::wake(owner, partition) != protocol::ErrorCode::none) co_return;
    if (is_stopped_ || !partition->is_leader()) co_return;
    const std::shared_ptr<ShareReader> reader = open(key.group, *partition);
    co_await reader->wake();
  });
}

namespace {

struct Backlog {
  MetricLabels labels;
  int64_t in_flight = 0;
  int64_t undelivered = 0;
  std::shared_ptr<replicas::Partition> partition;  // until the records from `undelivered_offset` on are counted
  int64_t undelivered_offset = 0;
};

task<std::vector<Backlog>> count_undelivered(std::vector<Backlog> backlogs, storage::CountingBudget& budget) {
  for (Backlog& backlog : backlogs) {
    const std::shared_ptr<replicas::Partition> partition = std::move(backlog.partition);
    const replicas::RecordCount count =
        co_await replicas::count_records(*partition, {.from_offset = backlog.undelivered_offset}, budget);
    backlog.undelivered = count.records;
  }
  co_return backlogs;
}

}  // namespace

task<std::vector<MetricFamily>> ShareReaders::collect_metrics() {
  storage::CountingBudget budget{replicas::counting_budget_bytes};
  const size_t max_bytes = replicas_.environment.memory_plan().describe_responses_bytes;
  const std::vector<std::vector<Backlog>> by_shard = co_await per_shard_.on_all([max_bytes,
                                                                                 &budget](const ShardReaders& local) {
    std::vector<Backlog> found;
    size_t bytes = 0;
    for (const auto& [key, reader] : local.readers) {
      const SharePartition* const share_partition = reader->share_partition();
      if (share_partition == nullptr) continue;
      replicas::Partition& partition = reader->partition();
      // Estimate the memory for this partition's two metric samples, each of which is copied several times during
      // serialization.
      bytes += 2 * (1000 + 4 * (key.group.size() + partition.topic().size()));
      if (bytes > max_bytes) break;
      found.push_back(
          {.labels = {{"group", key.group}, {"topic", partition.topic()}, {"partition", std::to_string(key.partition)}},
           .in_flight = share_partition->in_flight_count(),
           .partition = partition.shared_from_this(),
           .undelivered_offset = share_partition->end_offset()});
    }
    return count_undelivered(std::move(found), budget);
  });
  MetricFamilies families;
  MetricFamily& in_flight = families.gauge("moldau_share_group_in_flight_records",
                                           "Records that are acquired by members or awaiting redelivery.");
  MetricFamily& lag = families.gauge("moldau_share_group_lag_records",
                                     "Records whose delivery is not complete, including in-flight records.");
  for (const Backlog& backlog : by_shard | std::views::join) {
    in_flight.add(backlog.in_flight, backlog.labels);
    lag.add(backlog.in_flight + backlog.undelivered, backlog.labels);
  }
  co_return families.take();
}

}  // namespace moldau::share
