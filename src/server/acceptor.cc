#include "server/acceptor.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "base/letter_case.h"
#include "base/log.h"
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

// The state that listeners and tickets share. Tickets may outlive the acceptor.
struct Acceptor::State {
  State(runtime::Shard& shard, MetricRegistry& metrics)
      : home(shard),
        quotas(0),
        refused(metrics.counter("moldau_connections_refused_total",
                                "Connections rejected by a per-IP connection limit or connection rate quota.")),
        closed_for_others(metrics.counter("moldau_connections_closed_for_others_total",
                                          "Idle connections closed because the node exceeded max.connections.")) {
    const auto held = [&metrics](const char* bound) {
      return &metrics.counter("moldau_connections_held_total",
                              "Number of times new connections were delayed, by the limit that was reached.",
                              {{"bound", bound}});
    };
    of_bound[static_cast<size_t>(Bound::node)] = held("node");
    of_bound[static_cast<size_t>(Bound::listener)] = held("listener");
    of_bound[static_cast<size_t>(Bound::rate)] = held("rate");
  }

  void release(size_t listener, const std::string& host) {
    quotas.release(listener, host);
    closing = false;
    for (runtime::Listener* waiting : open) waiting->look_again();
    close_excess();
  }
  void close_excess() {
    if (closing || !quotas.has_excess() || !close_one) return;
    closing = true;
    closed_for_others.add();
    close_one();
  }

  runtime::Shard& home;
  ConnectionQuotas quotas;
  Counter& refused;
  Counter& closed_for_others;
  Counter* of_bound[4] = {};
  std::vector<runtime::Listener*> open;
  std::function<void()> close_one;
  bool closing = false;  // close_one() is pending, so do not close another connection until a slot is released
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
class Acceptor::Door final : public runtime::Admission {
 public:
  Door(std::shared_ptr<State> state, size_t listener, std::string name)
      : state_(std::move(state)), listener_(listener), name_(std::move(name)) {}

  [[nodiscard]] int64_t wait_us() override {
    const ConnectionQuotas::Wait wait = state_->quotas.wait(listener_, state_->home.now_us());
    if (wait.bound != std::exchange(bound_, wait.bound) && wait.bound != Bound::none) {
      state_->of_bound[static_cast<size_t>(wait.bound)]->add();
      say(wait.bound);
    }
    if (wait.bound == Bound::none) return 0;
    return wait.bound == Bound::rate ? wait.for_us : until_told;
  }

  [[nodiscard]] std::shared_ptr<void> admit(const runtime::Address& peer) override {
    if (!state_->quotas.admit(listener_, peer.host, state_->home.now_us())) {
      state_->refused.add();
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
  void say(Bound bound) {
    if (state_->home.now_us() < state_->next_log_us) return;
    state_->next_log_us = state_->home.now_us() + log_interval_us;
    const char* key = bound == Bound::rate   ? "max.connection.creation.rate"
                      : bound == Bound::node ? "max.connections, moldau.connections.max or ulimit -n"
                                             : "max.connections for this listener";
    log_warning("delaying new connections on listener {}: reached the limit set by {} ({} connections are open)", name_,
                key, state_->quotas.total());
  }

  std::shared_ptr<State> state_;
  size_t listener_;
  std::string name_;
  Bound bound_ = Bound::none;
};

Acceptor::Ticket::Ticket(std::shared_ptr<State> state, size_t listener, std::string host)
    : state_(std::move(state)), listener_(listener), host_(std::move(host)) {}
Acceptor::Ticket::~Ticket() {
  runtime::Shard& home = state_->home;
  home.post(
      [state = std::move(state_), listener = listener_, host = std::move(host_)] { state->release(listener, host); });
}

Acceptor::Acceptor(runtime::Environment& environment, const metadata::NodeConfig& config, MetricRegistry& metrics,
                   Serve serve)
    : environment_(environment),
      config_(config),
      serve_(std::move(serve)),
      state_(std::make_shared<State>(*environment.shards().front(), metrics)) {}

Acceptor::~Acceptor() { close(); }

Acceptor::Door* Acceptor::find(std::string_view listener_name) const {
  const auto found = std::ranges::find(doors_, listener_name, &Door::name);
  return found == doors_.end() ? nullptr : found->get();
}

Outcome Acceptor::bind(Door& door, const metadata::ListenerEndpoint& endpoint, const std::string& host) {
  const metadata::NetworkConfig& network = config_.network;
  auto listener = environment_.network().listen(
      {host, endpoint.port},
      [serve = serve_, name = endpoint.name](std::unique_ptr<runtime::Connection> connection) {
        serve(std::move(connection), name);
      },
      {.admission = &door,
       .send_buffer_bytes = network.socket_send_buffer_bytes,
       .receive_buffer_bytes = network.socket_receive_buffer_bytes,
       .backlog = network.socket_listen_backlog_size});
  if (!listener)
    return fail(fmt::format("listeners: {}://{}:{}: {}{}", endpoint.name, endpoint.host, endpoint.port,
                            listener.error().message(), advice_for(listener.error().error_number)));
  door.listener = std::move(*listener);
  door.endpoint = endpoint;
  door.bound_host = host;
  door.endpoint.port = door.listener->address().port;
  state_->open.push_back(door.listener.get());
  return {};
}

void Acceptor::unbind(Door& door) {
  if (door.listener == nullptr) return;
  std::erase(state_->open, door.listener.get());
  door.listener->close();
  door.listener.reset();
}

Outcome Acceptor::listen(const metadata::ListenerEndpoint& endpoint, const std::vector<std::string>& hosts) {
  MOLDAU_ASSERT(!hosts.empty());
  Door* door = find(endpoint.name);
  if (door == nullptr) door = doors_.emplace_back(std::make_unique<Door>(state_, doors_.size(), endpoint.name)).get();
  const bool moves = door->listener != nullptr;
  metadata::ListenerEndpoint next = endpoint;
  if (moves && next.port == 0) next.port = door->endpoint.port;
  unbind(*door);  // first, because the new socket may need the old one's port
  Outcome bound;
  for (const std::string& host : hosts)
    if ((bound = bind(*door, next, host))) return bound;
  if (moves) (void)bind(*door, metadata::ListenerEndpoint(door->endpoint), std::string(door->bound_host));
  return bound;
}

void Acceptor::close(std::string_view listener_name) {
  if (Door* door = find(listener_name)) unbind(*door);
}

static ConnectionLimits connection_limits(const metadata::EffectiveConfig& effective,
                                          const std::vector<std::string>& listener_names,
                                          const metadata::NodeConfig& config) {
  const auto number = [&effective](std::string_view key) {
    return static_cast<int32_t>(metadata::node_integer(effective, key));
  };
  ConnectionLimits limits;
  limits.max_connections = std::min(number("max.connections"), config.own.connections_max);
  limits.max_creation_rate_per_s = number("max.connection.creation.rate");
  limits.max_connections_per_ip = number("max.connections.per.ip");
  for (const auto& [host, most] :
       metadata::parse_ip_overrides(metadata::node_text(effective, "max.connections.per.ip.overrides")))
    limits.max_connections_per_ip_overrides[host] = most;
  for (const std::string& listener_name : listener_names) {
    const auto of_listener = [&](std::string_view key) {
      const std::string name = fmt::format("listener.name.{}.{}", lower_case(listener_name), key);
      const std::string* text = metadata::find_given(effective, name);
      return static_cast<int32_t>(text == nullptr ? no_limit
                                                  : metadata::parse_integer(*text, 0, no_limit).value_or(no_limit));
    };
    limits.listeners.push_back({.max_connections = of_listener("max.connections"),
                                .max_creation_rate_per_s = of_listener("max.connection.creation.rate"),
                                .is_protected = listener_name == config.network.inter_broker_listener_name});
  }
  return limits;
}

static void add_rates_of_addresses(ConnectionLimits& limits, const quotas::ClientQuotas& quotas) {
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
  for (const auto& door : doors_) names.push_back(door->name());
  ConnectionLimits limits = connection_limits(effective, names, config_);
  add_rates_of_addresses(limits, quotas);
  // A listener that brokers share with all clients is not exempt from the limits.
  if (state_->open.size() == 1)
    for (ConnectionLimits::OfListener& listener : limits.listeners) listener.is_protected = false;
  const size_t possible = std::min(runtime::DescriptorBudget::of(environment_.descriptor_limit()).connections,
                                   environment_.memory_plan().connections);
  limits.max_connections =
      static_cast<int32_t>(std::min<size_t>(static_cast<size_t>(limits.max_connections), possible));
  state_->quotas.set_limits(std::move(limits));
  for (runtime::Listener* listener : state_->open) listener->look_again();
  state_->close_excess();
}

void Acceptor::on_excess(std::function<void()> close_one) { state_->close_one = std::move(close_one); }

void Acceptor::close() {
  state_->close_one = nullptr;
  for (const auto& door : doors_) unbind(*door);
}

std::optional<Acceptor::Binding> Acceptor::binding(std::string_view listener_name) const {
  const Door* door = find(listener_name);
  if (door == nullptr || door->listener == nullptr) return std::nullopt;
  return Binding{door->endpoint, door->listener->address()};
}

}  // namespace moldau::server
