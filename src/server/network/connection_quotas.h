// ConnectionQuotas: limits the connection count and connection creation rate per node, listener and IP address
// (KIP-402, KIP-612). Performs no I/O; runs on shard 0.
//
// When the node or a listener reaches a limit, new connections wait in the kernel's accept queue. When an IP address
// exceeds its connection count or rate, its new connections are closed. With multiple listeners, the inter-broker
// listener is exempt from the node-wide limits. A broker can therefore connect to a node that has reached
// max.connections, and a client connection must then be closed (see exceeds_max_connections()).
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
  int32_t max_creation_rate_per_ip_per_s = no_limit;  // the default per-IP connection_creation_rate
  std::map<std::string, int32_t, std::less<>> max_creation_rate_per_ip_overrides;
  struct ListenerLimits {
    int32_t max_connections = no_limit;          // listener.name.X.max.connections
    int32_t max_creation_rate_per_s = no_limit;  // listener.name.X.max.connection.creation.rate
    bool is_protected = false;                   // true for inter.broker.listener.name
  };
  std::vector<ListenerLimits> listeners;  // indexed by listener
};

// The limit that is delaying new connections.
enum class LimitKind : uint8_t { none, node, listener, rate };

class ConnectionQuotas {
 public:
  explicit ConnectionQuotas(size_t listeners) : listeners_(listeners) {}

  // `limits` may have more listeners than before, but not fewer.
  void set_limits(ConnectionLimits limits);

  // Whether a listener must wait before accepting a connection. For a rate limit, `delay_us` is the time to wait.
  struct Wait {
    LimitKind limit_kind = LimitKind::none;
    int64_t delay_us = 0;  // only for a rate limit
  };
  [[nodiscard]] Wait wait(size_t listener, int64_t now_us);

  // Counts an accepted connection. Returns false if a per-IP limit is exceeded; the connection is then not counted and
  // must be closed.
  [[nodiscard]] bool admit(size_t listener, std::string_view host, int64_t now_us);
  void release(size_t listener, std::string_view host);

  // Whether the node has more connections than max.connections.
  [[nodiscard]] bool exceeds_max_connections() const { return total_ > limits_.max_connections; }
  [[nodiscard]] int32_t total() const { return total_; }

 private:
  // A token bucket with one token per connection that may be accepted. The bucket holds up to ten seconds' worth of
  // tokens, matching Kafka's ten complete quota windows.
  struct Bucket {
    double tokens = 0;
    int64_t last_refill_us = INT64_MIN;

    void refill(int32_t rate_per_s, int64_t now_us);
    [[nodiscard]] int64_t wait_us(int32_t rate_per_s) const;
  };
  struct Listener {
    int32_t open = 0;
    Bucket bucket;
  };

  [[nodiscard]] bool is_protected(size_t listener) const;
  [[nodiscard]] bool exceeds_ip_rate(std::string_view host, int64_t now_us);

  ConnectionLimits limits_;
  std::vector<Listener> listeners_;
  int32_t total_ = 0;
  Bucket bucket_;
  std::map<std::string, int32_t, std::less<>> counts_by_host_;
  std::map<std::string, Bucket, std::less<>> buckets_by_host_;  // only for addresses with a rate quota
  size_t next_sweep_ = 0;                                       // map size at which idle buckets are removed
};

}  // namespace moldau::server
