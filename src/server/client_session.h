// ClientSession: serves one client connection.
//
// Reads frames, starts a request for each, and sends the responses in the order of the requests. Produce and Fetch
// requests may overlap; any other request waits for all earlier ones. Input that does not follow Kafka's protocol
// closes the connection. Lives on the shard of its connection. See docs/internals/requests.md.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "base/metrics.h"
#include "broker/dispatch.h"
#include "runtime/scope.h"
#include "server/frame_buffer.h"
#include "server/node_security.h"
#include "server/session_timers.h"

namespace moldau::server {

struct SessionLimits {
  uint32_t max_frame_bytes = 100 << 20;
  std::string_view max_frame_reason = "socket.request.max.bytes";
  size_t max_requests_under_way = 64;  // per connection; further requests are not read until one has finished
  size_t max_logins = SIZE_MAX;        // of a shard: connections that are in a TLS handshake or have not logged in
  SessionDeadlines deadlines;
};

// Metrics of the sessions on one shard.
struct SessionCounters {
  Counter* opened = nullptr;
  Gauge* open = nullptr;
  Counter* bytes_in = nullptr;
  Counter* bytes_out = nullptr;
  Counter* memory_waits = nullptr;
  Gauge* memory_used_bytes = nullptr;
};

class ClientSession;

// What the connections of a shard share until they have authenticated.
struct PendingLogins {
  MemoryBudget budget{2 << 20};
  std::list<ClientSession*> sessions;  // the oldest first
};

class ClientSession {
 public:
  ClientSession(broker::Broker& broker, broker::ApiShard& shard, std::unique_ptr<runtime::Connection> connection,
                std::string listener_name, const ListenerSecurity& security, MemoryBudget& budget,
                PendingLogins& logins, const SessionLimits& limits, SessionCounters& counters);

  // Runs until the client or the server has closed the connection and every request has ended.
  [[nodiscard]] runtime::task<void> run();

  // Closes the connection; run() returns once its requests have ended. `reason` is for the log.
  void close(std::string_view reason);

  [[nodiscard]] const std::string& listener_name() const { return client_.listener_name; }
  // Null on a listener without SASL.
  [[nodiscard]] security::SaslSession* sasl() const { return client_.sasl.get(); }
  [[nodiscard]] bool is_closed() const { return closed_; }
  [[nodiscard]] int64_t last_activity_us() const { return timers_.last_activity_us(); }

 private:
  struct Slot {
    broker::Reply reply;
    broker::RequestMemory::Charge memory;  // for the reply
    bool overlaps = false;
    bool finished = false;
  };

  // Finds out who the client is. False: the connection is closed.
  [[nodiscard]] runtime::task<bool> authenticate();
  runtime::task<void> read_requests();
  runtime::task<void> write_answers();
  runtime::task<void> serve(Frame frame, Slot& slot);
  [[nodiscard]] runtime::task<bool> wait_for_turn(bool overlaps);
  void refuse(broker::Refusal refusal);
  void refuse_slow();
  void evict();
  void begin_login();
  void end_login();
  [[nodiscard]] bool awaits_login() const;
  [[nodiscard]] bool is_logging_in() const;
  [[nodiscard]] runtime::task<bool> wait_for_memory();
  [[nodiscard]] runtime::task<void> wait_out_pause();

  broker::Broker& broker_;
  broker::ApiShard& shard_;
  std::unique_ptr<runtime::Connection> connection_;
  tls::Connection* tls_ = nullptr;  // the same connection, if its listener uses TLS
  broker::ClientConnection client_;
  MemoryBudget& budget_;
  PendingLogins& logins_;
  std::optional<std::list<ClientSession*>::iterator> pending_login_;
  broker::RequestMemory::Holder memory_;
  broker::RequestMemory::Charge unconfirmed_memory_;
  const ListenerSecurity& security_;
  const SessionLimits& limits_;
  SessionCounters& counters_;
  FrameBuffer buffer_;
  std::deque<Slot> slots_;  // requests in order; serve() keeps a reference to its slot, which stays valid in a deque
  size_t under_way_ = 0;    // requests started and not finished
  size_t exclusive_ = 0;    // those among them that may not overlap
  bool reading_ = true;
  bool closed_ = false;
  bool ends_ = false;  // a reply will close the connection: no later request is served
  SessionTimers timers_;
  runtime::Signal changed_;  // a request has finished, responses were sent, or the connection is closed
  runtime::Signal answers_;  // wakes the writer
  runtime::Scope requests_;
};

}  // namespace moldau::server
