// SessionTimers: reports a connection that has been idle for too long, or whose request arrives too slowly.
//
// Owned by a ClientSession, on its shard. Timers are not rescheduled on each read or write. They check the last
// activity time when they fire, so they add no overhead to a busy connection.
#pragma once

#include <cstdint>
#include <functional>

#include "runtime/shard.h"

namespace moldau::server {

struct SessionDeadlines {
  int64_t idle_ms = 600'000;            // connections.max.idle.ms; 0: no limit
  int64_t receive_timeout_ms = 30'000;  // moldau.request.receive.timeout.ms; 0: no limit
};

class SessionTimers {
 public:
  struct Callbacks {
    std::function<bool()> is_serving;          // a request is in progress, so the connection is not idle
    std::function<size_t()> incomplete_bytes;  // how much of the next request has arrived
    std::function<void()> on_idle;
    std::function<void()> on_slow;
  };
  SessionTimers(const SessionDeadlines& deadlines, Callbacks callbacks);
  ~SessionTimers();

  void start();
  // Call whenever bytes are received or sent.
  void record_activity();
  [[nodiscard]] int64_t last_activity_us() const { return last_activity_us_; }

  // Call after each read with whether a request is partially received. A request's receive timeout starts at its first
  // byte.
  void set_incomplete(bool is_incomplete);
  // Extends the receive deadline by the time for which the node itself delayed the request.
  void extend_deadline(int64_t waited_us);
  void stop();

 private:
  void arm_idle();
  void arm_receive(int64_t at_us);

  const SessionDeadlines& deadlines_;
  Callbacks callbacks_;
  int64_t last_activity_us_ = 0;
  int64_t incomplete_since_us_ = -1;  // -1: no request is incomplete
  runtime::TimerId idle_timer_ = runtime::no_timer;
  runtime::TimerId receive_timer_ = runtime::no_timer;
};

}  // namespace moldau::server
