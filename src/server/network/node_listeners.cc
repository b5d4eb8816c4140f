#include "server/network/node_listeners.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"
#include "metadata/config/java_classes.h"

namespace moldau::server {

using metadata::ListenerEndpoint;
using runtime::task;
using Status = result<void, std::string>;

static constexpr int64_t listener_watch_interval_ms = 10'000;
static constexpr int64_t expiry_warning_interval_ms = 86'400'000;

static bool is_advertised(const metadata::NodeConfig& config, const ListenerEndpoint& listener) {
  return std::ranges::count(config.network.advertised_listeners, listener.name, &ListenerEndpoint::name) > 0;
}

NodeListeners::NodeListeners(runtime::Environment& environment, const metadata::LoadedConfig& config,
                             NodeSecurity& security, MetricRegistry& metrics, SessionCallbacks sessions)
    : environment_(environment),
      config_(config.node),
      security_(security),
      close_sessions_(std::move(sessions.close)),
      problem_count_(metrics.gauge("moldau_listener_problems",
                                   "Settings that the running node cannot apply, such as a port that is in use.")),
      broker_acceptor_(environment, config.node, metrics, std::move(sessions.serve_broker)),
      controller_acceptor_(environment, config.node, metrics, std::move(sessions.serve_controller)),
      effective_(config.static_config),
      configured_{config.node.network.listeners, effective_} {
  broker_acceptor_.on_max_connections_exceeded(std::move(sessions.close_one));
}

Status NodeListeners::open() {
  const auto open_all = [](Acceptor& acceptor, const std::vector<ListenerEndpoint>& listeners) -> Status {
    for (const ListenerEndpoint& listener : listeners) MOLDAU_CHECK(acceptor.listen(listener, {listener.host}));
    return {};
  };
  Status opened = open_all(broker_acceptor_, config_.network.listeners);
  if (opened) opened = open_all(controller_acceptor_, config_.network.controller_listeners);
  if (opened) opened = controller_acceptor_.start();
  set_limits();
  if (!opened) return opened;
  for (const ListenerEndpoint& listener : config_.network.listeners)
    if (!is_advertised(config_, listener))
      log_info("listener {} is listening on {}", listener.name,
               broker_acceptor_.binding(listener.name)->address.to_string());
  publish({});
  watch();
  return {};
}

void NodeListeners::set_limits() {
  broker_acceptor_.set_limits(effective_, quotas_);
  controller_acceptor_.set_limits(effective_, quotas_);
}

task<Status> NodeListeners::check(metadata::EffectiveConfig effective) const {
  MOLDAU_CO_TRY(std::vector<ListenerEndpoint> listeners, metadata::dynamic_listeners(config_.network, effective));
  metadata::ConfiguredListeners open{configured_.endpoints, effective_};
  std::erase_if(open.endpoints,
                [this](const ListenerEndpoint& endpoint) { return !broker_acceptor_.binding(endpoint.name); });
  MOLDAU_CO_CHECK(metadata::check_listener_change(open, {listeners, effective}));
  co_return co_await security_.check(std::move(listeners), std::move(effective));
}

task<void> NodeListeners::update(metadata::EffectiveConfig effective, quotas::ClientQuotas quotas) {
  effective_ = std::move(effective);
  quotas_ = std::move(quotas);
  set_limits();
  return reconcile();
}

task<void> NodeListeners::wait_for_updates() { const runtime::Mutex::Guard guard = co_await update_mutex_.lock(); }

task<void> NodeListeners::reconcile() {
  const runtime::Mutex::Guard guard = co_await update_mutex_.lock();
  if (is_stopping_) co_return;
  configured_.config = effective_;
  // Dynamic configs may be invalid. This node cannot validate changes that were sent directly to a controller or made
  // while the node was down, and its static config may have changed after a dynamic config was validated.
  std::vector<std::string> problems;
  for (const auto& [name, value] : configured_.config.unparsed())
    if (const auto checked = metadata::check_java_classes(name, value); !checked)
      problems.push_back(fmt::format("a dynamic setting is ignored: {}", checked.error()));
  if (auto desired = metadata::dynamic_listeners(config_.network, configured_.config)) {
    co_await remove_all_but(*desired);
    configured_.endpoints = *std::move(desired);
  } else {
    problems.push_back(
        fmt::format("the dynamic listeners are ignored: {}. Change them with `moldau cluster config --broker {}` and "
                    "--set or --unset",
                    desired.error(), config_.node_id));
  }
  auto update_failures = co_await security_.update(configured_.endpoints, configured_.config);
  for (std::string& failure : update_failures) problems.push_back(std::move(failure));
  for (const ListenerEndpoint& listener : configured_.endpoints)
    if (const Status opened = co_await listen(listener); !opened) problems.push_back(opened.error());
  publish(std::move(problems));
  watch();
}

// Closes the listeners that are not in `desired`. A listener whose security protocol changed is closed too, since one
// metadata update may combine the listener's removal and re-addition.
task<void> NodeListeners::remove_all_but(const std::vector<ListenerEndpoint>& desired) {
  for (const ListenerEndpoint& listener : configured_.endpoints) {
    const auto found = std::ranges::find(desired, listener.name, &ListenerEndpoint::name);
    if (found != desired.end() && found->protocol == listener.protocol) continue;
    broker_acceptor_.close(listener.name);
    set_limits();
    // Remove the ListenerSecurity before closing the sessions. A connection that is still being handed to a shard then
    // finds no ListenerSecurity and is closed as well.
    co_await security_.remove(listener.name);
    co_await close_sessions_(listener.name);
    log_info("closed listener {}: it was removed from the dynamic config `listeners`", listener.name);
  }
}

task<Status> NodeListeners::listen(const ListenerEndpoint& listener) {
  if (security_.for_listener(listener.name) == nullptr) co_return Status{};  // already reported as a problem
  const auto before = broker_acceptor_.binding(listener.name);
  if (before && metadata::has_same_address(before->endpoint, listener)) co_return Status{};
  const auto hosts = co_await environment_.network().resolve_host(listener.host);
  if (!hosts) co_return fail(fmt::format("listeners: {}: {}", listener.name, hosts.error().message()));
  const Status opened = broker_acceptor_.listen(listener, *hosts);
  set_limits();
  if (!opened) co_return opened;
  log_info("listener {} is listening on {}", listener.name,
           broker_acceptor_.binding(listener.name)->address.to_string());
  if (!is_advertised(config_, listener))
    log_warning(
        "listener {} is not advertised, so its clients will see no brokers: add it to listeners and "
        "advertised.listeners in the node's config file, and restart the node",
        listener.name);
  co_return Status{};
}

void NodeListeners::publish(std::vector<std::string> problems) {
  const std::shared_ptr<const ListenerStatus> previous = status();
  for (const std::string& problem : problems)
    if (std::ranges::count(previous->problems, problem) == 0) log_error("{}", problem);
  problem_count_.add(std::ssize(problems) - std::ssize(previous->problems));
  ListenerStatus next{.node = config_, .addresses = {}, .config = configured_.config, .problems = std::move(problems)};
  next.node.network.listeners.clear();
  for (const ListenerEndpoint& listener : configured_.endpoints) {
    next.has_secure_listener |= listener.protocol != metadata::SecurityProtocol::plaintext;
    const auto binding = broker_acceptor_.binding(listener.name);
    if (!binding || !is_advertised(config_, listener)) continue;
    next.node.network.listeners.push_back(binding->endpoint);
    next.addresses.push_back(binding->address);
    const ListenerSecurityPtr security = security_.for_listener(listener.name);
    next.certificates.push_back(security == nullptr ? nullptr : security->tls);
  }
  status_.store(std::make_shared<const ListenerStatus>(std::move(next)));
}

// Reconciles the listeners periodically, because certificate files can change and ports can become free without a
// config change.
void NodeListeners::watch() {
  warn_of_expiry();
  if (is_watching_ || (!security_.uses_certificates() && status()->problems.empty())) return;
  is_watching_ = true;
  watch_.every(listener_watch_interval_ms, [this] { return reconcile(); });
}

void NodeListeners::warn_of_expiry() {
  const int64_t now_ms = environment_.wall_clock_ms();
  if (now_ms - last_expiry_warning_ms_ < expiry_warning_interval_ms) return;
  for (const std::string& problem : security_.problems(now_ms)) {
    log_warning("{}", problem);
    last_expiry_warning_ms_ = now_ms;
  }
}

task<void> NodeListeners::join() {
  co_await wait_for_updates();
  co_await watch_.stop();
}

void NodeListeners::close() {
  broker_acceptor_.close();
  controller_acceptor_.close();
}

}  // namespace moldau::server
