// ClockMonitor: persists Replicas::clock, the clock used for retention and expiration, across restarts. It accepts a
// wall clock jump once the system reports the clock as synchronized, and logs a warning about an unconfirmed jump.
//
// Owned by the node and used only on shard 0. It writes the wall clock time and the uptime to `.moldau_state` in the
// metadata directory periodically and at shutdown. Within one boot, comparing the two values distinguishes a clock jump
// from elapsed time; after a reboot, up to a day of downtime is accepted. See docs/internals/clocks.md.
#pragma once

#include <string>

#include "runtime/environment.h"
#include "runtime/trusted_clock.h"

namespace moldau::replicas {

class ClockMonitor {
 public:
  ClockMonitor(runtime::Environment& environment, runtime::TrustedClock& clock, std::string directory);

  // Restores the clock from `.moldau_state`. Call this before any log is opened.
  [[nodiscard]] runtime::task<void> start();
  // Checks for a clock jump, and persists the clock hourly or when its state changes. Call this every few seconds.
  [[nodiscard]] runtime::task<void> check();
  [[nodiscard]] runtime::task<void> persist();

 private:
  void restore(std::string_view contents);
  // Returns whether a forward jump of the wall clock was accepted.
  bool accept_if_synchronized();
  void log_state_change();

  runtime::Environment& environment_;
  runtime::TrustedClock& clock_;
  std::string directory_;
  bool is_clock_ahead_ = false;
  int backward_jump_checks_ = 0;
  int64_t written_at_ms_ = 0;  // uptime when the file was last written
};

}  // namespace moldau::replicas
