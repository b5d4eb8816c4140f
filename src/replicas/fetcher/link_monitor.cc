#include "replicas/fetcher/link_monitor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/log.h"
#include "replicas/peer_connections.h"

namespace moldau::replicas {

using runtime::task;

static constexpr int64_t link_check_interval_ms = 500;
static constexpr int64_t min_link_timeout_ms = 6000;

task<void> LinkMonitor::start() {
  work_.every(link_check_interval_ms, [this] { return check(); });
  return runtime::ready();
}

task<void> LinkMonitor::stop() {
  co_await work_.stop();
  co_await probes_.stop();
}

task<void> LinkMonitor::start_probes() {
  const auto per_shard =
      co_await replicas_.shards.on_all([](ReplicaShard& shard) { return std::exchange(shard.failed_peers, {}); });
  for (const std::set<int32_t>& brokers : per_shard)
    for (const int32_t id : brokers)
      if (id != replicas_.config.node_id.value() && replicas_.first_shard().image->is_active(id) &&
          probed_since_ms_.try_emplace(id, runtime::Shard::current().now_ms()).second)
        probes_.spawn(probe(id));
}

// Tries to connect until that succeeds, or the broker registers again. It goes on while the broker is fenced, so that
// the controller learns when it can unfence it.
task<void> LinkMonitor::probe(int32_t broker) {
  const auto current_epoch = [this, broker]() -> int64_t {
    const metadata::Broker* registration = replicas_.first_shard().image->find_broker(broker);
    return registration == nullptr ? -1 : registration->epoch;
  };
  const int64_t epoch = current_epoch();
  const Peers peers = Peers::of(replicas_, min_link_timeout_ms);
  while (current_epoch() == epoch) {
    if (const auto connection = co_await peers.open(probes_, broker)) {
      (*connection)->close();
      break;
    }
    if (!co_await probes_.sleep_ms(link_check_interval_ms)) break;
  }
  probed_since_ms_.erase(broker);
}

task<void> LinkMonitor::check() {
  co_await start_probes();
  const metadata::NodeConfig& config = replicas_.config;
  const int64_t timeout_ms = std::max(min_link_timeout_ms, int64_t{config.quorum.broker_session_timeout_ms} * 2 / 3);
  std::vector<int32_t> unreachable =
      co_await fetchers_.unreachable_leaders(timeout_ms + config.replication.fetch_wait_max_ms);
  for (const auto& [id, since_ms] : probed_since_ms_)
    if (runtime::Shard::current().now_ms() - since_ms >= timeout_ms && std::ranges::count(unreachable, id) == 0)
      unreachable.insert(std::ranges::lower_bound(unreachable, id), id);
  lifecycle_.set_unreachable_brokers(unreachable);

  // Do not warn about brokers that are already fenced.
  std::erase_if(unreachable, [this](int32_t id) { return !replicas_.first_shard().image->is_active(id); });
  if (!lifecycle_.isolated_from().empty())
    set_problem(
        fmt::format("this broker is fenced until network connectivity with broker {} is restored: check listener {} in "
                    "both directions",
                    fmt::join(lifecycle_.isolated_from(), ", "), config.network.inter_broker_listener_name));
  else if (!unreachable.empty())
    set_problem(fmt::format("this broker cannot reach broker {}: check the network and that broker's listener {}",
                            fmt::join(unreachable, ", "), config.network.inter_broker_listener_name));
  else
    set_problem({});
}

void LinkMonitor::set_problem(std::string message) {
  if (message == *problem_.load()) return;
  if (message.empty())
    log_info("all active brokers are reachable again");
  else
    log_warning("{}", message);
  problem_ = std::make_shared<const std::string>(std::move(message));
}

}  // namespace moldau::replicas
