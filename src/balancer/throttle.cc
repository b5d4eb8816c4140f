#include "balancer/throttle.h"

#include <fmt/format.h>

namespace moldau::balancer {

using client::config_as_number;

std::optional<Owner> throttle_owner(const client::ConfigEntries& defaults) {
  const auto leader = config_as_number(defaults, leader_rate_key);
  const auto follower = config_as_number(defaults, follower_rate_key);
  for (const Owner owner : {Owner::command, Owner::controller})
    if (follower > 0 && leader == *follower - static_cast<int64_t>(owner)) return owner;
  return std::nullopt;
}

std::vector<client::ConfigChange> rate_deletions(const client::ConfigEntries& defaults) {
  std::vector<client::ConfigChange> changes;
  for (const char* key : {leader_rate_key, follower_rate_key})
    if (defaults.contains(key)) changes.push_back({key, std::nullopt});
  if (throttle_owner(defaults) &&
      config_as_number(defaults, directory_rate_key) == config_as_number(defaults, follower_rate_key))
    changes.push_back({directory_rate_key, std::nullopt});
  return changes;
}

std::map<std::string, ThrottledReplicas> throttled_replicas(const std::vector<Move>& moves) {
  std::map<std::string, ThrottledReplicas> topics;
  for (const Move& move : moves) {
    const std::array brokers{move.from, without(move.to, move.from)};
    if (brokers.back().empty()) continue;
    for (size_t side = 0; side < brokers.size(); ++side) {
      std::string& list = topics[move.partition.topic][side];
      for (const int32_t broker : brokers[side])
        list += fmt::format("{}{}:{}", list.empty() ? "" : ",", move.partition.index, broker);
    }
  }
  return topics;
}

task<client_result<std::map<std::string, ThrottledReplicas>>> describe_throttled_replicas(
    client::Cluster& cluster, std::vector<std::string> topics) {
  const std::vector<std::string> keys(throttled_replicas_keys.begin(), throttled_replicas_keys.end());
  MOLDAU_CO_TRY(auto configs, co_await client::describe_topic_configs(cluster, std::move(topics), keys));
  std::map<std::string, ThrottledReplicas> throttled;
  for (auto& [topic, entries] : configs)
    for (size_t side = 0; side < keys.size(); ++side)
      if (const auto& list = entries[keys[side]].value; list && !list->empty()) throttled[topic][side] = *list;
  co_return throttled;
}

task<client_result<>> Throttle::adopt(const ClusterModel& model, const client::ConfigEntries& defaults) {
  MOLDAU_CO_TRY(const auto throttled, co_await describe_throttled_replicas(cluster_, model.topic_names()));
  for (const auto& [topic, replicas] : throttled) topics_[topic] = {replicas};
  for (const client::ConfigChange& change : rate_deletions(defaults)) rate_keys_.insert(change.name);
  co_return client_result<>{};
}

task<client_result<>> Throttle::apply(std::vector<Move> moves, int64_t bytes_per_second) {
  if (bytes_per_second_ != bytes_per_second) MOLDAU_CO_CHECK(co_await set_rates(bytes_per_second));
  co_return co_await set_replicas(throttled_replicas(moves));
}

task<client_result<>> Throttle::remove() {
  bytes_per_second_.reset();
  MOLDAU_CO_CHECK(co_await set_replicas({}));
  std::vector<client::ConfigChange> changes;
  for (const std::string& key : rate_keys_) changes.push_back({key, std::nullopt});
  if (!changes.empty()) MOLDAU_CO_CHECK(co_await client::alter_broker_configs(cluster_, std::nullopt, changes));
  rate_keys_.clear();
  co_return client_result<>{};
}

task<client_result<>> Throttle::set_rates(int64_t bytes_per_second) {
  MOLDAU_CO_TRY(const auto defaults, co_await client::describe_broker_configs(cluster_, std::nullopt, std::nullopt));
  if (const auto existing = rate_deletions(defaults); existing.empty() || throttle_owner(defaults)) {
    rate_keys_.insert({leader_rate_key, follower_rate_key});
    for (const client::ConfigChange& change : existing) rate_keys_.insert(change.name);
    if (!defaults.contains(directory_rate_key)) rate_keys_.insert(directory_rate_key);
  }
  const int64_t rate = std::min(bytes_per_second, INT64_MAX / 2);
  std::vector<client::ConfigChange> changes;
  for (const std::string& key : rate_keys_)
    changes.push_back({key, std::to_string(key == leader_rate_key ? rate : rate + static_cast<int64_t>(owner_))});
  if (!changes.empty()) MOLDAU_CO_CHECK(co_await client::alter_broker_configs(cluster_, std::nullopt, changes));
  bytes_per_second_ = bytes_per_second;
  co_return client_result<>{};
}

task<client_result<>> Throttle::set_replicas(std::map<std::string, ThrottledReplicas> wanted) {
  std::vector<std::string> new_topics;
  for (const auto& [name, replicas] : wanted)
    if (!topics_.contains(name)) new_topics.push_back(name);
  MOLDAU_CO_TRY(auto originals, co_await describe_throttled_replicas(cluster_, new_topics));
  for (const std::string& name : new_topics) topics_[name] = {originals[name]};
  for (auto& [name, topic] : topics_) {
    const ThrottledReplicas& replicas = wanted[name];
    if (topic.current == replicas) continue;
    std::vector<client::ConfigChange> changes;
    for (size_t side = 0; side < replicas.size(); ++side)
      if (topic.original[side] != "*")
        changes.push_back(
            {throttled_replicas_keys[side], replicas[side].empty() ? std::nullopt : std::optional(replicas[side])});
    topic.current.reset();
    const auto altered = co_await client::alter_topic_configs(cluster_, name, std::move(changes), false);
    if (!altered && altered.error().code != protocol::ErrorCode::unknown_topic_or_partition) co_return altered;
    topic.current = replicas;
  }
  std::erase_if(topics_, [](const auto& entry) { return entry.second.current == ThrottledReplicas{}; });
  co_return client_result<>{};
}

task<client_result<bool>> is_controller_balancing(client::Cluster& cluster, int32_t running_broker) {
  const std::vector<std::string> keys{"moldau.balancer.enable"};
  MOLDAU_CO_TRY(auto configs, co_await client::describe_broker_configs(cluster, running_broker, keys));
  MOLDAU_CO_TRY(const auto defaults, co_await client::describe_broker_configs(cluster, std::nullopt, std::nullopt));
  co_return configs[keys.front()].value == "true" || throttle_owner(defaults) == Owner::controller;
}

}  // namespace moldau::balancer
