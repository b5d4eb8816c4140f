#include "replicas/maintenance/cleaner_settings.h"

#include <algorithm>

namespace moldau::replicas {

storage::OffsetMapLimits CleanerSettings::offset_map_limits() const {
  constexpr uint64_t max_worker_bytes = INT32_MAX;  // as in Kafka
  return {std::min(dedupe_buffer_bytes / static_cast<uint64_t>(workers), max_worker_bytes), load_factor};
}

uint32_t CleanerSettings::block_bytes() const {
  constexpr uint64_t min_bytes = 64U << 10;
  constexpr uint64_t max_bytes = 4U << 20;  // a worker processes a block without yielding
  return static_cast<uint32_t>(std::clamp(io_buffer_bytes / static_cast<uint64_t>(workers) / 2, min_bytes, max_bytes));
}

uint64_t CleanerSettings::throttle_interval_bytes() const {
  constexpr double max_bytes = 4U << 20;
  constexpr double checks_per_second = 4;
  const double rate = io_max_bytes_per_second;
  return static_cast<uint64_t>(rate > 0 ? std::min(rate / checks_per_second, max_bytes) : max_bytes);
}

CleanerSettings cleaner_settings(const metadata::EffectiveConfig& config) {
  CleanerSettings settings;
  settings.workers = std::max<int64_t>(config.get<"log.cleaner.threads">(), 1);
  settings.dedupe_buffer_bytes =
      static_cast<uint64_t>(std::max<int64_t>(config.get<"log.cleaner.dedupe.buffer.size">(), 0));
  settings.load_factor = config.get<"log.cleaner.io.buffer.load.factor">();
  settings.io_buffer_bytes = static_cast<uint64_t>(config.get<"log.cleaner.io.buffer.size">());
  settings.io_max_bytes_per_second = config.get<"log.cleaner.io.max.bytes.per.second">();
  settings.backoff_ms = config.get<"log.cleaner.backoff.ms">();
  return settings;
}

}  // namespace moldau::replicas
