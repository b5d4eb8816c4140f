#include "replicas/fetcher/link_monitor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"

namespace moldau::replicas {

using runtime::task;

static constexpr int64_t link_check_interval_ms = 500;
static constexpr int64_t min_link_timeout_ms = 6000;

task<void> LinkMonitor::start() {
  work_.every(link_check_interval_ms, [this] { return check(); });
  return runtime::ready();
}

task<void> LinkMonitor::check() {
  const metadata::NodeConfig& config = replicas_.config;
  const int64_t timeout_ms = std::max(min_link_timeout_ms, int64_t{config.quorum.broker_session_timeout_ms} * 2 / 3);
  std::vector<int32_t> unreachable =
      co_await fetchers_.unreachable_leaders(timeout_ms + config.replication.fetch_wait_max_ms);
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
