#include "broker/metrics/broker_stats.h"

#include <span>

#include "broker/partition_requests.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_batch.h"
#include "replicas/count_records.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "replicas/remote_tier.h"
#include "runtime/slices.h"

namespace moldau::broker {

using runtime::task;

namespace {

// The number of partitions or offsets that a shard processes before yielding.
constexpr size_t items_per_yield = 500;

struct ShardStats {
  ReplicaCounts replicas;
  std::vector<LogStats> logs;
  std::vector<GroupOffset> offsets;
  std::vector<std::pair<std::string, uint64_t>> members;
  size_t omitted_group_series = 0;
  groups::GroupStats groups;
  TransactionStats transactions;
};

template <class T>
void append(std::vector<T>& to, std::vector<T> from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

void accumulate_group_stats(groups::GroupStats& total, const groups::GroupStats& part) {
  for (const auto& [kind, count] : part.groups) total.groups[kind] += count;
  total.rebalances += part.rebalances;
}

LogStats collect_log_stats(const metadata::Topic& topic, const metadata::Partition& state,
                           replicas::Partition& partition) {
  LogStats stats{.topic = &topic,
                 .state = &state,
                 .size_bytes = partition.size_bytes(),
                 .segments = partition.segment_count(),
                 .start_offset = partition.log_start_offset().value(),
                 .end_offset = partition.log_end_offset().value(),
                 .high_watermark = partition.high_watermark().value(),
                 .unstable_records = partition.high_watermark() - partition.last_stable_offset(),
                 .received_bytes = partition.received_bytes(),
                 .received_records = partition.received_records()};
  if (const replication::LeaderReplica* leader = partition.leader_state()) {
    stats.is_leader = true;
    stats.is_under_replicated = leader->is_under_replicated();
    stats.is_under_min_isr = partition.is_under_min_isr();
    stats.is_at_min_isr = leader->isr_size() == leader->effective_min_isr(partition.min_insync_replicas());
  }
  return stats;
}

task<void> collect_logs(const metadata::MetadataImagePtr& image, const replicas::ReplicaShard& shard,
                        ShardStats& stats) {
  const bool lists_sleeping = image->partition_count <= max_listed_partitions;
  return shard.visit_partitions(
      image, [&stats, lists_sleeping](const auto& topic, const auto& state, replicas::Partition& partition) {
        const LogStats log = collect_log_stats(topic, state, partition);
        ++stats.replicas.all;
        stats.replicas.leaders += log.is_leader;
        stats.replicas.under_replicated += log.is_under_replicated;
        stats.replicas.under_min_isr += log.is_under_min_isr;
        stats.replicas.sleeping += partition.is_asleep();
        if (partition.is_asleep()) stats.replicas.sleeping_bytes += log.size_bytes;
        if (lists_sleeping || !partition.is_asleep()) stats.logs.push_back(log);
      });
}

// Any shard may have sent a partition's records.
task<void> add_sent_bytes(const ApiShard& shard, BrokerStats& stats) {
  runtime::Slices slices(items_per_yield);
  for (std::vector<LogStats>& logs : stats.logs)
    for (LogStats& log : logs) {
      log.sent_bytes += shard.fetched_bytes({log.topic->id, log.state->index});
      co_await slices.next();
    }
}

task<void> collect_groups(const Broker& broker, ShardStats& stats) {
  // Limit the memory used by group metrics. Each committed offset produces five samples, which are copied several times
  // during rendering.
  size_t remaining_bytes = broker.replicas.environment.memory_limit_bytes() / 8 / broker.shards.size();
  const auto fits = [&](size_t label_bytes, size_t samples) {
    const size_t bytes = samples * (1000 + 4 * label_bytes);
    stats.omitted_group_series += bytes > remaining_bytes ? 1 : 0;
    return bytes <= remaining_bytes && (remaining_bytes -= bytes, true);
  };
  const auto add_offset = [&](const std::string& group, const std::string& topic, int32_t index,
                              const groups::CommittedOffset& committed) {
    if (committed.offset < 0) return;
    if (fits(group.size() + topic.size(), 5))
      return stats.offsets.push_back({.group = group, .topic = topic, .partition = index, .offset = committed.offset});
    // Sums over the rest of the topic's partitions would be too small.
    for (; !stats.offsets.empty() && stats.offsets.back().group == group && stats.offsets.back().topic == topic;
         stats.offsets.pop_back())
      ++stats.omitted_group_series;
  };
  const auto add_group = [&](const std::string& group, size_t members) {
    if (fits(group.size(), 2)) stats.members.emplace_back(group, members);
  };
  co_await broker.groups.visit_groups(
      [&](const groups::CoordinatorShard& coordinator, const groups::GroupRange& range) {
        coordinator.for_each_offset(add_offset, range);
        coordinator.for_each_group(add_group, range);
        accumulate_group_stats(stats.groups, coordinator.stats(range));
      });
}

task<void> collect_transactions(const Broker& broker, TransactionStats& stats) {
  return broker.transactions.visit_transactions(
      [&stats](const std::string&, const transactions::Transaction& transaction) {
        ++stats.by_state[transaction.state];
        if (transaction.state == transactions::TransactionState::ongoing)
          stats.oldest_start_ms = std::min(stats.oldest_start_ms, transaction.start_ms);
      });
}

task<ShardStats> collect_shard_stats(const Broker& broker, const metadata::MetadataImagePtr& image,
                                     const replicas::ReplicaShard& shard) {
  ShardStats stats;
  co_await collect_logs(image, shard, stats);
  co_await collect_groups(broker, stats);
  co_await collect_transactions(broker, stats.transactions);
  co_return stats;
}

task<void> measure_partition_lag(replicas::Partition& partition, GroupOffset& offset, storage::CountingBudget& budget) {
  const replicas::RecordCount count =
      co_await replicas::count_records(partition, {.from_offset = offset.offset, .finds_first = true}, budget);
  offset.set_lag(count.records, count.first_age_ms);
}

// Measures consumer lag on any local replica, because this node may coordinate a group without leading the partitions
// that the group consumes. The log of a follower in the ISR gives a close estimate of the lag.
struct LagCall {
  security::Authorized access;
  replicas::PartitionKey key;
  GroupOffset* offset = nullptr;
  storage::CountingBudget* budget = nullptr;

  [[nodiscard]] bool accepts(const replicas::Partition&) const { return true; }
  [[nodiscard]] bool needs_log(const replicas::Partition& partition) const {
    return !replicas::knows_count(partition, {.from_offset = offset->offset});
  }
  [[nodiscard]] task<void> run(replicas::Partition& partition) const {
    return measure_partition_lag(partition, *offset, *budget);
  }
  void reject(protocol::ErrorCode) const {}
};

task<void> measure_lag(const BrokerStats& stats, replicas::Replicas& replicas, std::span<GroupOffset> offsets,
                       storage::CountingBudget& budget) {
  std::vector<LagCall> calls;
  for (GroupOffset& offset : offsets) {
    const metadata::Topic* topic = stats.image->find_topic(offset.topic);
    const metadata::Partition* state = topic == nullptr ? nullptr : topic->find(offset.partition);
    if (state == nullptr) continue;
    if (state->leader != metadata::no_leader && std::ranges::count(state->isr, stats.broker_id) == 0) continue;
    calls.push_back({.access = security::Authorized::as_node(),
                     .key = {topic->id, offset.partition},
                     .offset = &offset,
                     .budget = &budget});
  }
  co_await call_partitions(replicas, std::move(calls));
}

task<std::vector<DirectoryStats>> collect_directories(replicas::Replicas& replicas) {
  std::vector<DirectoryStats> directories;
  for (const auto& directory : replicas.directories->directories()) {
    DirectoryStats& stats = directories.emplace_back(
        DirectoryStats{.path = directory->path(), .last_shutdown{directory->files->last_shutdown()}});
    if (directory->is_offline()) continue;
    if (const auto space = co_await replicas.environment.files().space(directory->path())) stats.space = *space;
  }
  co_return directories;
}

}  // namespace

task<BrokerStats> collect_broker_stats(Broker& broker) {
  BrokerStats stats{.broker_id = broker.config.node_id.value(),
                    .image = broker.replicas.first_shard().image,
                    .is_controller = broker.config.is_controller,
                    .is_active_controller = broker.config.is_controller && !broker.controller.is_remote(),
                    .memory_alarm = broker.replicas.environment.memory_alarm(),
                    .missing_voters = broker.controller.missing_voters().size(),
                    .clock_ahead_ms = broker.replicas.clock.ahead_ms(),
                    .wall_clock_ms = broker.replicas.wall_clock_ms()};
  std::vector<ShardStats> per_shard =
      co_await broker.replicas.shards.on_all([&broker, &image = stats.image](const replicas::ReplicaShard& shard) {
        return collect_shard_stats(broker, image, shard);
      });
  for (ShardStats& part : per_shard) {
    stats.logs.push_back(std::move(part.logs));
    for (const auto count : {&ReplicaCounts::all, &ReplicaCounts::leaders, &ReplicaCounts::under_replicated,
                             &ReplicaCounts::under_min_isr, &ReplicaCounts::sleeping})
      stats.replicas.*count += part.replicas.*count;
    stats.replicas.sleeping_bytes += part.replicas.sleeping_bytes;
    append(stats.offsets, std::move(part.offsets));
    append(stats.members, std::move(part.members));
    stats.omitted_group_series += part.omitted_group_series;
    accumulate_group_stats(stats.groups, part.groups);
    for (const auto& [state, count] : part.transactions.by_state) stats.transactions.by_state[state] += count;
    stats.transactions.oldest_start_ms =
        std::min(stats.transactions.oldest_start_ms, part.transactions.oldest_start_ms);
  }
  for (const auto& shard : broker.shards)
    co_await runtime::call_on(shard->shard, [&] { return add_sent_bytes(*shard, stats); });
  storage::CountingBudget budget{replicas::counting_budget_bytes};
  for (size_t from = 0; from < stats.offsets.size(); from += items_per_yield) {
    const size_t count = std::min(items_per_yield, stats.offsets.size() - from);
    co_await measure_lag(stats, broker.replicas, std::span(stats.offsets).subspan(from, count), budget);
    co_await runtime::yield();
  }
  stats.directories = co_await collect_directories(broker.replicas);
  co_return stats;
}

}  // namespace moldau::broker
