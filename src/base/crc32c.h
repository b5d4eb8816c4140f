// CRC-32C (Castagnoli), the checksum of record batches and producer snapshots. ISA-L selects the fastest implementation
// for this CPU at run time.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace moldau {

// Extends the running checksum `crc` with `bytes` and returns the result. Pass 0 to start a new checksum.
[[nodiscard]] uint32_t crc32c(ByteView bytes, uint32_t crc = 0);

}  // namespace moldau
