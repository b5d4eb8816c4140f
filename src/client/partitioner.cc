#include "client/partitioner.h"

namespace moldau::client {

int32_t murmur2(ByteView data) {
  constexpr uint32_t multiplier = 0x5bd1e995;
  const auto byte = [&data](size_t i) { return static_cast<uint32_t>(std::to_integer<uint8_t>(data[i])); };
  uint32_t hash = 0x9747b28cU ^ static_cast<uint32_t>(data.size());
  size_t position = 0;
  for (; position + 4 <= data.size(); position += 4) {
    uint32_t word = byte(position) | byte(position + 1) << 8 | byte(position + 2) << 16 | byte(position + 3) << 24;
    word *= multiplier;
    word ^= word >> 24;
    word *= multiplier;
    hash = (hash * multiplier) ^ word;
  }
  if (const size_t remaining = data.size() - position; remaining > 0) {
    for (size_t i = remaining; i-- > 0;) hash ^= byte(position + i) << (8 * i);
    hash *= multiplier;
  }
  hash ^= hash >> 13;
  hash *= multiplier;
  hash ^= hash >> 15;
  return static_cast<int32_t>(hash);
}

}  // namespace moldau::client
