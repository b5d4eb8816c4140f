// MemoryAlarm: reports which thresholds the process heap has exceeded. See Environment::memory_alarm().
//
// There is no background thread: the caller measures the heap unless a recent measurement exists. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "base/alarm_level.h"

namespace moldau::runtime::real {

class MemoryAlarm {
 public:
  explicit MemoryAlarm(const std::array<size_t, 3>& thresholds_bytes) : thresholds_bytes_(thresholds_bytes) {}

  // Returns the current alarm level, and logs each change. Applies hysteresis: a level clears only once heap usage is
  // 1/32 below the level's threshold.
  [[nodiscard]] AlarmLevel level();

 private:
  [[nodiscard]] AlarmLevel level_of(size_t bytes) const;

  const std::array<size_t, 3> thresholds_bytes_;
  std::atomic<int64_t> next_check_us_{0};
  std::atomic<AlarmLevel> level_{AlarmLevel::none};
  std::mutex mutex_;  // guards the following
  int64_t next_measurement_us_ = 0;
  size_t last_resident_bytes_ = 0;
};

}  // namespace moldau::runtime::real
