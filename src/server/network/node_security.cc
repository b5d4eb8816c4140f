#include "server/network/node_security.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"
#include "client/make_credentials.h"
#include "security/login/make_sasl_listener.h"
#include "security/sasl/jaas.h"

namespace moldau::server {

using metadata::ListenerEndpoint;
using runtime::task;
using Status = result<void, std::string>;

static constexpr int64_t expiry_warning_ms = int64_t{30} * 86'400'000;

NodeSecurity::PeerSecurity::PeerSecurity(std::string name, metadata::SecurityProtocol listener_protocol,
                                         std::string_view key)
    : listener_name(std::move(name)), protocol(listener_protocol), mechanism_key(key) {
  client::Security built;
  if (uses_tls(protocol)) built.tls = std::make_shared<tls::Context>(tls::Side::client);
  if (uses_sasl(protocol)) built.credentials = std::make_shared<client::Credentials>();
  security = std::make_shared<const client::Security>(std::move(built));
}

static metadata::SecurityProtocol inter_broker_protocol(const metadata::NetworkConfig& network) {
  const auto found = std::ranges::find(network.advertised_listeners, network.inter_broker_listener_name,
                                       &metadata::ListenerEndpoint::name);
  return found == network.advertised_listeners.end() ? metadata::SecurityProtocol::plaintext : found->protocol;
}

NodeSecurity::NodeSecurity(runtime::Environment& environment, const metadata::NetworkConfig& network,
                           std::function<std::string()> cluster_id)
    : environment_(environment),
      network_(network),
      cluster_id_(std::move(cluster_id)),
      to_brokers_(network.inter_broker_listener_name, inter_broker_protocol(network),
                  "sasl.mechanism.inter.broker.protocol"),
      to_controllers_(network.controller_listener_name, network.controller_protocol,
                      "sasl.mechanism.controller.protocol") {}

ListenerSecurityPtr NodeSecurity::for_listener(std::string_view listener_name) const {
  const auto listeners = listeners_.load();
  const auto found = listeners->find(listener_name);
  return found == listeners->end() ? nullptr : found->second;
}

bool NodeSecurity::uses_certificates() const {
  const auto listeners = listeners_.load();
  return uses_tls(to_controllers_.protocol) ||
         std::ranges::any_of(*listeners, [](const auto& entry) { return entry.second->tls != nullptr; });
}

std::vector<ListenerEndpoint> NodeSecurity::with_controllers(std::vector<ListenerEndpoint> listeners) const {
  listeners.insert(listeners.end(), network_.controller_listeners.begin(), network_.controller_listeners.end());
  return listeners;
}

// --- loading ---

// The credentials with which this node authenticates to a listener on other nodes.
static result<client::Credentials, std::string> credentials_for(const metadata::ConfigMap& config,
                                                                std::string_view listener_name,
                                                                std::string_view mechanism_key) {
  const std::string mechanism = metadata::node_string(config, mechanism_key);
  MOLDAU_TRY(const sasl::LoginModule login,
             security::read_login_module(
                 config, listener_name, mechanism,
                 fmt::format("so this node cannot authenticate to other nodes ({}={})", mechanism_key, mechanism)));
  auto credentials =
      client::make_credentials(mechanism, login, security::sasl_settings(config, listener_name, mechanism));
  if (!credentials) return fail(fmt::format("listener {}: {}", listener_name, credentials.error()));
  return credentials;
}

Status NodeSecurity::load_credentials(PeerSecurity& peers, const metadata::ConfigMap& static_config) {
  if (!uses_sasl(peers.protocol)) return {};
  if (const ListenerSecurityPtr local_listener = for_listener(peers.listener_name))
    MOLDAU_CHECK(security::check_inter_node_mechanism(*local_listener->sasl, peers.listener_name, peers.mechanism_key,
                                                      metadata::node_string(static_config, peers.mechanism_key)));
  MOLDAU_TRY(*peers.security->credentials, credentials_for(static_config, peers.listener_name, peers.mechanism_key));
  return {};
}

// Rebuilds a listener's security, keeping its current certificates.
task<Status> NodeSecurity::set_listener(ListenerEndpoint listener, const metadata::EffectiveConfig& config) {
  MOLDAU_CO_TRY(ListenerSecurity built, make_authentication(environment_, config, listener, cluster_id_));
  if (const ListenerSecurityPtr existing = for_listener(listener.name)) {
    MOLDAU_ASSERT_MSG(existing->protocol == listener.protocol, "a listener is removed before its protocol changes");
    built.tls = existing->tls;
  } else if (uses_tls(listener.protocol)) {
    built.tls = std::make_shared<tls::Context>(tls::Side::server);
    MOLDAU_CO_CHECK(
        co_await built.tls->load(environment_, tls_settings(config.unparsed(), listener.name, listener.protocol)));
  }
  if (built.jwks_cache != nullptr) MOLDAU_CO_CHECK(co_await built.jwks_cache->start());
  co_await replace(listener.name, std::make_shared<const ListenerSecurity>(std::move(built)));
  co_return Status{};
}

task<void> NodeSecurity::replace(std::string listener_name, ListenerSecurityPtr security) {
  const ListenerSecurityPtr previous = for_listener(listener_name);
  ByName next = *listeners_.load();
  if (security == nullptr)
    next.erase(listener_name);
  else
    next.insert_or_assign(listener_name, std::move(security));
  listeners_.store(std::make_shared<const ByName>(std::move(next)));
  if (previous != nullptr && previous->jwks_cache != nullptr) co_await previous->jwks_cache->stop();
}

task<void> NodeSecurity::remove(std::string listener_name) { return replace(std::move(listener_name), nullptr); }

task<Status> NodeSecurity::load(const metadata::ConfigMap& static_config) {
  const metadata::EffectiveConfig config(static_config);
  for (const ListenerEndpoint& listener : with_controllers(network_.listeners))
    MOLDAU_CO_CHECK(co_await set_listener(listener, config));
  for (PeerSecurity* peers : {&to_brokers_, &to_controllers_}) {
    peers->authentication = authentication_settings(static_config, peers->listener_name, peers->protocol);
    MOLDAU_CO_CHECK(load_credentials(*peers, static_config));
    if (const auto& context = peers->security->tls)
      MOLDAU_CO_CHECK(
          co_await context->load(environment_, tls_settings(static_config, peers->listener_name, peers->protocol)));
  }
  for (const ListenerEndpoint& listener : network_.advertised_listeners)
    if (const auto context = for_listener(listener.name)->tls;
        context != nullptr && !context->matches_host(listener.host))
      log_warning(
          "clients will reject the certificate of listener {}: it is not valid for {}, the host in "
          "advertised.listeners",
          listener.name, listener.host);
  co_return Status{};
}

// --- reconfiguration ---

Status NodeSecurity::check_inter_node_authentication(const metadata::ConfigMap& config,
                                                     std::string_view listener_name) const {
  for (const PeerSecurity* peers : {&to_brokers_, &to_controllers_}) {
    if (peers->listener_name != listener_name) continue;
    metadata::ConfigMap changed = authentication_settings(config, listener_name, peers->protocol);
    std::erase_if(changed, [peers](const auto& setting) {
      const std::string* before = metadata::find_raw_value(peers->authentication, setting.first);
      return before != nullptr && *before == setting.second;
    });
    if (!changed.empty())
      return fail(
          fmt::format("{} cannot change at run time, because nodes authenticate to each other on listener {}: set it "
                      "in the node's config file, and restart the node",
                      changed.begin()->first, listener_name));
  }
  return {};
}

task<Status> NodeSecurity::check(std::vector<ListenerEndpoint> listeners, metadata::EffectiveConfig config) const {
  for (const PeerSecurity* peers : {&to_brokers_, &to_controllers_}) {
    MOLDAU_CO_CHECK(check_inter_node_authentication(config.unparsed(), peers->listener_name));
    if (!uses_tls(peers->protocol)) continue;
    tls::Context trial(tls::Side::client);
    MOLDAU_CO_CHECK(
        co_await trial.load(environment_, tls_settings(config.unparsed(), peers->listener_name, peers->protocol)));
  }
  for (const ListenerEndpoint& listener : with_controllers(std::move(listeners))) {
    MOLDAU_CO_CHECK(make_authentication(environment_, config, listener, cluster_id_));
    if (!uses_tls(listener.protocol)) continue;
    tls::Context trial(tls::Side::server);
    MOLDAU_CO_CHECK(
        co_await trial.load(environment_, tls_settings(config.unparsed(), listener.name, listener.protocol)));
  }
  co_return Status{};
}

// Reloads the certificates if their files or settings have changed. A failed load is retried on the next call, because
// a certificate may become valid later. `purpose` is used in messages.
task<Status> NodeSecurity::reload_certificates(tls::Context& context, tls::Settings settings, std::string listener_name,
                                               std::string_view purpose) {
  if (co_await context.is_up_to_date(environment_.files(), settings)) co_return Status{};
  if (const Status loaded = co_await context.load(environment_, std::move(settings)); !loaded)
    co_return fail(
        fmt::format("listener {} keeps its old certificates {}: {}", listener_name, purpose, loaded.error()));
  log_info("listener {} has new certificates {}", listener_name, purpose);
  co_return Status{};
}

task<std::vector<std::string>> NodeSecurity::update(std::vector<ListenerEndpoint> listeners,
                                                    metadata::EffectiveConfig config) {
  std::vector<std::string> failures;
  for (const ListenerEndpoint& listener : with_controllers(std::move(listeners))) {
    const ListenerSecurityPtr existing = for_listener(listener.name);
    if (existing != nullptr && existing->tls != nullptr) {
      const Status reloaded = co_await reload_certificates(
          *existing->tls, tls_settings(config.unparsed(), listener.name, listener.protocol), listener.name,
          "for clients");
      if (!reloaded) failures.push_back(reloaded.error());
    }
    if (existing != nullptr &&
        existing->authentication == authentication_settings(config.unparsed(), listener.name, listener.protocol))
      continue;
    Status status = check_inter_node_authentication(config.unparsed(), listener.name);
    if (status) status = co_await set_listener(listener, config);
    if (!status)
      failures.push_back(fmt::format("listener {} {}: {}", listener.name,
                                     existing == nullptr ? "is not open" : "keeps its old settings", status.error()));
    else if (existing != nullptr)
      log_info("listener {} now authenticates new connections with the updated settings", listener.name);
  }
  for (const PeerSecurity* peers : {&to_brokers_, &to_controllers_}) {
    if (!uses_tls(peers->protocol)) continue;
    const Status reloaded = co_await reload_certificates(
        *peers->security->tls, tls_settings(config.unparsed(), peers->listener_name, peers->protocol),
        peers->listener_name, "for other nodes");
    if (!reloaded) failures.push_back(reloaded.error());
  }
  co_return failures;
}

task<void> NodeSecurity::stop() {
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners)
    if (listener->jwks_cache != nullptr) co_await listener->jwks_cache->stop();
}

// --- expiry ---

std::vector<std::string> NodeSecurity::problems(int64_t now_ms) const {
  std::vector<std::string> all;
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners) {
    const auto expires_s = listener->tls == nullptr ? std::nullopt : listener->tls->expires_s();
    if (!expires_s || *expires_s * 1000 - now_ms > expiry_warning_ms) continue;
    all.push_back(fmt::format("the certificate of listener {} {} on {:%Y-%m-%d}: replace its keystore file", name,
                              *expires_s * 1000 < now_ms ? "expired" : "expires", fmt::gmtime(*expires_s)));
  }
  return all;
}

MetricFamily NodeSecurity::collect_metrics() const {
  MetricFamily family{.name = "moldau_certificate_expiry_seconds",
                      .help = "Expiry time of a listener's certificate, in seconds since the Unix epoch.",
                      .kind = MetricKind::gauge};
  const auto listeners = listeners_.load();
  for (const auto& [name, listener] : *listeners)
    if (const auto expires_s = listener->tls == nullptr ? std::nullopt : listener->tls->expires_s())
      family.add(*expires_s, {{"listener", name}});
  return family;
}

}  // namespace moldau::server
