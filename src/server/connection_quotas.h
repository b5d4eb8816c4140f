// ConnectionQuotas: limits the number of connections per node, listener and address, and the rate of new ones (KIP-402,
// KIP-612). Pure logic without I/O; lives on shard 0.
//
// When the node or a listener has reached a limit, new connections wait in the kernel's queue. When an address has too
// many, or opens them too fast, its new connections are closed. If there are several listeners, the node's limits do
// not hold back the one for brokers. A broker may therefore connect to a full node, and then a client's connection must
// be closed (has_excess).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::server {

inline constexpr int32_t no_limit = INT32_MAX;

struct ConnectionLimits {
  int32_t max_connections = no_limit;          // max.connections
  int32_t max_creation_rate_per_s = no_limit;  // max.connection.creation.rate
  int32_t max_connections_per_ip = no_limit;   // max.connections.per.ip
  std::map<std::string, int32_t, std::less<>> max_connections_per_ip_overrides;
  int32_t max_creation_rate_per_ip_per_s = no_limit;  // connection_creation_rate of the default address
  std::map<std::string, int32_t, std::less<>> max_creation_rate_per_ip_overrides;
  struct OfListener {
    int32_t max_connections = no_limit;          // listener.name.X.max.connections
    int32_t max_creation_rate_per_s = no_limit;  // listener.name.X.max.connection.creation.rate
    bool is_protected = false;                   // inter.broker.listener.name
  };
  std::vector<OfListener> listeners;  // by the listener's index
};

// The limit that makes a new connection wait.
enum class Bound : uint8_t { none, node, listener, rate };

class ConnectionQuotas {
 public:
  explicit ConnectionQuotas(size_t listeners) : listeners_(listeners) {}

  // `limits` may name more listeners than before, but not fewer.
  void set_limits(ConnectionLimits limits);

  // Whether a listener must wait before it accepts a connection. If the rate is the reason, `for_us` says how long.
  struct Wait {
    Bound bound = Bound::none;
    int64_t for_us = 0;  // with Bound::rate
  };
  [[nodiscard]] Wait wait(size_t listener, int64_t now_us);

  // Counts an accepted connection. False: its address has too many or opens them too fast, so the connection must be
  // closed and is not counted.
  [[nodiscard]] bool admit(size_t listener, std::string_view host, int64_t now_us);
  void release(size_t listener, std::string_view host);

  // Whether the node has more connections than max.connections.
  [[nodiscard]] bool has_excess() const { return total_ > limits_.max_connections; }
  [[nodiscard]] int32_t total() const { return total_; }

 private:
  // A token bucket: the number of connections that may be accepted now. It holds up to ten seconds' worth, like Kafka's
  // ten full windows.
  struct Allowance {
    double ready = 0;
    int64_t counted_us = INT64_MIN;

    void refill(int32_t rate_per_s, int64_t now_us);
    [[nodiscard]] int64_t wait_us(int32_t rate_per_s) const;
  };
  struct Listener {
    int32_t open = 0;
    Allowance allowance;
  };

  [[nodiscard]] bool is_protected(size_t listener) const;
  [[nodiscard]] bool is_too_fast(std::string_view host, int64_t now_us);

  ConnectionLimits limits_;
  std::vector<Listener> listeners_;
  int32_t total_ = 0;
  Allowance allowance_;
  std::map<std::string, int32_t, std::less<>> by_host_;
  std::map<std::string, Allowance, std::less<>> allowances_by_host_;  // of addresses with a rate
  size_t next_sweep_ = 0;                                             // at this number of allowances
};

}  // namespace moldau::server
