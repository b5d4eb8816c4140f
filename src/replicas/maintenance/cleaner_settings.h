// The log.cleaner.* configs. All except log.cleaner.enable are dynamic.
#pragma once

#include "metadata/config/config.h"
#include "storage/compaction/offset_map.h"

namespace moldau::replicas {

struct CleanerSettings {
  int64_t workers = 1;                        // log.cleaner.threads
  uint64_t dedupe_buffer_bytes = 128U << 20;  // log.cleaner.dedupe.buffer.size, shared by all workers
  double load_factor = 0.9;                   // log.cleaner.io.buffer.load.factor
  uint64_t io_buffer_bytes = 512U << 10;      // log.cleaner.io.buffer.size, shared by all workers, to read and write
  double io_max_bytes_per_second = 0;         // log.cleaner.io.max.bytes.per.second
  int64_t backoff_ms = 15'000;                // log.cleaner.backoff.ms

  // The offset map size and the I/O block size for one worker. The configured buffers are divided among all workers.
  [[nodiscard]] storage::OffsetMapLimits offset_map_limits() const;
  [[nodiscard]] uint32_t block_bytes() const;
  // Bytes that a worker reads between two checks of the I/O throttle.
  [[nodiscard]] uint64_t throttle_interval_bytes() const;
};

[[nodiscard]] CleanerSettings cleaner_settings(const metadata::EffectiveConfig& config);

}  // namespace moldau::replicas
