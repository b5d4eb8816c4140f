// Wire: the simulated network between a world's nodes, including listeners, connections and data delivery.
//
// As in TCP, a connection delivers its bytes in order or not at all, but there is no ordering across connections. Bytes
// travel in segments, each with a delay. While traffic from one host to another is blocked, its segments are held back.
// A connection that breaks delivers some prefix of the segments in flight, and then both sides get ECONNRESET.
#pragma once

#include <array>
#include <coroutine>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "runtime/network.h"
#include "runtime/shard.h"

namespace moldau::runtime::simulated {

class World;
class SimulatedShard;

// Network latency and fault injection settings; may be changed at any time. Probabilities are per segment, read or
// connection attempt.
struct NetworkFaults {
  int64_t min_latency_us = 20;
  int64_t max_latency_us = 500;
  double slow = 0.005;  // a segment is lost and retransmitted
  int64_t max_slow_us = 300'000;
  double short_read = 0.3;             // a read returns fewer bytes than have arrived
  double reset = 0;                    // sending a segment resets its connection
  double refuse = 0;                   // a connect is refused although there is a listener
  double powered_off = 0.5;            // a stopped node is powered off, so a connect times out instead of being refused
  uint64_t window_bytes = 128 * 1024;  // limit on bytes in flight or unread, per direction
};

// One side of a connection, with the data that the other side has sent to it.
struct Side {
  Address local;
  Address peer;
  uint64_t incarnation = 0;
  SimulatedShard* shard = nullptr;
  bool closed = false;  // closed by its owner, or because the owner's process ended
  int error = 0;        // if non-zero, the errno with which every operation fails
  bool eof = false;     // EOF has arrived from the peer
  Bytes received;
  size_t read_position = 0;  // bytes of `received` already read
  struct Segment {
    int64_t due_us;
    Bytes bytes;  // empty: end of stream
  };
  std::deque<Segment> in_flight;
  uint64_t in_flight_bytes = 0;
  std::coroutine_handle<> reader;
  std::coroutine_handle<> writer;

  [[nodiscard]] uint64_t unread_bytes() const { return received.size() - read_position; }
};

struct Link {
  uint64_t id = 0;
  bool is_broken = false;  // drops everything sent from now on; both sides get an error later
  std::array<Side, 2> sides;
};
using LinkPtr = std::shared_ptr<Link>;

struct ListenerState {
  Address address;
  uint64_t incarnation = 0;
  Network::ConnectionHandler serve;
  Shard* listener_shard = nullptr;  // the shard that called listen()
  Admission* admission = nullptr;
  struct PendingConnection {
    std::unique_ptr<Connection> connection;
    Shard* shard;  // the shard that will serve the connection
  };
  std::deque<PendingConnection> backlog;  // connected, but not yet accepted
  size_t next_shard = 0;
  bool is_deferred = false;
  bool closed = false;
};

class Wire {
 public:
  explicit Wire(World& world) : world_(world) {}

  NetworkFaults faults;
  // Overrides the latency and reset probability for traffic from one host to another, until heal() is called.
  void set_faults(const std::string& from, const std::string& to, const NetworkFaults& overrides) {
    fault_overrides_.insert_or_assign({from, to}, overrides);
  }

  // Blocks all traffic from one host to another, until heal() is called.
  void block(const std::string& from, const std::string& to) { blocked_.insert({from, to}); }
  void block_both(const std::string& a, const std::string& b) {
    block(a, b);
    block(b, a);
  }
  // Removes the block and the fault overrides of one direction.
  void heal(const std::string& from, const std::string& to);
  // Removes all blocks and fault overrides.
  void heal();
  [[nodiscard]] bool is_blocked(const std::string& from, const std::string& to) const {
    return blocked_.contains({from, to});
  }
  // Routes new connections from one host to another to `actual` instead, like a stale DNS entry, until
  // clear_misdirections().
  void misdirect(const std::string& from, const std::string& to, const std::string& actual) {
    misdirected_.insert_or_assign({from, to}, actual);
  }
  void clear_misdirections() { misdirected_.clear(); }
  [[nodiscard]] std::string destination(const std::string& from, const std::string& to) const {
    const auto found = misdirected_.find({from, to});
    return found == misdirected_.end() ? to : found->second;
  }
  // Breaks all connections of `host`; returns how many there were.
  int break_connections(const std::string& host);
  [[nodiscard]] size_t connections() const { return links_.size(); }

  // The following methods are for SimulatedNetwork and SimulatedConnection only.
  int listen(std::shared_ptr<ListenerState> listener);
  void unlisten(ListenerState& listener);
  [[nodiscard]] std::shared_ptr<ListenerState> listener_at(const Address& address) const;
  LinkPtr connect(uint64_t client_incarnation, SimulatedShard& client_shard, const std::string& client_host,
                  ListenerState& listener);
  // Sends bytes (empty: end of stream) to the other side.
  void send(const LinkPtr& link, int from_side, Bytes bytes);
  void close(const LinkPtr& link, int side);
  void break_link(const LinkPtr& link);
  // Called when `side` has read data; lets its peer send more.
  void send_window_update(const LinkPtr& link, int side);
  // Closes all connections and listeners of a process that has ended.
  void on_process_exit(uint64_t incarnation);
  [[nodiscard]] int64_t choose_latency() { return choose_latency(faults); }
  [[nodiscard]] int64_t choose_latency(const std::string& from, const std::string& to) {
    return choose_latency(faults_of(from, to));
  }

 private:
  using Direction = std::pair<std::string, std::string>;  // from one host to another
  [[nodiscard]] const NetworkFaults& faults_of(const std::string& from, const std::string& to) const;
  [[nodiscard]] int64_t choose_latency(const NetworkFaults& link_faults);
  void resume_deliveries();
  void deliver_due_segments(const LinkPtr& link, int to_side);
  void schedule_delivery(const LinkPtr& link, int to_side, int64_t delay_us);
  void schedule_reset(const LinkPtr& link, int side, int64_t delay_us);
  void wake(Side& side, std::coroutine_handle<>& waiter);

  World& world_;
  std::set<Direction> blocked_;
  std::map<Direction, std::string> misdirected_;
  std::map<Direction, NetworkFaults> fault_overrides_;
  std::map<std::pair<std::string, uint16_t>, std::shared_ptr<ListenerState>> listeners_;
  std::map<uint64_t, LinkPtr> links_;
  uint64_t next_link_ = 1;
  uint16_t next_port_ = 40'000;
};

}  // namespace moldau::runtime::simulated
