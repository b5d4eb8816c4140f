#include "runtime/backoff.h"

namespace moldau::runtime {

// The clock's microseconds differ among the tasks and nodes that fail together, and a seed replays them.
int64_t Backoff::next_delay_us() {
  const int64_t delay_us = std::clamp<int64_t>(policy_.delay_ms(retries_++), 1, INT32_MAX) * 1000;
  const uint64_t noise = static_cast<uint64_t>(Shard::current().read_clock_us()) * 0x9E37'79B9'7F4A'7C15ULL;
  return delay_us - static_cast<int64_t>(noise >> 54) * delay_us / 4096;
}

task<bool> Backoff::wait() {
  const int64_t until_us = Shard::current().now_us() + next_delay_us();
  if (until_us >= deadline_us_) co_return false;
  StopToken never;
  StopToken& stop = stop_ != nullptr ? *stop_ : never;
  co_return co_await stop.sleep_until(until_us);
}

}  // namespace moldau::runtime
