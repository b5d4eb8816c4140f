#include "doctor/balance_snapshot.h"

namespace moldau::doctor {

namespace {

client::task<void> add_throttle_rate(client::Cluster& cluster, std::optional<int32_t> broker, Throttles& throttles) {
  using Source = client::ConfigEntry::Source;
  const std::vector<std::string> keys{balancer::leader_rate_key, balancer::follower_rate_key};
  const auto configs = co_await client::describe_broker_configs(cluster, broker, keys);
  if (!configs) co_return;
  int64_t rate = INT64_MAX;
  for (const auto& [key, entry] : *configs)
    if (entry.source == (broker ? Source::broker_dynamic : Source::cluster_dynamic))
      rate = std::min(rate, client::config_as_number(*configs, key).value_or(INT64_MAX));
  if (rate < INT64_MAX) throttles.bytes_per_second[broker ? fmt::format("broker {}", *broker) : "all brokers"] = rate;
}

}  // namespace

client::task<Throttles> collect_throttles(client::Cluster& cluster, const balancer::ClusterModel& model) {
  Throttles throttles;
  co_await add_throttle_rate(cluster, std::nullopt, throttles);
  for (const balancer::Broker& broker : model.brokers)
    if (broker.state == balancer::Broker::State::running) co_await add_throttle_rate(cluster, broker.id, throttles);
  if (auto topics = co_await balancer::describe_throttled_replicas(cluster, model.topic_names()))
    throttles.topics = std::move(*topics);
  co_return throttles;
}

client::task<client::client_result<BalanceSnapshot>> collect_balance(client::Cluster& cluster) {
  BalanceSnapshot snapshot;
  MOLDAU_CO_TRY(snapshot.model, co_await balancer::describe_model(cluster));
  snapshot.throttles = co_await collect_throttles(cluster, snapshot.model);
  const auto& brokers = snapshot.model.brokers;
  if (const auto broker = std::ranges::find(brokers, balancer::Broker::State::running, &balancer::Broker::state);
      broker != brokers.end()) {
    const auto is_balancing = co_await balancer::is_controller_balancing(cluster, broker->id);
    snapshot.is_controller_balancing = is_balancing.value_or(false);
  }
  if (snapshot.throttles == Throttles{} ||
      std::ranges::any_of(snapshot.model.partitions, &balancer::Partition::is_moving))
    co_return snapshot;
  // A balancer may be between two moves.
  co_await runtime::sleep_ms(1000 + 2 * balancer::poll_interval_ms(snapshot.model.partitions.size()));
  MOLDAU_CO_TRY(snapshot.model, co_await balancer::describe_model(cluster));
  const Throttles later = co_await collect_throttles(cluster, snapshot.model);
  if (later != snapshot.throttles) snapshot.throttles = {};
  co_return snapshot;
}

}  // namespace moldau::doctor
