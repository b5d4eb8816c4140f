#include "server/node_listeners.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"
#include "metadata/config/java_classes.h"

namespace moldau::server {

using metadata::ListenerEndpoint;
using runtime::task;
using Done = result<void, std::string>;

static constexpr int64_t listener_watch_interval_ms = 10'000;
static constexpr int64_t expiry_warning_interval_ms = 86'400'000;

static bool is_advertised(const metadata::NodeConfig& config, const ListenerEndpoint& listener) {
  return std::ranges::count(config.network.advertised_listeners, listener.name, &ListenerEndpoint::name) > 0;
}

NodeListeners::NodeListeners(runtime::Environment& environment, const metadata::LoadedConfig& config,
                             NodeSecurity& security, MetricRegistry& metrics, Sessions sessions)
    : environment_(environment),
      config_(config.node),
      security_(security),
      close_sessions_(std::move(sessions.close)),
      problem_count_(metrics.gauge("moldau_listener_problems",
                                   "Settings that the running node cannot apply, such as a port that is in use.")),
      of_broker_(environment, config.node, metrics, std::move(sessions.of_broker)),
      of_controller_(environment, config.node, metrics, std::move(sessions.of_controller)),
      effective_(config.given),
      configured_{config.node.network.listeners, effective_} {
  of_broker_.on_excess(std::move(sessions.close_one));
}

Done NodeListeners::open() {
  const auto open_all = [](Acceptor& acceptor, const std::vector<ListenerEndpoint>& listeners) -> Done {
    for (const ListenerEndpoint& listener : listeners) MOLDAU_CHECK(acceptor.listen(listener, {listener.host}));
    return {};
  };
  Done opened = open_all(of_broker_, config_.network.listeners);
  if (opened) opened = open_all(of_controller_, config_.network.controller_listeners);
  set_limits();
  if (!opened) return opened;
  for (const ListenerEndpoint& listener : config_.network.listeners)
    if (!is_advertised(config_, listener))
      log_info("listener {} is listening on {}", listener.name, of_broker_.binding(listener.name)->address.to_string());
  publish({});
  watch();
  return {};
}

void NodeListeners::set_limits() {
  of_broker_.set_limits(effective_, quotas_);
  of_controller_.set_limits(effective_, quotas_);
}

task<Done> NodeListeners::check(metadata::EffectiveConfig effective) const {
  MOLDAU_CO_TRY(std::vector<ListenerEndpoint> listeners, metadata::dynamic_listeners(config_.network, effective));
  metadata::ConfiguredListeners open{configured_.endpoints, effective_};
  std::erase_if(open.endpoints, [this](const ListenerEndpoint& each) { return !of_broker_.binding(each.name); });
  MOLDAU_CO_CHECK(metadata::check_listener_change(open, {listeners, effective}));
  co_return co_await security_.check(std::move(listeners), std::move(effective));
}

task<void> NodeListeners::update(metadata::EffectiveConfig effective, quotas::ClientQuotas quotas) {
  effective_ = std::move(effective);
  quotas_ = std::move(quotas);
  set_limits();
  return reconcile();
}

task<void> NodeListeners::settle() { const runtime::Mutex::Held turn = co_await updating_.lock(); }

task<void> NodeListeners::reconcile() {
  const runtime::Mutex::Held turn = co_await updating_.lock();
  if (is_stopping_) co_return;
  configured_.config = effective_;
  // Dynamic configs may be invalid: this node does not validate changes sent directly to a controller or made while it
  // was down, and its static config may have changed since.
  std::vector<std::string> problems;
  for (const auto& [name, text] : configured_.config)
    if (const auto checked = metadata::check_java_classes(name, text); !checked)
      problems.push_back(fmt::format("a dynamic setting is ignored: {}", checked.error()));
  if (auto wanted = metadata::dynamic_listeners(config_.network, configured_.config)) {
    co_await remove_all_but(*wanted);
    configured_.endpoints = *std::move(wanted);
  } else {
    problems.push_back(
        fmt::format("the dynamic listeners are ignored: {}. Change them with `moldau cluster config --broker {}` and "
                    "--set or --unset",
                    wanted.error(), config_.node_id));
  }
  auto update_failures = co_await security_.update(configured_.endpoints, configured_.config);
  for (std::string& failure : update_failures) problems.push_back(std::move(failure));
  for (const ListenerEndpoint& listener : configured_.endpoints)
    if (const Done opened = co_await listen(listener); !opened) problems.push_back(opened.error());
  publish(std::move(problems));
  watch();
}

// A protocol change counts as a new listener, since one metadata update may combine a removal and a re-addition.
task<void> NodeListeners::remove_all_but(const std::vector<ListenerEndpoint>& wanted) {
  for (const ListenerEndpoint& listener : configured_.endpoints) {
    const auto found = std::ranges::find(wanted, listener.name, &ListenerEndpoint::name);
    if (found != wanted.end() && found->protocol == listener.protocol) continue;
    of_broker_.close(listener.name);
    set_limits();
    // Remove the security first, so that a connection still in transit to a shard finds none and is closed.
    co_await security_.remove(listener.name);
    co_await close_sessions_(listener.name);
    log_info("closed listener {}: it was removed from the dynamic config `listeners`", listener.name);
  }
}

task<Done> NodeListeners::listen(const ListenerEndpoint& listener) {
  if (security_.of(listener.name) == nullptr) co_return Done{};  // already reported as a problem
  const auto before = of_broker_.binding(listener.name);
  if (before && metadata::has_same_address(before->endpoint, listener)) co_return Done{};
  const auto hosts = co_await environment_.network().resolve_host(listener.host);
  if (!hosts) co_return fail(fmt::format("listeners: {}: {}", listener.name, hosts.error().message()));
  const Done opened = of_broker_.listen(listener, *hosts);
  set_limits();
  if (!opened) co_return opened;
  log_info("listener {} is listening on {}", listener.name, of_broker_.binding(listener.name)->address.to_string());
  if (!is_advertised(config_, listener))
    log_warning(
        "listener {} is not advertised, so its clients will see no brokers: add it to listeners and "
        "advertised.listeners in the node's config file, and restart the node",
        listener.name);
  co_return Done{};
}

void NodeListeners::publish(std::vector<std::string> problems) {
  const std::shared_ptr<const ListenerStatus> former = status();
  for (const std::string& problem : problems)
    if (std::ranges::count(former->problems, problem) == 0) log_error("{}", problem);
  problem_count_.add(std::ssize(problems) - std::ssize(former->problems));
  ListenerStatus next{.node = config_, .addresses = {}, .config = configured_.config, .problems = std::move(problems)};
  next.node.network.listeners.clear();
  for (const ListenerEndpoint& listener : configured_.endpoints) {
    next.has_secure_listener |= listener.protocol != metadata::SecurityProtocol::plaintext;
    const auto binding = of_broker_.binding(listener.name);
    if (!binding || !is_advertised(config_, listener)) continue;
    next.node.network.listeners.push_back(binding->endpoint);
    next.addresses.push_back(binding->address);
    const ListenerSecurityPtr security = security_.of(listener.name);
    next.certificates.push_back(security == nullptr ? nullptr : security->tls);
  }
  status_.store(std::make_shared<const ListenerStatus>(std::move(next)));
}

// Polls, because certificate files can change and ports can become free without a config change.
void NodeListeners::watch() {
  warn_of_expiry();
  if (is_watching_ || (!security_.uses_certificates() && status()->problems.empty())) return;
  is_watching_ = true;
  watch_.every(listener_watch_interval_ms, [this] { return reconcile(); });
}

void NodeListeners::warn_of_expiry() {
  const int64_t now_ms = environment_.wall_clock_ms();
  if (now_ms - warned_of_expiry_ms_ < expiry_warning_interval_ms) return;
  for (const std::string& problem : security_.problems(now_ms)) {
    log_warning("{}", problem);
    warned_of_expiry_ms_ = now_ms;
  }
}

task<void> NodeListeners::join() {
  co_await settle();
  co_await watch_.stop();
}

void NodeListeners::close() {
  of_broker_.close();
  of_controller_.close();
}

}  // namespace moldau::server
