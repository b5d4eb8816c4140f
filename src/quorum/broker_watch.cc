#include "quorum/broker_watch.h"

#include <algorithm>
#include <array>
#include <cerrno>

namespace moldau::quorum {

using runtime::task;

static constexpr int64_t connect_timeout_ms = 2000;
static constexpr int64_t shortest_pause_ms = 10;
static constexpr int64_t longest_pause_ms = 1000;
static constexpr int64_t renewal_ms = 12'000;

void BrokerWatch::end(Watched& broker) {
  broker.is_over = true;
  for (const auto* connection : {&broker.connection, &broker.next})
    if (*connection != nullptr) (*connection)->close();
}

void BrokerWatch::update(const metadata::MetadataImage& image) {
  if (stopping_) return;
  std::erase_if(brokers_, [&](const auto& entry) {
    const metadata::Broker* now = image.find_broker(entry.first);
    const bool is_watched = now != nullptr && !now->fenced && now->epoch == entry.second->epoch;
    if (!is_watched) end(*entry.second);
    return !is_watched;
  });
  for (const auto& [id, broker] : image.brokers) {
    if (id == self_ || broker->fenced || broker->endpoints.empty() || brokers_.contains(id)) continue;
    const metadata::Endpoint& endpoint = broker->endpoints.front();
    const auto watched = std::make_shared<Watched>(Watched{
        .epoch = broker->epoch, .address = {endpoint.host, endpoint.port}, .connection = nullptr, .next = nullptr});
    brokers_.emplace(id, watched);
    background_.spawn(watch(id, watched));
    background_.spawn(renew(watched));
  }
}

BrokerWatch::State BrokerWatch::state_of(int32_t broker, int64_t epoch) const {
  const auto found = brokers_.find(broker);
  return found == brokers_.end() || found->second->epoch != epoch ? State::unknown : found->second->state;
}

void BrokerWatch::enter(Watched& broker, State state) {
  if (std::exchange(broker.state, state) != state && state != State::connected) on_change_();
}

task<void> BrokerWatch::watch(int32_t id, std::shared_ptr<Watched> broker) {
  int64_t pause_ms = shortest_pause_ms;
  while (!broker->is_over) {
    auto opened = co_await environment_.network().connect(broker->address, connect_timeout_ms);
    if (broker->is_over) break;
    if (opened) {
      broker->state = State::connected;  // a successful reconnect also shows that the process is alive
      broker->connection = std::move(*opened);
      const int64_t since_ms = runtime::Shard::current().now_ms();
      reached_.insert_or_assign(id, broker->address);
      // No requests are sent, so the read completes only when the connection closes.
      std::array<std::byte, 1> nothing{};
      while (broker->connection != nullptr) {
        (void)co_await broker->connection->read(nothing);
        broker->connection = std::exchange(broker->next, nullptr);
      }
      if (broker->is_over) break;
      if (runtime::Shard::current().now_ms() - since_ms > longest_pause_ms) pause_ms = shortest_pause_ms;
      enter(*broker, State::lost);
    } else if (opened.error().error_number == ECONNREFUSED && reached_.contains(id) &&
               reached_.at(id) == broker->address) {
      enter(*broker, State::gone);
    }
    const int64_t until_us = runtime::Shard::current().now_us() + pause_ms * 1000;
    while (!broker->is_over && runtime::Shard::current().now_us() < until_us)
      (void)co_await stop_asked_.wait_until(until_us);
    pause_ms = std::min(2 * pause_ms, longest_pause_ms);
  }
}

// A TLS or SASL listener closes an unauthenticated idle connection within 30 seconds. As long as each connection is
// opened before the previous one closes, both lead to the same process.
task<void> BrokerWatch::renew(std::shared_ptr<Watched> broker) {
  while (!broker->is_over) {
    const int64_t until_us = runtime::Shard::current().now_us() + renewal_ms * 1000;
    while (!broker->is_over && runtime::Shard::current().now_us() < until_us)
      (void)co_await stop_asked_.wait_until(until_us);
    if (broker->is_over || broker->connection == nullptr) continue;
    auto opened = co_await environment_.network().connect(broker->address, connect_timeout_ms);
    co_await runtime::yield();  // the previous connection may have closed at the same time
    if (!opened || broker->is_over || broker->connection == nullptr) continue;
    broker->next = std::move(*opened);
    broker->connection->close();
  }
}

task<void> BrokerWatch::stop() {
  stopping_ = true;
  for (auto& [id, broker] : brokers_) end(*broker);
  stop_asked_.notify_all();
  co_await background_.join();
}

}  // namespace moldau::quorum
