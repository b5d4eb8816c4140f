// MemoryAlarm: tells whether the heap of this process has outgrown a threshold. See Environment::is_memory_low().
//
// Nothing runs in the background: whoever asks measures, unless that was done a moment ago. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>

namespace moldau::runtime::real {

class MemoryAlarm {
 public:
  explicit MemoryAlarm(size_t threshold_bytes) : threshold_bytes_(threshold_bytes) {}

  // Once raised, it stays so until a sixteenth of the threshold is free. Logs each change.
  [[nodiscard]] bool is_raised();

 private:
  const size_t threshold_bytes_;
  std::mutex measuring_;
  std::atomic<int64_t> next_measurement_us_{0};
  std::atomic<bool> is_raised_{false};
};

}  // namespace moldau::runtime::real
