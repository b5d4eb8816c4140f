#include "broker/broker_facts.h"

#include <span>

#include "broker/partition_requests.h"
#include "protocol/legacy_batch.h"
#include "protocol/record_batch.h"
#include "replicas/directory_set.h"
#include "replicas/partition.h"
#include "storage/log_bytes.h"

namespace moldau::broker {

using runtime::task;

namespace {

// The number of partitions or offsets that a shard processes before yielding.
constexpr size_t looks_at_once = 500;

struct ShardFacts {
  std::vector<LogFacts> logs;
  std::vector<GroupOffset> offsets;
  std::vector<std::pair<std::string, uint64_t>> members;
  size_t omitted_group_series = 0;
  groups::GroupStats groups;
  TransactionFacts transactions;
};

template <class T>
void append(std::vector<T>& to, std::vector<T> from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

void add_up(groups::GroupStats& all, const groups::GroupStats& part) {
  for (const auto& [kind, count] : part.groups) all.groups[kind] += count;
  all.rebalances += part.rebalances;
}

LogFacts look_at(const metadata::Topic& topic, const metadata::Partition& described, replicas::Partition& partition) {
  const storage::Log& log = partition.log();
  LogFacts facts{.topic = &topic,
                 .described = &described,
                 .size_bytes = log.size_bytes(),
                 .segments = log.segment_count(),
                 .start_offset = log.log_start_offset().value(),
                 .end_offset = log.log_end_offset().value(),
                 .high_watermark = log.high_watermark().value(),
                 .unstable_records = log.high_watermark() - log.last_stable_offset()};
  if (const replication::LeaderReplica* leading = partition.leading()) {
    facts.is_led = true;
    facts.is_under_replicated = leading->is_under_replicated();
    facts.is_under_min_isr = partition.is_under_min_isr();
    // The effective min ISR is capped at the replication factor.
    const int32_t needed = std::min(partition.min_insync_replicas(), static_cast<int32_t>(described.replicas.size()));
    facts.is_at_min_isr = leading->isr_size() == needed;
  }
  return facts;
}

// Iterates over the image, because the shard's partition map may change across yields.
task<void> look_at_logs(const metadata::MetadataImage& image, const replicas::ReplicaShard& shard,
                        std::vector<LogFacts>& logs) {
  const int32_t broker = shard.replicas.config.node_id.value();
  logs.reserve(shard.partitions.size());
  size_t looks = 0;
  for (const auto& [id, topic] : image.topics_by_id) {
    for (const metadata::Partition& described : topic->partitions) {
      if (++looks % looks_at_once == 0) co_await runtime::yield();
      if (!described.has_replica(broker) || &shard.replicas.home_of(id, described.index) != &shard) continue;
      if (replicas::Partition* partition = shard.find(id, described.index))
        logs.push_back(look_at(*topic, described, *partition));
    }
  }
}

template <class Hosts>
std::vector<int32_t> partitions_of(const Hosts& hosts) {
  std::vector<int32_t> partitions;
  for (const auto& [partition, host] : hosts) partitions.push_back(partition);
  return partitions;
}

task<void> look_at_groups(const Broker& broker, const runtime::Shard& shard, ShardFacts& facts) {
  const auto& hosts = broker.groups.hosts_of(shard);
  // Each offset produces five samples, which are copied several times during rendering.
  size_t left_bytes = broker.replicas.environment.memory_limit_bytes() / 8 / broker.shards.size();
  const auto fits = [&](size_t label_bytes, size_t samples) {
    const size_t bytes = samples * (1000 + 4 * label_bytes);
    facts.omitted_group_series += bytes > left_bytes ? 1 : 0;
    return bytes <= left_bytes && (left_bytes -= bytes, true);
  };
  for (const int32_t partition : partitions_of(hosts)) {
    const auto host = hosts.find(partition);
    if (host == hosts.end()) continue;
    const groups::CoordinatorShard& machine = host->second->machine();
    machine.for_each_offset([&](const std::string& group, const std::string& topic, int32_t index,
                                const groups::CommittedOffset& committed) {
      if (fits(group.size() + topic.size(), 5))
        facts.offsets.push_back({.group = group, .topic = topic, .partition = index, .offset = committed.offset});
    });
    machine.for_each_group([&](const std::string& group, size_t members) {
      if (fits(group.size(), 2)) facts.members.emplace_back(group, members);
    });
    add_up(facts.groups, machine.stats());
    co_await runtime::yield();
  }
}

void look_at_transactions(const Broker& broker, const runtime::Shard& shard, TransactionFacts& facts) {
  for (const auto& [index, host] : broker.transactions.hosts_of(shard))
    host->machine().for_each([&](const std::string&, const transactions::Transaction& transaction) {
      ++facts.by_state[transaction.state];
      if (transaction.state == transactions::TransactionState::ongoing)
        facts.oldest_start_ms = std::min(facts.oldest_start_ms, transaction.start_ms);
    });
}

task<ShardFacts> look_at_shard(const Broker& broker, const metadata::MetadataImage& image,
                               const replicas::ReplicaShard& shard) {
  ShardFacts facts;
  co_await look_at_logs(image, shard, facts.logs);
  co_await look_at_groups(broker, shard.shard, facts);
  look_at_transactions(broker, shard.shard, facts.transactions);
  co_return facts;
}

// Measures a group's lag in a partition. The time lag is based on the max timestamp of the first unconsumed batch.
task<void> measure_age(replicas::Partition& partition, GroupOffset& offset, int64_t now_ms) {
  const std::shared_ptr<storage::Log> held = partition.shared_log();
  storage::Log& log = *held;
  const Offset from = std::max(Offset(offset.offset), log.log_start_offset());
  offset.lag = GroupOffset::Lag{.records = std::max<int64_t>(log.high_watermark() - Offset(offset.offset), 0)};
  if (from >= log.high_watermark()) co_return;
  Bytes bytes;
  const auto read = co_await storage::read_log_bytes(log, from, protocol::record_batch_header_bytes, bytes);
  if (!read || bytes.size() < protocol::record_batch_header_bytes) co_return;
  const int64_t timestamp_ms = protocol::read_header_of_any_magic(bytes).max_timestamp_ms;
  if (timestamp_ms >= 0) offset.lag->seconds = static_cast<double>(std::max<int64_t>(now_ms - timestamp_ms, 0)) / 1000;
}

// This node may coordinate a group without leading its partitions. A follower's log gives a close estimate of the lag.
struct LagCall {
  security::Authorized access;
  replicas::PartitionKey key;
  GroupOffset* offset = nullptr;
  int64_t now_ms = 0;

  [[nodiscard]] bool accepts(const replicas::Partition&) const { return true; }
  [[nodiscard]] task<void> run(replicas::Partition& partition) const { return measure_age(partition, *offset, now_ms); }
  void reject(protocol::ErrorCode) const {}
};

task<void> measure_lag(const BrokerFacts& facts, replicas::Replicas& replicas, std::span<GroupOffset> offsets) {
  std::vector<LagCall> calls;
  for (GroupOffset& offset : offsets) {
    const metadata::Topic* topic = facts.image->find_topic(offset.topic);
    if (topic == nullptr || topic->find(offset.partition) == nullptr) continue;
    calls.push_back({.access = security::Authorized::as_node(),
                     .key = {topic->id, offset.partition},
                     .offset = &offset,
                     .now_ms = facts.wall_clock_ms});
  }
  co_await call_partitions(replicas, std::move(calls));
}

task<std::vector<DirectoryFacts>> look_at_directories(replicas::Replicas& replicas) {
  std::vector<DirectoryFacts> all;
  for (const auto& directory : replicas.directories->directories()) {
    DirectoryFacts& facts =
        all.emplace_back(DirectoryFacts{.path = directory->path(), .last_stop{directory->files->last_stop()}});
    if (directory->is_offline()) continue;
    if (const auto space = co_await replicas.environment.files().space(directory->path())) facts.space = *space;
  }
  co_return all;
}

}  // namespace

task<BrokerFacts> measure_broker(Broker& broker) {
  BrokerFacts facts{.broker = broker.config.node_id.value(),
                    .image = broker.replicas.first_shard().image,
                    .is_controller = broker.config.is_controller,
                    .is_active_controller = broker.config.is_controller && !broker.controller.is_remote(),
                    .memory_alarm = broker.replicas.environment.memory_alarm(),
                    .missing_voters = broker.controller.missing_voters().size(),
                    .clock_ahead_ms = broker.replicas.clock.ahead_ms(),
                    .wall_clock_ms = broker.replicas.wall_clock_ms()};
  std::vector<ShardFacts> of_shard =
      co_await broker.replicas.shards.on_all([&broker, &image = *facts.image](const replicas::ReplicaShard& shard) {
        return look_at_shard(broker, image, shard);
      });
  for (ShardFacts& part : of_shard) {
    facts.logs.push_back(std::move(part.logs));
    append(facts.offsets, std::move(part.offsets));
    append(facts.members, std::move(part.members));
    facts.omitted_group_series += part.omitted_group_series;
    add_up(facts.groups, part.groups);
    for (const auto& [state, count] : part.transactions.by_state) facts.transactions.by_state[state] += count;
    facts.transactions.oldest_start_ms =
        std::min(facts.transactions.oldest_start_ms, part.transactions.oldest_start_ms);
  }
  for (size_t from = 0; from < facts.offsets.size(); from += looks_at_once) {
    const size_t count = std::min(looks_at_once, facts.offsets.size() - from);
    co_await measure_lag(facts, broker.replicas, std::span(facts.offsets).subspan(from, count));
    co_await runtime::yield();
  }
  facts.directories = co_await look_at_directories(broker.replicas);
  co_return facts;
}

}  // namespace moldau::broker
