#include "server/network/acceptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "base/text.h"
#include "metadata/config/config_map.h"
#include "metadata/config/config_value.h"
#include "metadata/config/ip_overrides.h"
#include "runtime/descriptor_budget.h"

namespace moldau::server {

using Outcome = result<void, std::string>;

static constexpr int64_t log_interval_us = 60'000'000;

// Advice for the operator when a listener cannot be bound.
static const char* advice_for(int error_number) {
  switch (error_number) {
    case EADDRINUSE:
      return ". Another process is using this port (find it with `ss -ltnp`): stop it, or give this listener another "
             "port";
    case EADDRNOTAVAIL:
      return ". This machine does not have that address: set listeners to a local address, and advertised.listeners to "
             "the one that clients connect to";
    case EACCES:
      return ". Ports below 1024 need special privileges: choose a higher port";
    default:
      return "";
  }
}

static std::string describe_error(const metadata::ListenerEndpoint& endpoint, const runtime::IoError& error) {
  return fmt::format("listeners: {}://{}:{}: {}{}", endpoint.name, endpoint.host, endpoint.port, error.message(),
                     advice_for(error.error_number));
}

// The state that listeners and connection tickets share. Tickets may outlive the acceptor.
struct Acceptor::State {
  State(runtime::Shard& shard, MetricRegistry& metrics)
      : owner_shard(shard),
        quotas(0),
        rejected(metrics.counter("moldau_connections_refused_total",
                                 "Connections rejected by a per-IP connection limit or connection rate quota.")),
        evicted(metrics.counter("moldau_connections_closed_for_others_total",
                                "Idle connections closed because the node exceeded max.connections.")) {
    const auto delay_counter = [&metrics](const char* bound) {
      return &metrics.counter("moldau_connections_held_total",
                              "Number of times new connections were delayed, by the limit that was reached.",
                              {{"bound", bound}});
    };
    delay_counters[static_cast<size_t>(LimitKind::node)] = delay_counter("node");
    delay_counters[static_cast<size_t>(LimitKind::listener)] = delay_counter("listener");
    delay_counters[static_cast<size_t>(LimitKind::rate)] = delay_counter("rate");
  }

  void release(size_t listener, const std::string& host) {
    quotas.release(listener, host);
    closing = false;
    for (runtime::Listener* waiting : open_listeners) waiting->recheck_admission();
    close_excess();
  }
  void close_excess() {
    if (closing || !quotas.exceeds_max_connections() || !close_one) return;
    closing = true;
    evicted.add();
    close_one();
  }

  runtime::Shard& owner_shard;
  ConnectionQuotas quotas;
  Counter& rejected;
  Counter& evicted;
  Counter* delay_counters[4] = {};
  std::vector<runtime::Listener*> open_listeners;
  std::function<void()> close_one;
  bool closing = false;  // close_one() is pending, so do not close another connection until a slot is released
  bool is_paused = false;
  int64_t next_log_us = 0;
};

// Holds a connection's slot in the quotas.
class Acceptor::Ticket {
 public:
  Ticket(std::shared_ptr<State> state, size_t listener, std::string host);
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;
  ~Ticket();

 private:
  std::shared_ptr<State> state_;
  size_t listener_;
  std::string host_;
};

// One listener with its admission control.
class Acceptor::ListenerEntry final : public runtime::Admission {
 public:
  ListenerEntry(std::shared_ptr<State> state, size_t listener, std::string name)
      : state_(std::move(state)), listener_(listener), name_(std::move(name)) {}

  [[nodiscard]] int64_t wait_us() override {
    if (state_->is_paused) return until_notified;
    const ConnectionQuotas::Wait wait = state_->quotas.wait(listener_, state_->owner_shard.now_us());
    if (wait.limit_kind != std::exchange(limit_kind_, wait.limit_kind) && wait.limit_kind != LimitKind::none) {
      state_->delay_counters[static_cast<size_t>(wait.limit_kind)]->add();
      log_limit_reached(wait.limit_kind);
    }
    if (wait.limit_kind == LimitKind::none) return 0;
    return wait.limit_kind == LimitKind::rate ? wait.delay_us : until_notified;
  }

  [[nodiscard]] std::shared_ptr<void> admit(const runtime::Address& peer) override {
    if (!state_->quotas.admit(listener_, peer.host, state_->owner_shard.now_us())) {
      state_->rejected.add();
      return nullptr;
    }
    auto ticket = std::make_shared<Ticket>(state_, listener_, peer.host);
    state_->close_excess();
    return ticket;
  }

  [[nodiscard]] const std::string& name() const { return name_; }

  std::unique_ptr<runtime::Listener> listener;  // null while closed
  metadata::ListenerEndpoint endpoint;          // the listener's endpoint, with the bound port
  std::string bound_host;

 private:
  void log_limit_reached(LimitKind limit_kind) {
    if (state_->owner_shard.now_us() < state_->next_log_us) return;
    state_->next_log_us = state_->owner_shard.now_us() + log_interval_us;
    const char* key = limit_kind == LimitKind::rate   ? "max.connection.creation.rate"
                      : limit_kind == LimitKind::node ? "max.connections, moldau.connections.max or ulimit -n"
                                                      : "max.connections for this listener";
    log_warning("delaying new connections on listener {}: reached the limit set by {} ({} connections are open)", name_,
                key, state_->quotas.total());
  }

  std::shared_ptr<State> state_;
  size_t listener_;
  std::string name_;
  LimitKind limit_kind_ = LimitKind::none;
};

Acceptor::Ticket::Ticket(std::shared_ptr<State> state, size_t listener, std::string host)
    : state_(std::move(state)), listener_(listener), host_(std::move(host)) {}
Acceptor::Ticket::~Ticket() {
  runtime::Shard& owner_shard = state_->owner_shard;
  owner_shard.post(
      [state = std::move(state_), listener = listener_, host = std::move(host_)] { state->release(listener, host); });
}

Acceptor::Acceptor(runtime::Environment& environment, const metadata::NodeConfig& config, MetricRegistry& metrics,
                   ConnectionHandler serve)
    : environment_(environment),
      config_(config),
      serve_(std::move(serve)),
      state_(std::make_shared<State>(*environment.shards().front(), metrics)) {}

Acceptor::~Acceptor() { close(); }

Acceptor::ListenerEntry* Acceptor::find(std::string_view listener_name) const {
  const auto found = std::ranges::find(entries_, listener_name, &ListenerEntry::name);
  return found == entries_.end() ? nullptr : found->get();
}

Outcome Acceptor::bind(ListenerEntry& entry, const metadata::ListenerEndpoint& endpoint, const std::string& host) {
  const metadata::NetworkConfig& network = config_.network;
  auto listener = environment_.network().listen(
      {host, endpoint.port},
      [serve = serve_, name = endpoint.name](std::unique_ptr<runtime::Connection> connection) {
        serve(std::move(connection), name);
      },
      {.admission = &entry,
       .send_buffer_bytes = network.socket_send_buffer_bytes,
       .receive_buffer_bytes = network.socket_receive_buffer_bytes,
       .backlog = network.socket_listen_backlog_size,
       .is_deferred = !is_started_});
  if (!listener) return fail(describe_error(endpoint, listener.error()));
  entry.listener = std::move(*listener);
  entry.endpoint = endpoint;
  entry.bound_host = host;
  entry.endpoint.port = entry.listener->address().port;
  state_->open_listeners.push_back(entry.listener.get());
  return {};
}

void Acceptor::unbind(ListenerEntry& entry) {
  if (entry.listener == nullptr) return;
  std::erase(state_->open_listeners, entry.listener.get());
  entry.listener->close();
  entry.listener.reset();
}

Outcome Acceptor::listen(const metadata::ListenerEndpoint& endpoint, const std::vector<std::string>& hosts) {
  MOLDAU_ASSERT(!hosts.empty());
  ListenerEntry* entry = find(endpoint.name);
  if (entry == nullptr)
    entry = entries_.emplace_back(std::make_unique<ListenerEntry>(state_, entries_.size(), endpoint.name)).get();
  const bool is_rebind = entry->listener != nullptr;
  metadata::ListenerEndpoint next = endpoint;
  if (is_rebind && next.port == 0) next.port = entry->endpoint.port;
  unbind(*entry);  // unbind first, because the new socket may need the same port
  Outcome bound;
  for (const std::string& host : hosts)
    if ((bound = bind(*entry, next, host))) return bound;
  if (is_rebind) (void)bind(*entry, metadata::ListenerEndpoint(entry->endpoint), std::string(entry->bound_host));
  return bound;
}

Outcome Acceptor::start() {
  is_started_ = true;
  for (const auto& entry : entries_) {
    if (entry->listener == nullptr) continue;
    if (const auto started = entry->listener->start(); !started)
      return fail(describe_error(entry->endpoint, started.error()));
  }
  return {};
}

void Acceptor::pause() { state_->is_paused = true; }

void Acceptor::close(std::string_view listener_name) {
  if (ListenerEntry* entry = find(listener_name)) unbind(*entry);
}

static ConnectionLimits connection_limits(const metadata::EffectiveConfig& effective,
                                          const std::vector<std::string>& listener_names,
                                          const metadata::NodeConfig& config) {
  const auto number = [&effective](std::string_view key) {
    return static_cast<int32_t>(metadata::node_integer(effective.unparsed(), key));
  };
  ConnectionLimits limits;
  limits.max_connections = std::min(number("max.connections"), config.extensions.connections_max);
  limits.max_creation_rate_per_s = number("max.connection.creation.rate");
  limits.max_connections_per_ip = number("max.connections.per.ip");
  for (const auto& [host, limit] : metadata::parse_ip_overrides(effective.get<"max.connections.per.ip.overrides">()))
    limits.max_connections_per_ip_overrides[host] = limit;
  for (const std::string& listener_name : listener_names) {
    const auto listener_limit = [&](std::string_view key) {
      const std::string name = fmt::format("listener.name.{}.{}", lower_case(listener_name), key);
      const std::string* text = metadata::find_raw_value(effective.unparsed(), name);
      return static_cast<int32_t>(text == nullptr ? no_limit
                                                  : metadata::parse_integer(*text, 0, no_limit).value_or(no_limit));
    };
    limits.listeners.push_back({.max_connections = listener_limit("max.connections"),
                                .max_creation_rate_per_s = listener_limit("max.connection.creation.rate"),
                                .is_protected = listener_name == config.network.inter_broker_listener_name});
  }
  return limits;
}

static void add_ip_rate_quotas(ConnectionLimits& limits, const quotas::ClientQuotas& quotas) {
  for (const auto& [entity, values] : quotas) {
    const auto address = entity.find("ip");
    const auto rate = values.find(quotas::connection_creation_rate);
    if (address == entity.end() || rate == values.end()) continue;
    const auto per_s = static_cast<int32_t>(std::min<double>(rate->second, no_limit));
    if (address->second)
      limits.max_creation_rate_per_ip_overrides[*address->second] = per_s;
    else
      limits.max_creation_rate_per_ip_per_s = per_s;
  }
}

void Acceptor::set_limits(const metadata::EffectiveConfig& effective, const quotas::ClientQuotas& quotas) {
  std::vector<std::string> names;
  for (const auto& entry : entries_) names.push_back(entry->name());
  ConnectionLimits limits = connection_limits(effective, names, config_);
  add_ip_rate_quotas(limits, quotas);
  // If the inter-broker listener is the only listener, clients use it too, so it is not exempt from the node-wide
  // limits.
  if (state_->open_listeners.size() == 1)
    for (ConnectionLimits::ListenerLimits& listener : limits.listeners) listener.is_protected = false;
  const size_t resource_limit = std::min(runtime::DescriptorBudget::of(environment_.descriptor_limit()).connections,
                                         environment_.memory_plan().max_connections);
  limits.max_connections =
      static_cast<int32_t>(std::min<size_t>(static_cast<size_t>(limits.max_connections), resource_limit));
  state_->quotas.set_limits(std::move(limits));
  for (runtime::Listener* listener : state_->open_listeners) listener->recheck_admission();
  state_->close_excess();
}

void Acceptor::on_max_connections_exceeded(std::function<void()> close_one) {
  state_->close_one = std::move(close_one);
}

void Acceptor::close() {
  state_->close_one = nullptr;
  for (const auto& entry : entries_) unbind(*entry);
}

std::optional<Acceptor::Binding> Acceptor::binding(std::string_view listener_name) const {
  const ListenerEntry* entry = find(listener_name);
  if (entry == nullptr || entry->listener == nullptr) return std::nullopt;
  return Binding{entry->endpoint, entry->listener->address()};
}

}  // namespace moldau::server
