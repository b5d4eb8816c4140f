#include "server/node_security.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>

#include "base/letter_case.h"
#include "base/log.h"
#include "client/make_credentials.h"
#include "sasl/jaas.h"
#include "security/make_sasl_listener.h"

namespace moldau::server {

using runtime::task;
using Done = result<void, std::string>;

static constexpr int64_t look_interval_ms = 10'000;
static constexpr int64_t ms_per_day = 86'400'000;
static constexpr int64_t warned_days = 30;

using ListenersByName = std::map<std::string, ListenerSecurity, std::less<>>;

// As in Kafka, clients that log in with SASL need a certificate only if the listener's own settings ask for one.
static tls::Settings settings_of(metadata::ConfigMap config, std::string_view listener_name,
                                 const ListenersByName& listeners) {
  const auto listener = listeners.find(listener_name);
  if (listener != listeners.end() && uses_sasl(listener->second.protocol)) config.erase("ssl.client.auth");
  return tls::Settings(config, fmt::format("listener.name.{}.", lower_case(listener_name)));
}

NodeSecurity::Peers NodeSecurity::peers(const std::string& listener_name, metadata::SecurityProtocol protocol) {
  client::Security security;
  if (uses_tls(protocol)) security.tls = std::make_shared<tls::Context>(tls::Side::client);
  if (uses_sasl(protocol)) security.credentials = std::make_shared<client::Credentials>();
  return {listener_name, std::make_shared<const client::Security>(std::move(security))};
}

static metadata::SecurityProtocol inter_broker_protocol(const metadata::NetworkConfig& network) {
  const auto found = std::ranges::find(network.advertised_listeners, network.inter_broker_listener_name,
                                       &metadata::ListenerEndpoint::name);
  return found == network.advertised_listeners.end() ? metadata::SecurityProtocol::plaintext : found->protocol;
}

NodeSecurity::NodeSecurity(const metadata::NetworkConfig& network, std::function<std::string()> cluster_id)
    : cluster_id_(std::move(cluster_id)),
      advertised_(network.advertised_listeners),
      to_brokers_(peers(network.inter_broker_listener_name, inter_broker_protocol(network))),
      to_controllers_(peers(network.controller_listener_name, network.controller_protocol)) {
  for (const auto* all : {&network.listeners, &network.controller_listeners})
    for (const metadata::ListenerEndpoint& each : *all) {
      ListenerSecurity& security = listeners_[each.name];
      security.protocol = each.protocol;
      if (uses_tls(each.protocol)) security.tls = std::make_shared<tls::Context>(tls::Side::server);
    }
}

const ListenerSecurity& NodeSecurity::of(std::string_view listener_name) const {
  const auto found = listeners_.find(listener_name);
  MOLDAU_ASSERT(found != listeners_.end());
  return found->second;
}

static constexpr std::string_view mapping_key = "ssl.principal.mapping.rules";

static std::string mapping_rules(const tls::Settings& settings) {
  const std::string* rules = settings.find(mapping_key);
  return rules == nullptr ? "DEFAULT" : *rules;
}

// How this node logs in at a listener of other nodes.
static result<client::Credentials, std::string> credentials_for(const metadata::ConfigMap& config,
                                                                std::string_view listener_name,
                                                                std::string_view mechanism_key) {
  const std::string mechanism = metadata::node_text(config, mechanism_key);
  MOLDAU_TRY(
      const sasl::LoginModule login,
      security::read_login(config, listener_name, mechanism,
                           fmt::format("so this node could not log in at others ({}={})", mechanism_key, mechanism)));
  auto credentials =
      client::make_credentials(mechanism, login, security::sasl_settings(config, listener_name, mechanism));
  if (!credentials) return fail(fmt::format("listener {}: {}", listener_name, credentials.error()));
  return credentials;
}

std::vector<NodeSecurity::Loadable> NodeSecurity::loadable() const {
  std::vector<Loadable> all;
  for (const auto& [name, security] : listeners_)
    if (security.tls != nullptr) all.push_back({name, security.tls.get(), tls::Side::server, "for clients"});
  for (const Peers* peers : {&to_brokers_, &to_controllers_})
    if (peers->security->tls != nullptr)
      all.push_back({peers->listener_name, peers->security->tls.get(), tls::Side::client, "for other nodes"});
  return all;
}

task<Done> NodeSecurity::load_sasl(runtime::Environment& environment, const metadata::ConfigMap& config) {
  identity_providers_ = std::make_unique<IdentityProviders>(environment);
  for (auto& [name, listener] : listeners_) {
    if (!uses_sasl(listener.protocol)) continue;
    MOLDAU_CO_CHECK(co_await identity_providers_->start(config, name));
    const security::SaslSurroundings node{.wall_clock_ms = [&environment] { return environment.wall_clock_ms(); },
                                          .begin_oauthbearer = identity_providers_->begin_at(name)};
    MOLDAU_CO_TRY(listener.sasl, security::make_sasl_listener(config, name, cluster_id_, node));
  }
  for (const auto& [peers, key] : {std::pair(&to_brokers_, "sasl.mechanism.inter.broker.protocol"),
                                   std::pair(&to_controllers_, "sasl.mechanism.controller.protocol")}) {
    const auto own = listeners_.find(peers->listener_name);
    if (own != listeners_.end() && own->second.sasl != nullptr)
      MOLDAU_CO_CHECK(
          security::check_mechanism_of_nodes(*own->second.sasl, own->first, key, metadata::node_text(config, key)));
  }
  if (to_brokers_.security->credentials != nullptr) {
    MOLDAU_CO_TRY(*to_brokers_.security->credentials,
                  credentials_for(config, to_brokers_.listener_name, "sasl.mechanism.inter.broker.protocol"));
  }
  if (to_controllers_.security->credentials != nullptr) {
    MOLDAU_CO_TRY(*to_controllers_.security->credentials,
                  credentials_for(config, to_controllers_.listener_name, "sasl.mechanism.controller.protocol"));
  }
  co_return Done{};
}

task<Done> NodeSecurity::load(runtime::Environment& environment, const metadata::ConfigMap& config) {
  MOLDAU_CO_CHECK(co_await load_sasl(environment, config));
  for (auto& [name, listener] : listeners_) {
    if (listener.tls == nullptr) continue;
    const tls::Settings settings = settings_of(config, name, listeners_);
    listener.mapping_rules = mapping_rules(settings);
    auto mapping = security::PrincipalMapping::parse(listener.mapping_rules);
    if (!mapping) co_return fail(fmt::format("{}: {}", settings.name(mapping_key), mapping.error()));
    listener.certificate_names = *std::move(mapping);
  }
  for (const Loadable& each : loadable())
    MOLDAU_CO_CHECK(co_await each.context->load(environment, settings_of(config, each.listener_name, listeners_)));
  config_ = config;
  for (const metadata::ListenerEndpoint& listener : advertised_)
    if (const auto& context = of(listener.name).tls; context != nullptr && !context->names(listener.host))
      log_warning(
          "clients will refuse the certificate of listener {}: it does not name {}, which advertised.listeners tells "
          "them to use",
          listener.name, listener.host);
  co_return Done{};
}

void NodeSecurity::watch(runtime::Environment& environment) {
  if (loadable().empty()) return;
  const auto look = [this, &environment]() -> task<void> {
    co_await update(environment, config_);
    warn_of_expiry(environment.wall_clock_ms());
  };
  warn_of_expiry(environment.wall_clock_ms());
  watch_.every(look_interval_ms, look);
}

void NodeSecurity::warn_of_expiry(int64_t now_ms) {
  if (now_ms - warned_ms_ < ms_per_day) return;
  for (const std::string& problem : problems(now_ms)) {
    log_warning("{}", problem);
    warned_ms_ = now_ms;
  }
}

std::vector<std::string> NodeSecurity::problems(int64_t now_ms) const {
  std::vector<std::string> all;
  for (const auto& [name, listener] : listeners_) {
    const auto expires_s = listener.tls == nullptr ? std::nullopt : listener.tls->expires_s();
    if (!expires_s || *expires_s * 1000 - now_ms > warned_days * ms_per_day) continue;
    all.push_back(fmt::format("the certificate of listener {} {} on {:%Y-%m-%d}: replace the file of its key store",
                              name, *expires_s * 1000 < now_ms ? "expired" : "expires", fmt::gmtime(*expires_s)));
  }
  return all;
}

MetricFamily NodeSecurity::describe() const {
  MetricFamily family{.name = "moldau_certificate_expiry_seconds",
                      .help = "When a listener's certificate expires, in seconds since 1970.",
                      .kind = MetricKind::gauge,
                      .samples = {}};
  for (const auto& [name, listener] : listeners_)
    if (const auto expires_s = listener.tls == nullptr ? std::nullopt : listener.tls->expires_s())
      family.samples.push_back({.labels = {{"listener", name}}, .value = static_cast<double>(*expires_s)});
  return family;
}

task<Done> NodeSecurity::check(runtime::Environment& environment, const metadata::ConfigMap& config) const {
  for (const auto& [name, listener] : listeners_) {
    const tls::Settings settings = settings_of(config, name, listeners_);
    if (listener.tls != nullptr && mapping_rules(settings) != listener.mapping_rules)
      co_return fail(fmt::format("{} cannot be changed while this node runs: set it in the file and start again",
                                 settings.name(mapping_key)));
  }
  for (const Loadable& each : loadable()) {
    tls::Context trial(each.side);
    MOLDAU_CO_CHECK(co_await trial.load(environment, settings_of(config, each.listener_name, listeners_)));
  }
  co_return Done{};
}

task<void> NodeSecurity::update(runtime::Environment& environment, metadata::ConfigMap config) {
  const runtime::Mutex::Held turn = co_await loading_.lock();
  config_ = std::move(config);
  for (const Loadable& each : loadable()) {
    tls::Settings settings = settings_of(config_, each.listener_name, listeners_);
    if (co_await each.context->is_current(environment.files(), settings)) continue;
    if (const auto loaded = co_await each.context->load(environment, std::move(settings)))
      log_info("listener {} has new certificates {}", each.listener_name, each.purpose);
    else
      log_error("listener {} keeps its old certificates {}: {}", each.listener_name, each.purpose, loaded.error());
  }
}

task<void> NodeSecurity::stop() {
  co_await watch_.stop();
  if (identity_providers_ != nullptr) co_await identity_providers_->stop();
}

}  // namespace moldau::server
