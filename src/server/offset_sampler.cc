#include "server/offset_sampler.h"

#include <algorithm>
#include <span>
#include <unordered_set>

#include "broker/partition_requests.h"
#include "client/groups/listed_groups.h"
#include "coordinators/group_coordinators.h"
#include "metadata/config/schedule_rules.h"
#include "protocol/messages/list_offsets_request.h"
#include "protocol/messages/list_offsets_response.h"
#include "replicas/partition.h"
#include "replicas/sleep.h"
#include "runtime/slices.h"
#include "server/peer_counts.h"

namespace moldau::server {

namespace {

using client::client_result;
using runtime::task;

constexpr size_t sampled_partitions_per_step = 1000;  // between yields, and in one request
constexpr size_t max_partitions_of_full_sample = 2000;
constexpr int64_t peer_timeout_ms = 3000;
constexpr int64_t denied_backoff_us = 3600'000'000;  // each denial is logged

// The memory that one sample may use for group offsets.
size_t sample_max_bytes(const broker::Broker& broker) { return broker.replicas.environment.memory_limit_bytes() / 64; }

// Appends an offset to the sample. The offsets of one group and topic must be added in a row.
void add_commit(OffsetSample& sample, size_t& free_bytes, const std::string& group, const std::string& topic,
                OffsetSample::Commit commit) {
  const bool is_new =
      sample.readers.empty() || sample.readers.back().topic != topic || sample.readers.back().group != group;
  const size_t bytes = sizeof commit + (is_new ? sizeof(OffsetSample::Reader) + group.size() + topic.size() : 0);
  if (bytes > free_bytes) {
    free_bytes = 0;
    sample.is_complete = false;
    return;
  }
  free_bytes -= bytes;
  if (is_new) sample.readers.push_back({.group = group, .topic = topic});
  sample.readers.back().commits.push_back(commit);
}

struct ShardSample {
  OffsetSample part;
  bool has_share_groups = false;
};

// The partitions of the sample's topics that the broker leads.
task<std::vector<OffsetSample::Log>> logs_led_by(int32_t broker, const OffsetSample& sample) {
  std::vector<const metadata::Topic*> all;
  if (!sample.is_sparse)
    for (const auto& [id, topic] : sample.image->topics_by_id) all.push_back(topic.get());
  std::vector<OffsetSample::Log> logs;
  runtime::Slices slices(sampled_partitions_per_step);
  for (const metadata::Topic* topic : sample.is_sparse ? sample.topics : all)
    for (const metadata::Partition& state : topic->partitions) {
      if (state.leader == broker) logs.push_back({topic, state.index});
      co_await slices.next();
    }
  co_return logs;
}

task<std::vector<OffsetSample::Log>> sample_shard_logs(const replicas::ReplicaShard& shard,
                                                       std::span<const OffsetSample::Log> led) {
  std::vector<OffsetSample::Log> logs;
  runtime::Slices slices(sampled_partitions_per_step);
  for (const OffsetSample::Log& log : led) {
    if (const replicas::Partition* partition = shard.find(log.topic->id, log.partition))
      logs.push_back(
          {log.topic, log.partition, partition->log_start_offset().value(), partition->high_watermark().value()});
    co_await slices.next();
  }
  co_return logs;
}

task<ShardSample> sample_shard(const broker::Broker& broker, broker::ApiShard& shard, size_t free_bytes) {
  ShardSample found;
  const auto add_offset = [&](const std::string& group, const std::string& topic, int32_t index,
                              const groups::CommittedOffset& committed) {
    if (committed.offset >= 0) add_commit(found.part, free_bytes, group, topic, {index, committed.offset});
  };
  co_await broker.groups.visit_groups(
      [&](const groups::CoordinatorShard& coordinator, const groups::GroupRange& range) {
        coordinator.for_each_offset(add_offset, range);
        const groups::GroupStats stats = coordinator.stats(range);
        for (const auto& [kind, count] : stats.groups)
          found.has_share_groups |= kind.first == client::share_group_type && count > 0;
      });
  const auto read_latencies = [](const LatencyHistogram& histogram, OffsetSample::Latencies& counts) {
    for (size_t i = 0; i < counts.size(); ++i) counts[i] = histogram.bucket(static_cast<int>(i));
  };
  read_latencies(*shard.api_metrics(std::to_underlying(protocol::ApiKey::produce)).latency, found.part.produce);
  read_latencies(shard.fetch_latency, found.part.fetch);
  co_return found;
}

void merge_sample(OffsetSample& into, OffsetSample part) {
  std::ranges::move(part.readers, std::back_inserter(into.readers));
  for (size_t i = 0; i < into.produce.size(); ++i) {
    into.produce[i] += part.produce[i];
    into.fetch[i] += part.fetch[i];
  }
  into.is_complete &= part.is_complete;
}

// Sets `field` of each log to the offset at `timestamp`, or to -1.
task<client_result<>> list_peer_offsets(client::BrokerPtr peer, std::span<OffsetSample::Log> logs, int64_t timestamp,
                                        int64_t OffsetSample::Log::* field) {
  protocol::ListOffsetsRequest request{.replica_id = -1, .timeout_ms = peer_timeout_ms};
  std::map<std::pair<std::string_view, int32_t>, OffsetSample::Log*> by_name;
  for (OffsetSample::Log& log : logs) {
    log.*field = -1;
    by_name[{log.topic->name, log.partition}] = &log;
    if (request.topics.empty() || request.topics.back().name != log.topic->name)
      request.topics.emplace_back().name = log.topic->name;
    auto& query = request.topics.back().partitions.emplace_back();
    query.partition_index = log.partition;
    query.timestamp = timestamp;
  }
  MOLDAU_CO_TRY(const auto response, co_await peer->call<protocol::ListOffsetsResponse>(std::move(request)));
  for (const auto& topic : response.message.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == protocol::ErrorCode::topic_authorization_failed)
        co_return fail(client::server_error(partition.error_code, topic.name));
      const auto log = by_name.find({topic.name, partition.partition_index});
      if (log != by_name.end() && partition.error_code == protocol::ErrorCode::none)
        log->second->*field = partition.offset;
    }
  }
  co_return client_result<>{};
}

task<client_result<>> sample_peer_logs(client::BrokerPtr peer, int32_t id, OffsetSample& sample) {
  std::vector<OffsetSample::Log> logs = co_await logs_led_by(id, sample);
  for (std::span rest(logs); !rest.empty();) {
    const std::span batch = rest.first(std::min(rest.size(), sampled_partitions_per_step));
    rest = rest.subspan(batch.size());
    MOLDAU_CO_CHECK(co_await list_peer_offsets(peer, batch, client::earliest_offset, &OffsetSample::Log::start_offset));
    MOLDAU_CO_CHECK(co_await list_peer_offsets(peer, batch, client::latest_offset, &OffsetSample::Log::high_watermark));
    for (const OffsetSample::Log& log : batch)
      if (log.start_offset >= 0 && log.high_watermark >= 0) sample.logs.push_back(log);
  }
  co_return client_result<>{};
}

template <class Offsets>
task<client_result<>> list_awake_partitions(client::BrokerPtr peer, const metadata::MetadataImage& image,
                                            Offsets& woken_ends) {
  protocol::ListOffsetsRequest request{.replica_id = -1, .timeout_ms = peer_timeout_ms, .lists_awake_partitions = true};
  MOLDAU_CO_TRY(const auto response, co_await peer->call<protocol::ListOffsetsResponse>(std::move(request)));
  for (const auto& listed : response.message.topics)
    if (const metadata::Topic* topic = image.find_topic(listed.name))
      for (const auto& partition : listed.partitions)
        woken_ends[{topic->id, partition.partition_index}] = partition.offset;
  co_return client_result<>{};
}

task<client_result<>> sample_peer_groups(client::BrokerPtr peer, bool only_share_groups, size_t free_bytes,
                                         OffsetSample& sample) {
  MOLDAU_CO_TRY(auto listed, co_await client::list_groups_at(peer));
  if (only_share_groups)
    std::erase_if(listed, [](const client::GroupListing& group) { return group.type != client::share_group_type; });
  for (std::span<const client::GroupListing> rest(listed); !rest.empty() && free_bytes > 0;) {
    const auto batch = rest.first(client::groups_per_request(rest));
    rest = rest.subspan(batch.size());
    client::GroupBudget budget(8 * free_bytes);  // one group may use an eighth
    MOLDAU_CO_TRY(const auto groups,
                  co_await client::describe_listed_groups(peer, batch, budget, client::GroupDetail::offsets));
    for (const client::GroupWithOffsets& group : groups) {
      sample.is_complete &= !group.error;
      for (const client::CommittedOffset& offset : group.offsets)
        add_commit(sample, free_bytes, group.description.id, offset.partition.topic,
                   {offset.partition.partition, offset.offset, offset.lag.value_or(-1)});
    }
  }
  co_return client_result<>{};
}

task<void> count_into(replicas::Partition& partition, replicas::CountedRange range, storage::CountingBudget& budget,
                      replicas::RecordCount& result) {
  result = co_await replicas::count_records(partition, std::move(range), budget);
}

replicas::Peers sampled_peers(const replicas::Replicas& replicas) {
  replicas::Peers peers = replicas::Peers::of(replicas, peer_timeout_ms);
  peers.options.response_max_bytes = 12 << 20;
  return peers;
}

}  // namespace

OffsetSampler::OffsetSampler(broker::Broker& broker) : broker_(broker), peers_(sampled_peers(broker.replicas)) {}

template <class Work>
task<void> OffsetSampler::ask_peer(int32_t id, OffsetSample& sample, Work work) {
  const int64_t now_us = runtime::Shard::current().now_us();
  result<client::BrokerPtr, std::string> connection = fail(std::string());
  if (now_us >= denied_until_us_[id]) connection = co_await peers_.connect(id);
  client_result<> outcome = fail(client::Error{});
  if (connection) outcome = co_await work(*connection);
  if (outcome) co_return;
  sample.is_complete = false;
  if (outcome.error().code == protocol::ErrorCode::topic_authorization_failed)
    denied_until_us_[id] = now_us + denied_backoff_us;
}

task<void> OffsetSampler::choose_topics(OffsetSample& sample) {
  const metadata::MetadataImage& image = *sample.image;
  const auto by_shard = co_await broker_.replicas.shards.on_all(&replicas::awake_leaders);
  for (const auto& [key, end] : by_shard | std::views::join) woken_ends_[key] = end.value();
  runtime::Scope requests;
  for (const auto& [id, peer] : image.brokers)
    if (!peer->fenced && id != broker_.config.node_id.value())
      requests.spawn(ask_peer(id, sample, [&](client::BrokerPtr connection) {
        return list_awake_partitions(std::move(connection), image, woken_ends_);
      }));
  co_await requests.join();
  std::unordered_set<const metadata::Topic*> topics{nullptr};
  runtime::Slices slices(sampled_partitions_per_step);
  const auto add = [&](const metadata::Topic* topic) {
    if (topics.insert(topic).second) sample.topics.push_back(topic);
    return slices.next();
  };
  for (const auto& [key, end] : woken_ends_) co_await add(image.find_topic(key.topic_id));
  for (const OffsetSample::Reader& reader : sample.readers) co_await add(image.find_topic(reader.topic));
}

task<OffsetSample> OffsetSampler::sample() {
  OffsetSample sample{.image = broker_.replicas.first_shard().image};
  const metadata::MetadataImage& image = *sample.image;
  const int32_t self = broker_.config.node_id.value();
  const size_t broker_bytes = sample_max_bytes(broker_) / std::max<size_t>(image.brokers.size(), 1);
  std::vector<ShardSample> per_shard = co_await broker_.shards.on_all([this, broker_bytes](broker::ApiShard& shard) {
    return sample_shard(broker_, shard, broker_bytes / broker_.shards.size());
  });
  bool has_share_groups = false;
  for (ShardSample& found : per_shard) {
    has_share_groups |= found.has_share_groups;
    merge_sample(sample, std::move(found.part));
  }
  // Only a request combines the state of a share group, so a broker that coordinates one asks itself too.
  runtime::Scope requests;
  for (const auto& [id, peer] : image.brokers)
    if (!peer->fenced && (id != self || has_share_groups))
      requests.spawn(ask_peer(id, sample, [&, is_self = id == self](client::BrokerPtr connection) {
        return sample_peer_groups(std::move(connection), is_self, broker_bytes, sample);
      }));
  co_await requests.join();

  // Apache Kafka cannot say which partitions are in use.
  sample.is_sparse = image.partition_count > max_partitions_of_full_sample &&
                     std::ranges::all_of(image.brokers, [](const auto& entry) {
                       return entry.second->fenced || metadata::supports_schedules(*entry.second);
                     });
  if (sample.is_sparse) co_await choose_topics(sample);
  const std::vector<OffsetSample::Log> led = co_await logs_led_by(self, sample);
  const auto logs_by_shard = co_await broker_.replicas.shards.on_all(
      [&led](const replicas::ReplicaShard& shard) { return sample_shard_logs(shard, led); });
  for (const auto& logs : logs_by_shard) sample.logs.insert(sample.logs.end(), logs.begin(), logs.end());
  for (const auto& [id, peer] : image.brokers)
    if (!peer->fenced && id != self)
      requests.spawn(ask_peer(id, sample, [&sample, id](client::BrokerPtr connection) {
        return sample_peer_logs(std::move(connection), id, sample);
      }));
  co_await requests.join();
  co_await count_records(sample);
  woken_ends_ = {};
  was_complete_ = sample.is_complete;
  co_return sample;
}

task<void> OffsetSampler::count_records(OffsetSample& sample) {
  std::map<int32_t, std::vector<Count>> by_leader;
  std::unordered_map<replicas::PartitionKey, const OffsetSample::Log*, replicas::PartitionKeyHash> logs;
  const StableOffsets previous = std::exchange(counted_until_, {});
  size_t visited = 0;
  const auto add = [&by_leader](const Count& count) {
    if (count.from_offset >= count.log->high_watermark)
      *count.records = 0;
    else
      by_leader[count.log->topic->find(count.log->partition)->leader].push_back(count);
  };
  for (OffsetSample::Log& log : sample.logs) {
    if (++visited % sampled_partitions_per_step == 0) co_await runtime::yield();
    if (log.topic->find(log.partition) == nullptr) continue;
    const replicas::PartitionKey key{log.topic->id, log.partition};
    logs[key] = &log;
    counted_until_[key] = log.high_watermark;
    if (const auto from = previous.find(key); from != previous.end())
      add({&log, from->second, &log.new_records, true});
    else if (const auto woken = woken_ends_.find(key); woken != woken_ends_.end() && was_complete_)
      add({&log, woken->second, &log.new_records, true});
  }
  for (OffsetSample::Reader& reader : sample.readers) {
    if (++visited % sampled_partitions_per_step == 0) co_await runtime::yield();
    const metadata::Topic* topic = sample.image->find_topic(reader.topic);
    if (topic == nullptr) continue;
    for (OffsetSample::Commit& commit : reader.commits)
      if (const auto log = logs.find({topic->id, commit.partition}); log != logs.end())
        add({log->second, commit.offset, &commit.unread_records});
  }
  runtime::Scope requests;
  for (auto& [leader, counts] : by_leader) requests.spawn(count_at(leader, std::move(counts)));
  co_await requests.join();
}

// Records behind an open transaction count as produced once it has ended, along with its own.
void OffsetSampler::store(const Count& count, const replicas::RecordCount& result) {
  *count.records = result.records - (count.is_production ? result.blocked_records : 0);
  if (count.is_production)
    counted_until_[{count.log->topic->id, count.log->partition}] =
        std::clamp(result.stable_offset, count.from_offset, count.log->high_watermark);
}

task<void> OffsetSampler::count_at(int32_t leader, std::vector<Count> counts) {
  const auto range_of = [](const Count& count) {
    return replicas::CountedRange{.from_offset = count.from_offset, .to_offset = count.log->high_watermark};
  };
  storage::CountingBudget budget{replicas::counting_budget_bytes};
  for (std::span rest(counts); !rest.empty();) {
    const std::span batch = rest.first(std::min(rest.size(), sampled_partitions_per_step));
    rest = rest.subspan(batch.size());
    std::vector<replicas::RecordCount> results(batch.size());
    if (leader == broker_.config.node_id.value()) {
      std::vector<broker::PartitionCall> calls;
      for (size_t i = 0; i < batch.size(); ++i)
        calls.push_back({.access = security::Authorized::as_node(),
                         .key = {batch[i].log->topic->id, batch[i].log->partition},
                         .run =
                             [&, i](replicas::Partition& partition) {
                               return count_into(partition, range_of(batch[i]), budget, results[i]);
                             },
                         .reject = [](protocol::ErrorCode) {},
                         .can_run_asleep =
                             [&, i](const replicas::Partition& partition) {
                               return replicas::knows_count(partition, range_of(batch[i]));
                             }});
      co_await broker::call_partitions(broker_.replicas, std::move(calls));
    } else {
      std::vector<PeerCount> queries;
      for (const Count& count : batch)
        queries.push_back({count.log->topic->name, count.log->partition, range_of(count)});
      results = co_await count_at_peer(peers_, leader, std::move(queries));
      if (results.empty()) co_return;
    }
    for (size_t i = 0; i < batch.size(); ++i)
      if (results[i].records >= 0) store(batch[i], results[i]);
  }
}

}  // namespace moldau::server
