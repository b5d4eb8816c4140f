// ClientSession: serves one client connection.
//
// Reads frames, starts a request for each frame, and sends the responses in request order. Produce and Fetch requests
// may run concurrently; any other request waits for all earlier requests. A protocol violation closes the connection.
// Runs on the connection's shard. See docs/internals/requests.md.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "base/metrics.h"
#include "broker/dispatch.h"
#include "runtime/scope.h"
#include "server/network/frame_buffer.h"
#include "server/network/node_security.h"
#include "server/network/session_timers.h"

namespace moldau::server {

struct SessionLimits {
  uint32_t max_frame_bytes = 100 << 20;
  std::string_view max_frame_reason = "socket.request.max.bytes";
  size_t max_in_flight_requests = 64;     // per connection; reading pauses at the limit
  size_t max_unauthenticated = SIZE_MAX;  // per shard: connections still in the TLS handshake or SASL authentication
  SessionDeadlines deadlines;
};

// Per-shard session metrics.
struct SessionCounters {
  Counter* opened = nullptr;
  Gauge* open = nullptr;
  Counter* bytes_in = nullptr;
  Counter* bytes_out = nullptr;
  Counter* memory_waits = nullptr;
  Gauge* memory_used_bytes = nullptr;
};

class ClientSession;

// State shared by a shard's unauthenticated connections.
struct UnauthenticatedSessions {
  MemoryBudget budget{2 << 20};
  std::list<ClientSession*> sessions;  // oldest first
};

class ClientSession {
 public:
  ClientSession(broker::Broker& broker, broker::ApiShard& shard, std::unique_ptr<runtime::Connection> connection,
                std::string listener_name, const ListenerSecurity& security, MemoryBudget& budget,
                UnauthenticatedSessions& unauthenticated, const SessionLimits& limits, SessionCounters& counters);

  // Runs until either side has closed the connection and all requests have completed.
  [[nodiscard]] runtime::task<void> run();

  // Closes the connection; run() returns once in-flight requests have completed. `reason` is logged.
  void close(std::string_view reason);

  [[nodiscard]] const std::string& listener_name() const { return client_.listener_name; }
  // Null on a listener without SASL.
  [[nodiscard]] security::SaslSession* sasl() const { return client_.sasl.get(); }
  [[nodiscard]] bool is_closed() const { return closed_; }
  // Whether a request that reads or writes partitions has been running since that time.
  [[nodiscard]] bool uses_logs_since(int64_t time_us) const;
  [[nodiscard]] int64_t last_activity_us() const { return timers_.last_activity_us(); }

 private:
  struct Slot {
    broker::Reply response;
    broker::RequestMemory::Charge memory;  // memory charged for the response
    int64_t started_us = 0;
    int16_t api_key = -1;
    bool is_concurrent = false;
    bool finished = false;
  };

  // Performs the TLS handshake and maps the client certificate to a principal. Returns false if the connection was
  // closed.
  [[nodiscard]] runtime::task<bool> authenticate();
  runtime::task<void> read_requests();
  runtime::task<void> write_responses();
  runtime::task<void> serve(Frame frame, Slot& slot);
  [[nodiscard]] runtime::task<bool> wait_for_slot(bool is_concurrent);
  void reject(broker::Rejection rejection);
  void reject_slow();
  void evict();
  void begin_authentication();
  void end_authentication();
  [[nodiscard]] bool awaits_authentication() const;
  [[nodiscard]] bool is_authenticating() const;
  [[nodiscard]] runtime::task<bool> wait_for_memory();
  [[nodiscard]] runtime::task<void> wait_for_throttle();

  broker::Broker& broker_;
  broker::ApiShard& shard_;
  std::unique_ptr<runtime::Connection> connection_;
  tls::Connection* tls_ = nullptr;  // points to `connection_` if the listener uses TLS; otherwise null
  broker::ClientConnection client_;
  MemoryBudget& budget_;
  UnauthenticatedSessions& unauthenticated_;
  std::optional<std::list<ClientSession*>::iterator> unauthenticated_entry_;
  broker::RequestMemory::Account memory_;
  broker::RequestMemory::Charge unconfirmed_memory_;
  const ListenerSecurity& security_;
  const SessionLimits& limits_;
  SessionCounters& counters_;
  FrameBuffer buffer_;
  std::deque<Slot> slots_;          // in request order; a deque keeps serve()'s reference to its slot valid
  size_t in_flight_ = 0;            // number of in-flight requests
  size_t exclusive_in_flight_ = 0;  // number of in-flight requests that must run alone
  bool reading_ = true;
  bool closed_ = false;
  bool is_closing_ = false;  // a pending response will close the connection, so serve no more requests
  SessionTimers timers_;
  runtime::Signal changed_;         // signaled when a request finishes, responses are sent, or on close
  runtime::Signal response_ready_;  // wakes the writer
  runtime::Scope requests_;
};

}  // namespace moldau::server
