#include "runtime/trusted_clock.h"

namespace moldau::runtime {

TrustedClock::TrustedClock(Environment& environment)
    : environment_(environment), offset_ms_(environment.wall_clock_ms() - environment.uptime_ms()) {}

int64_t TrustedClock::ahead_ms() const {
  const int64_t max_jump_ms = this->max_jump_ms();
  if (max_jump_ms < 0) return 0;
  const int64_t ahead_ms = environment_.wall_clock_ms() - steady_ms();
  return ahead_ms > max_jump_ms ? ahead_ms : 0;
}

int64_t TrustedClock::now_ms() const { return ahead_ms() == 0 ? environment_.wall_clock_ms() : steady_ms(); }

void TrustedClock::resync() {
  if (ahead_ms() == 0) trust(environment_.wall_clock_ms(), environment_.uptime_ms());
}

}  // namespace moldau::runtime
