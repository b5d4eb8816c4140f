#include "base/crc32c.h"

#include <isa-l.h>

namespace moldau {

uint32_t crc32c(ByteView bytes, uint32_t crc) {
  // crc32_iscsi takes an int length and leaves the initial and final inversion to the caller.
  uint32_t state = ~crc;
  while (!bytes.empty()) {
    const size_t chunk_bytes = std::min<size_t>(bytes.size(), 1 << 30);
    auto* data = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes.data()));
    state = crc32_iscsi(data, static_cast<int>(chunk_bytes), state);
    bytes = bytes.subspan(chunk_bytes);
  }
  return ~state;
}

}  // namespace moldau
