#include "server/network/session_timers.h"

#include <utility>

namespace moldau::server {

static constexpr int64_t min_bytes_per_s = 16 << 10;  // minimum rate for requests that exceed the receive timeout

SessionTimers::SessionTimers(const SessionDeadlines& deadlines, Callbacks callbacks)
    : deadlines_(deadlines), callbacks_(std::move(callbacks)) {}

SessionTimers::~SessionTimers() { stop(); }

void SessionTimers::start() {
  record_activity();
  arm_idle();
}

void SessionTimers::stop() {
  for (runtime::TimerId* timer : {&idle_timer_, &receive_timer_})
    if (*timer != runtime::no_timer) runtime::Shard::current().cancel(std::exchange(*timer, runtime::no_timer));
}

void SessionTimers::record_activity() { last_activity_us_ = runtime::Shard::current().now_us(); }

void SessionTimers::arm_idle() {
  if (deadlines_.idle_ms <= 0) return;
  idle_timer_ = runtime::Shard::current().call_at(last_activity_us_ + deadlines_.idle_ms * 1000, [this] {
    idle_timer_ = runtime::no_timer;
    const bool is_idle = runtime::Shard::current().now_us() - last_activity_us_ >= deadlines_.idle_ms * 1000;
    if (is_idle && !callbacks_.is_serving()) return callbacks_.on_idle();
    if (is_idle) record_activity();
    arm_idle();
  });
}

void SessionTimers::set_incomplete(bool is_incomplete) {
  if (!is_incomplete) {
    incomplete_since_us_ = -1;
    return;
  }
  if (incomplete_since_us_ >= 0 || deadlines_.receive_timeout_ms <= 0) return;
  incomplete_since_us_ = runtime::Shard::current().now_us();
  if (receive_timer_ == runtime::no_timer) arm_receive(incomplete_since_us_ + deadlines_.receive_timeout_ms * 1000);
}

void SessionTimers::extend_deadline(int64_t waited_us) {
  if (incomplete_since_us_ >= 0) incomplete_since_us_ += waited_us;
}

void SessionTimers::arm_receive(int64_t at_us) {
  receive_timer_ = runtime::Shard::current().call_at(at_us, [this] {
    receive_timer_ = runtime::no_timer;
    if (incomplete_since_us_ < 0) return;
    // Received bytes extend the deadline; the declared size does not.
    const auto received_bytes = static_cast<int64_t>(callbacks_.incomplete_bytes());
    const int64_t deadline_us =
        incomplete_since_us_ + deadlines_.receive_timeout_ms * 1000 + received_bytes * 1'000'000 / min_bytes_per_s;
    if (runtime::Shard::current().now_us() < deadline_us) return arm_receive(deadline_us);
    callbacks_.on_slow();
  });
}

}  // namespace moldau::server
