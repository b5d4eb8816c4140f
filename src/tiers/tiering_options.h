// The constants of tiered storage that only tests change.
#pragma once

#include <cstdint>

#include "objects/object_store.h"

namespace moldau::tiers {

struct TieringOptions {
  objects::StorePtr store;  // replaces the configured store
  uint32_t block_bytes = 8 << 20;
  int64_t max_dead_metadata_records = 400'000;  // about 64 MiB
  int64_t deleted_topic_delay_ms = 600'000;
  int64_t sweep_interval_ms = 86'400'000;  // also for how long a pack may hold deleted records before it is replaced
  int64_t audit_interval_ms = 3'600'000;
  int64_t max_copy_ms = 300'000;  // after that, a round leaves the rest to the next one
  uint32_t merged_extents = 128;

  [[nodiscard]] uint32_t pack_bytes() const { return 2 * block_bytes; }
};

}  // namespace moldau::tiers
