#include "quorum/broker_monitor.h"

#include <algorithm>
#include <array>
#include <cerrno>

#include "runtime/backoff.h"

namespace moldau::quorum {

using runtime::task;

static constexpr int64_t connect_timeout_ms = 2000;
static constexpr BackoffPolicy reconnect_backoff{.initial_ms = 10, .max_ms = 1000};
static constexpr int64_t renewal_interval_ms = 12'000;

void BrokerMonitor::cancel(WatchedBroker& broker) {
  broker.stop.request_stop();
  for (const auto* connection : {&broker.connection, &broker.next_connection})
    if (*connection != nullptr) (*connection)->close();
}

void BrokerMonitor::update(const metadata::MetadataImage& image) {
  if (background_.is_stopping()) return;
  std::erase_if(brokers_, [&](const auto& entry) {
    const metadata::Broker* current = image.find_broker(entry.first);
    const bool is_watched = current != nullptr && !current->fenced && current->epoch == entry.second->epoch;
    if (!is_watched) cancel(*entry.second);
    return !is_watched;
  });
  for (const auto& [id, broker] : image.brokers) {
    if (id == local_id_ || broker->fenced || broker->endpoints.empty() || brokers_.contains(id)) continue;
    const metadata::Endpoint& endpoint = broker->endpoints.front();
    const auto watched = std::make_shared<WatchedBroker>(broker->epoch, runtime::Address{endpoint.host, endpoint.port});
    brokers_.emplace(id, watched);
    background_.spawn(watch(id, watched));
    background_.spawn(renew_connection(watched));
  }
}

BrokerMonitor::State BrokerMonitor::state_of(int32_t broker, int64_t epoch) const {
  const auto found = brokers_.find(broker);
  return found == brokers_.end() || found->second->epoch != epoch ? State::unknown : found->second->state;
}

void BrokerMonitor::transition_to(WatchedBroker& broker, State state) {
  if (std::exchange(broker.state, state) != state && state != State::connected) on_change_();
}

task<void> BrokerMonitor::watch(int32_t id, std::shared_ptr<WatchedBroker> broker) {
  runtime::Backoff backoff(reconnect_backoff, &broker->stop);
  while (!broker->stop.is_stopping()) {
    auto opened = co_await environment_.network().connect(broker->address, connect_timeout_ms);
    if (broker->stop.is_stopping()) break;
    if (opened) {
      broker->state = State::connected;  // a successful reconnect also shows that the process is alive
      broker->connection = std::move(*opened);
      const int64_t connected_at_ms = runtime::Shard::current().now_ms();
      last_addresses_.insert_or_assign(id, broker->address);
      // No requests are sent, so the read completes only when the connection closes.
      std::array<std::byte, 1> buffer{};
      while (broker->connection != nullptr) {
        (void)co_await broker->connection->read(buffer);
        broker->connection = std::exchange(broker->next_connection, nullptr);
      }
      if (broker->stop.is_stopping()) break;
      if (runtime::Shard::current().now_ms() - connected_at_ms > reconnect_backoff.max_ms) backoff.reset();
      transition_to(*broker, State::disconnected);
    } else if (opened.error().error_number == ECONNREFUSED && last_addresses_.contains(id) &&
               last_addresses_.at(id) == broker->address) {
      transition_to(*broker, State::dead);
    }
    co_await backoff.wait();
  }
}

// Replaces the connection periodically, because a TLS or SASL listener closes an unauthenticated connection within 30
// seconds, which would look like a broker failure. The new connection is opened before the old connection is closed,
// which proves that both lead to the same broker process.
task<void> BrokerMonitor::renew_connection(std::shared_ptr<WatchedBroker> broker) {
  while (co_await broker->stop.sleep_ms(renewal_interval_ms)) {
    if (broker->connection == nullptr) continue;
    auto opened = co_await environment_.network().connect(broker->address, connect_timeout_ms);
    co_await runtime::yield();  // let watch() notice if the old connection closed in the meantime
    if (!opened || broker->stop.is_stopping() || broker->connection == nullptr) continue;
    broker->next_connection = std::move(*opened);
    broker->connection->close();
  }
}

task<void> BrokerMonitor::stop() {
  background_.request_stop();
  for (auto& [id, broker] : brokers_) cancel(*broker);
  co_await background_.join();
}

}  // namespace moldau::quorum
