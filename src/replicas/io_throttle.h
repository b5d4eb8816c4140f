// IoThrottle: a byte rate limit that several shards share, such as log.cleaner.io.max.bytes.per.second.
//
// Before or after each I/O operation, pass its size to acquire() and wait until the returned time, or until the rate
// changes. Unused capacity does not accumulate. Thread-safe; the caller provides the current time.
#pragma once

#include <atomic>
#include <cstdint>

namespace moldau::replicas {

class IoThrottle {
 public:
  // A rate of 0 or less, or above 1e15, means no limit. Changing the rate cancels pending delays; the caller must wake
  // the waiters.
  void set_bytes_per_second(double rate);
  [[nodiscard]] double bytes_per_second() const { return bytes_per_second_.load(std::memory_order_relaxed); }

  // Charges `bytes` to the throttle. Returns the time (in microseconds) until which the caller must wait to stay within
  // the rate limit, or `now_us` if there is no limit.
  [[nodiscard]] int64_t acquire(uint64_t bytes, int64_t now_us);
  // Undoes acquire() for bytes that were not actually transferred.
  void refund(uint64_t bytes);

  // The throttle delay incurred by an I/O.
  struct Delay {
    double bytes_per_second = 0;
    int64_t until_us = 0;
  };
  [[nodiscard]] Delay delay_for(uint64_t bytes, int64_t now_us) { return {bytes_per_second(), acquire(bytes, now_us)}; }
  [[nodiscard]] bool has_elapsed(const Delay& delay, int64_t now_us) const {
    return now_us >= delay.until_us || delay.bytes_per_second != bytes_per_second();
  }

 private:
  std::atomic<double> bytes_per_second_{0};
  std::atomic<int64_t> reserved_until_us_{0};
};

}  // namespace moldau::replicas
