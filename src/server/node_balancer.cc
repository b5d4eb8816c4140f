#include "server/node_balancer.h"

#include <fmt/format.h>

#include <utility>

#include "balancer/continuous_balancer.h"
#include "base/log.h"
#include "base/text.h"
#include "protocol/node_identity.h"

namespace moldau::server {

using runtime::task;

namespace {

constexpr int64_t balancer_standby_interval_ms = 500;
constexpr int64_t balancer_blocked_timeout_ms = 30'000;  // shorter pauses, as for a restart, are only logged

struct BalancerSettings : balancer::BalancerOptions {
  int64_t interval_ms = 0;
};

BalancerSettings balancer_settings(const metadata::EffectiveConfig& config) {
  BalancerSettings settings;
  settings.is_enabled = config.get<"moldau.balancer.enable">();
  settings.interval_ms = config.get<"moldau.balancer.interval.ms">();
  settings.policy = {.max_disk_percent = static_cast<int32_t>(config.get<"moldau.balancer.max.disk.percent">()),
                     .broker_timeout_ms = config.get<"moldau.balancer.broker.timeout.ms">(),
                     .cooldown_ms = config.get<"moldau.balancer.cooldown.ms">()};
  settings.limits = {.max_moves = static_cast<int32_t>(config.get<"moldau.balancer.max.moves">()),
                     .bytes_per_second = config.get<"moldau.balancer.bytes.per.second">()};
  return settings;
}

bool has_controller_throttle(const metadata::MetadataImage& image) {
  client::ConfigEntries defaults;
  for (const auto& [key, value] : image.find_configs(metadata::ResourceType::broker, "")) defaults[key].value = value;
  return balancer::throttle_owner(defaults) == balancer::Owner::controller;
}

// A combined node connects like any broker. A dedicated controller has credentials only for the controller listener,
// so it needs a broker listener with the same security protocol, or with none.
std::optional<client::ClusterOptions> broker_client_options(const replicas::Replicas& replicas,
                                                            const NodeSecurity& security, LeaderEpoch epoch) {
  const metadata::NodeConfig& node = replicas.config;
  std::string listener = node.is_broker
                             ? node.network.inter_broker_listener_name
                             : upper_case(metadata::node_value<"inter.broker.listener.name">(replicas.static_config));

  client::ClusterOptions options{.bootstrap = {}, .retry_timeout_ms = 1000};
  options.connection = {.client_id = fmt::format("{}{}", protocol::balancer_client_id_prefix, epoch.value()),
                        .connect_timeout_ms = 3000,
                        .request_timeout_ms = 10'000,
                        .is_node = true};
  for (const auto& [id, broker] : replicas.first_shard().image->brokers)
    for (const metadata::Endpoint& endpoint : broker->endpoints) {
      if (broker->fenced || (!listener.empty() && endpoint.name != listener)) continue;
      const auto protocol = static_cast<metadata::SecurityProtocol>(endpoint.security_protocol);
      if (node.is_broker)
        options.connection.security = security.to_brokers();
      else if (protocol == node.network.controller_protocol)
        options.connection.security = security.to_controllers();
      else if (protocol != metadata::SecurityProtocol::plaintext)
        continue;
      listener = endpoint.name;
      options.bootstrap.insert(id == node.node_id.value() ? options.bootstrap.begin() : options.bootstrap.end(),
                               runtime::Address{endpoint.host, endpoint.port});
    }
  return options.bootstrap.empty() ? std::nullopt : std::optional(std::move(options));
}

}  // namespace

struct NodeBalancer::Session {
  Session(runtime::Environment& environment, client::ClusterOptions options, LeaderEpoch quorum_epoch)
      : epoch(quorum_epoch), cluster(std::in_place, environment, std::move(options)) {}

  const LeaderEpoch epoch;  // in any other, a different controller may have changed the moves and the throttle
  std::optional<client::Cluster> cluster;  // never empty; replaced in place, so that `balancer` keeps its state
  balancer::ContinuousBalancer balancer{*cluster};
  bool has_failed = false;
};

NodeBalancer::NodeBalancer(replicas::Replicas& replicas, quorum::ControllerChannel& controller,
                           const NodeSecurity& security)
    : replicas_(replicas), controller_(controller), security_(security) {}

NodeBalancer::~NodeBalancer() = default;

task<void> NodeBalancer::start() {
  is_started_ = replicas_.config.is_controller;
  wake();
  return runtime::ready();
}

void NodeBalancer::request_stop() {
  is_started_ = false;
  if (session_) session_->cluster->cancel();
  woken_.notify_all();
}

task<void> NodeBalancer::broker_settings_changed(const metadata::MetadataImage& image) {
  const bool is_enabled = balancer_settings(replicas_.effective_config(image)).is_enabled;
  has_throttle_ = has_controller_throttle(image);
  if (std::exchange(is_enabled_, is_enabled) != is_enabled || !is_looping_) wake();
  return runtime::ready();
}

bool NodeBalancer::has_work() const {
  return is_started_ && (is_enabled_ || has_throttle_ || (session_ && !session_->balancer.is_idle()));
}

void NodeBalancer::wake() {
  woken_.notify_all();
  if (has_work() && !std::exchange(is_looping_, true)) loop_.spawn(run());
}

task<void> NodeBalancer::run() {
  while (has_work()) {
    int64_t delay_ms = balancer_standby_interval_ms;
    const std::optional<LeaderEpoch> epoch = controller_.active_epoch();
    if (!epoch || (session_ && session_->epoch != epoch))
      co_await close_session();
    else
      delay_ms = co_await poll(*epoch);
    if (has_work()) co_await woken_.wait_until(runtime::Shard::current().now_us() + delay_ms * 1000);
    if (!has_work()) co_await close_session();
  }
  is_looping_ = false;
}

task<int64_t> NodeBalancer::poll(LeaderEpoch epoch) {
  const BalancerSettings settings = balancer_settings(replicas_.effective_config(*replicas_.first_shard().image));
  auto options = broker_client_options(replicas_, security_, epoch);
  if (!options) {
    report(
        "no running broker has a listener that this controller can use. Set inter.broker.listener.name on the "
        "controller to a broker listener with the security protocol of the controller listener");
    co_return settings.interval_ms;
  }
  if (!session_)
    session_ = std::make_unique<Session>(replicas_.environment, std::move(*options), epoch);
  else if (session_->has_failed)
    session_->cluster.emplace(replicas_.environment, std::move(*options));  // the brokers' addresses may have changed
  const auto blocker = co_await session_->balancer.poll(settings);
  session_->has_failed = !blocker;
  if (!blocker) {
    if (is_started_ && controller_.active_epoch() == epoch)
      report(
          fmt::format("{}. The controller must be able to reach the brokers' listener (inter.broker.listener.name) as "
                      "one of super.users",
                      blocker.error().message));
    co_await session_->cluster->close();
  } else {
    report(*blocker ? fmt::format("{}. {}", (*blocker)->message, (*blocker)->advice) : "");
  }
  if (session_->balancer.is_idle()) co_return settings.interval_ms;
  co_return std::min(settings.interval_ms, balancer::poll_interval_ms(replicas_.first_shard().image->partition_count));
}

task<void> NodeBalancer::close_session() {
  report("");
  if (const std::unique_ptr<Session> session = std::move(session_)) co_await session->cluster->close();
}

void NodeBalancer::report(std::string blocker) {
  const int64_t now_ms = runtime::Shard::current().now_ms();
  if (blocker.empty() || blocker_.empty()) blocked_since_ms_ = now_ms;
  if (!blocker.empty() && blocker != blocker_) log_warning("balancer: blocked: {}", blocker);
  blocker_ = std::move(blocker);
  const bool is_lasting = now_ms - blocked_since_ms_ >= balancer_blocked_timeout_ms;
  problem_.with([&](std::string& text) { text = is_lasting ? "the balancer is blocked: " + blocker_ : ""; });
}

std::vector<std::string> NodeBalancer::problems(const metadata::MetadataImage*) const {
  return problem_.with([](const std::string& text) { return std::vector(text.empty() ? 0 : 1, text); });
}

task<std::vector<MetricFamily>> NodeBalancer::collect_metrics() {
  MetricFamilies families;
  families.gauge("moldau_balancer_remaining_moves", "Moves of the balancer's current plan that have not completed.")
      .add(session_ ? session_->balancer.remaining_moves() : 0);
  families.gauge("moldau_balancer_blocked", "1 if the balancer is paused or cannot reach its goals.")
      .add(!blocker_.empty());
  co_return families.take();
}

}  // namespace moldau::server
