#include "runtime/simulated/wire.h"

#include <algorithm>
#include <cerrno>

#include "base/crc32c.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/simulated_network.h"

namespace moldau::runtime::simulated {

const NetworkFaults& Wire::faults_of(const std::string& from, const std::string& to) const {
  if (fault_overrides_.empty()) return faults;
  const auto it = fault_overrides_.find({from, to});
  return it == fault_overrides_.end() ? faults : it->second;
}

int64_t Wire::choose_latency(const NetworkFaults& link_faults) {
  Random& random = world_.random();
  if (random.chance(link_faults.slow)) return random.between(link_faults.min_latency_us, link_faults.max_slow_us);
  return random.between(link_faults.min_latency_us, link_faults.max_latency_us);
}

void Wire::wake(Side& side, std::coroutine_handle<>& waiter) {
  if (!waiter) return;
  MOLDAU_ASSERT(world_.environment_of(side.incarnation) != nullptr);
  side.shard->resume_soon(std::exchange(waiter, {}));
}

void Wire::heal(const std::string& from, const std::string& to) {
  fault_overrides_.erase({from, to});
  if (blocked_.erase({from, to}) > 0) resume_deliveries();
}

void Wire::heal() {
  fault_overrides_.clear();
  blocked_.clear();
  resume_deliveries();
}

void Wire::resume_deliveries() {
  for (const auto& [id, link] : links_)
    for (const int side : {0, 1})
      if (!link->sides[static_cast<size_t>(side)].in_flight.empty()) schedule_delivery(link, side, choose_latency());
}

int Wire::listen(std::shared_ptr<ListenerState> listener) {
  if (listener->address.port == 0) listener->address.port = next_port_++;
  auto& entry = listeners_[{listener->address.host, listener->address.port}];
  if (entry) return EADDRINUSE;
  entry = std::move(listener);
  return 0;
}

void Wire::unlisten(ListenerState& listener) {
  if (std::exchange(listener.closed, true)) return;
  listeners_.erase({listener.address.host, listener.address.port});
}

std::shared_ptr<ListenerState> Wire::listener_at(const Address& address) const {
  const auto found = listeners_.find({address.host, address.port});
  return found == listeners_.end() ? nullptr : found->second;
}

LinkPtr Wire::connect(uint64_t client_incarnation, SimulatedShard& client_shard, const std::string& client_host,
                      ListenerState& listener) {
  SimulatedEnvironment* const server = world_.environment_of(listener.incarnation);
  MOLDAU_ASSERT(server != nullptr);
  const auto& shards = server->simulated_shards();
  const size_t shard_count = server->shards().size();  // the quorum shard handles no connections
  const auto link = std::make_shared<Link>();
  link->id = next_link_++;
  const Address client_address{client_host, next_port_++};
  if (next_port_ < 40'000) next_port_ = 40'000;
  link->sides[0].local = link->sides[1].peer = client_address;
  link->sides[0].peer = link->sides[1].local = listener.address;
  link->sides[0].incarnation = client_incarnation;
  link->sides[0].shard = &client_shard;
  link->sides[1].incarnation = listener.incarnation;
  link->sides[1].shard = shards[listener.next_shard++ % shard_count].get();
  links_[link->id] = link;
  return link;
}

void Wire::schedule_delivery(const LinkPtr& link, int to_side, int64_t delay_us) {
  world_.schedule(delay_us, 0, [this, link, to_side] { deliver_due_segments(link, to_side); });
}

void Wire::send(const LinkPtr& link, int from_side, Bytes bytes) {
  const int to = 1 - from_side;
  Side& receiver = link->sides[static_cast<size_t>(to)];
  const NetworkFaults& link_faults = faults_of(receiver.peer.host, receiver.local.host);
  if (world_.random().chance(link_faults.reset)) break_link(link);
  if (link->is_broken) return;
  int64_t due_us = world_.now_us() + choose_latency(link_faults);
  if (!receiver.in_flight.empty()) due_us = std::max(due_us, receiver.in_flight.back().due_us);
  receiver.in_flight_bytes += bytes.size();
  receiver.in_flight.push_back({due_us, std::move(bytes)});
  schedule_delivery(link, to, due_us - world_.now_us());
}

void Wire::deliver_due_segments(const LinkPtr& link, int to_side) {
  Side& receiver = link->sides[static_cast<size_t>(to_side)];
  Side& sender = link->sides[static_cast<size_t>(1 - to_side)];
  while (!receiver.in_flight.empty() && receiver.in_flight.front().due_us <= world_.now_us()) {
    if (is_blocked(sender.local.host, receiver.local.host)) return;
    Side::Segment segment = std::move(receiver.in_flight.front());
    receiver.in_flight.pop_front();
    receiver.in_flight_bytes -= segment.bytes.size();
    if (receiver.error != 0) continue;
    if (receiver.closed) {
      // Data for a closed connection triggers a reset, as in TCP.
      if (!segment.bytes.empty() && !sender.closed) schedule_reset(link, 1 - to_side, choose_latency());
      continue;
    }
    world_.trace("deliver", receiver.local.host, link->id << 1 | static_cast<uint64_t>(to_side),
                 segment.bytes.size() << 32 | crc32c(segment.bytes));
    if (segment.bytes.empty())
      receiver.eof = true;
    else
      receiver.received.insert(receiver.received.end(), segment.bytes.begin(), segment.bytes.end());
    wake(receiver, receiver.reader);
  }
}

void Wire::send_window_update(const LinkPtr& link, int side) {
  const int peer = 1 - side;
  if (!link->sides[static_cast<size_t>(peer)].writer) return;
  world_.schedule(choose_latency(), 0, [this, link, peer] {
    Side& sender = link->sides[static_cast<size_t>(peer)];
    wake(sender, sender.writer);
  });
}

void Wire::schedule_reset(const LinkPtr& link, int side, int64_t delay_us) {
  world_.schedule(delay_us, 0, [this, link, side] {
    Side& target = link->sides[static_cast<size_t>(side)];
    if (target.closed || target.error != 0) return;
    world_.trace("reset", target.local.host, link->id);
    target.error = ECONNRESET;
    target.in_flight.clear();
    target.in_flight_bytes = 0;
    if (world_.random().chance(0.5)) {  // unread data may be lost with the connection
      target.received.clear();
      target.read_position = 0;
    }
    wake(target, target.reader);
    wake(target, target.writer);
  });
}

void Wire::break_link(const LinkPtr& link) {
  link->is_broken = true;
  for (const int side : {0, 1}) {
    Side& receiver = link->sides[static_cast<size_t>(side)];
    if (!receiver.in_flight.empty()) {
      const size_t surviving = world_.random().below(receiver.in_flight.size() + 1);
      while (receiver.in_flight.size() > surviving) {
        receiver.in_flight_bytes -= receiver.in_flight.back().bytes.size();
        receiver.in_flight.pop_back();
      }
    }
    schedule_reset(link, side, choose_latency());
  }
}

int Wire::break_connections(const std::string& host) {
  int broken = 0;
  for (const auto& [id, link] : links_) {
    if (link->sides[0].local.host != host && link->sides[1].local.host != host) continue;
    break_link(link);
    ++broken;
  }
  return broken;
}

void Wire::close(const LinkPtr& link, int side) {
  Side& local = link->sides[static_cast<size_t>(side)];
  if (std::exchange(local.closed, true)) return;
  world_.trace("close", local.local.host, link->id);
  wake(local, local.reader);
  wake(local, local.writer);
  const Side& peer = link->sides[static_cast<size_t>(1 - side)];
  if (!peer.closed && peer.error == 0) {
    // Closing a connection with unread data resets it, and the peer may lose its unread data too.
    if (local.unread_bytes() > 0)
      schedule_reset(link, 1 - side, choose_latency());
    else
      send(link, side, {});
  }
  local.received = {};
  local.read_position = 0;
  if (peer.closed) links_.erase(link->id);
}

void Wire::on_process_exit(uint64_t incarnation) {
  for (auto it = listeners_.begin(); it != listeners_.end();) {
    if (it->second->incarnation == incarnation) {
      it->second->closed = true;
      it = listeners_.erase(it);
    } else {
      ++it;
    }
  }
  // Peers notice the exit either immediately or after a few seconds, because a machine without power sends no TCP
  // reset.
  const bool silent = world_.random().chance(0.3);
  for (auto it = links_.begin(); it != links_.end();) {
    const LinkPtr link = it->second;
    bool both_closed = true;
    for (const int side : {0, 1}) {
      Side& local = link->sides[static_cast<size_t>(side)];
      Side& peer = link->sides[static_cast<size_t>(1 - side)];
      if (local.incarnation != incarnation) {
        both_closed = both_closed && local.closed;
        continue;
      }
      if (!local.closed && !peer.closed && peer.incarnation != incarnation) {
        const size_t surviving = world_.random().below(peer.in_flight.size() + 1);
        while (peer.in_flight.size() > surviving) {
          peer.in_flight_bytes -= peer.in_flight.back().bytes.size();
          peer.in_flight.pop_back();
        }
        schedule_reset(link, 1 - side, silent ? world_.random().between(100'000, 5'000'000) : choose_latency());
      }
      local.closed = true;
      local.reader = local.writer = {};
      local.received = {};
      local.read_position = 0;
      local.in_flight.clear();
      local.in_flight_bytes = 0;
    }
    it = both_closed ? links_.erase(it) : std::next(it);
  }
}

}  // namespace moldau::runtime::simulated
