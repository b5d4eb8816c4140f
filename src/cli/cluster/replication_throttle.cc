#include "cli/cluster/replication_throttle.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/configs.h"

namespace moldau::cli {

using client::ConfigEntry;

static const std::vector<std::string> throttled_rate_keys{"leader.replication.throttled.rate",
                                                          "follower.replication.throttled.rate"};
static const std::vector<std::string> throttled_replicas_keys{"leader.replication.throttled.replicas",
                                                              "follower.replication.throttled.replicas"};

static void append_replica(std::string& list, const ReplicaMove& move, int32_t broker) {
  list += fmt::format("{}{}:{}", list.empty() ? "" : ",", move.partition.partition, broker);
}

std::map<std::string, ThrottledReplicas> throttled_replicas(const std::vector<ReplicaMove>& moves) {
  std::map<std::string, ThrottledReplicas> topics;
  for (const ReplicaMove& move : moves) {
    ThrottledReplicas& topic = topics[move.partition.topic];
    for (const int32_t broker : move.from) append_replica(topic.leaders, move, broker);
    for (const int32_t broker : move.to)
      if (std::ranges::find(move.from, broker) == move.from.end()) append_replica(topic.followers, move, broker);
  }
  return topics;
}

client::task<client::client_result<>> set_throttle(client::Cluster& cluster, client::ClusterDescription description,
                                                   std::vector<ReplicaMove> moves, int64_t bytes_per_second) {
  std::set<int32_t> involved_brokers;
  for (const ReplicaMove& move : moves) {
    involved_brokers.insert(move.from.begin(), move.from.end());
    involved_brokers.insert(move.to.begin(), move.to.end());
  }
  for (const auto& [topic, replicas] : throttled_replicas(moves))
    MOLDAU_CO_CHECK(co_await client::alter_topic_configs(
        cluster, topic,
        {{throttled_replicas_keys[0], replicas.leaders}, {throttled_replicas_keys[1], replicas.followers}}, false));
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced || !involved_brokers.contains(broker.id)) continue;
    const std::string rate = std::to_string(bytes_per_second);
    MOLDAU_CO_CHECK(co_await client::alter_broker_configs(
        cluster, broker.id, {{throttled_rate_keys[0], rate}, {throttled_rate_keys[1], rate}}));
  }
  co_return client::client_result<>{};
}

// Returns changes that delete the entries set directly on the topic or broker.
static std::vector<client::ConfigChange> config_deletions(const client::ConfigEntries& entries,
                                                          ConfigEntry::Source source) {
  std::vector<client::ConfigChange> changes;
  for (const auto& [name, entry] : entries)
    if (entry.source == source) changes.push_back({name, std::nullopt});
  return changes;
}

static client::task<client::client_result<>> reset_throttle_rates(client::Cluster& cluster, int32_t broker_id) {
  MOLDAU_CO_TRY(const auto entries, co_await client::describe_broker_configs(cluster, broker_id, throttled_rate_keys));
  auto changes = config_deletions(entries, ConfigEntry::Source::broker_dynamic);
  if (changes.empty()) co_return client::client_result<>{};
  co_return co_await client::alter_broker_configs(cluster, broker_id, std::move(changes));
}

client::task<client::client_result<>> remove_throttle(client::Cluster& cluster, client::ClusterDescription description,
                                                      std::set<std::string> topics) {
  MOLDAU_CO_TRY(const auto configs, co_await client::describe_topic_configs(cluster, {topics.begin(), topics.end()},
                                                                            throttled_replicas_keys));
  for (const auto& [topic, entries] : configs)
    if (auto changes = config_deletions(entries, ConfigEntry::Source::topic); !changes.empty())
      MOLDAU_CO_CHECK(co_await client::alter_topic_configs(cluster, topic, std::move(changes), false));
  client::client_result<> outcome;
  for (const auto& broker : description.brokers) {
    if (broker.is_fenced) continue;
    const auto reset = co_await reset_throttle_rates(cluster, broker.id);
    if (!reset) outcome = reset;  // the broker may have stopped; continue with the others
  }
  co_return outcome;
}

}  // namespace moldau::cli
