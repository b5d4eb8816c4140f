// The key hash used by compaction: 128-bit SipHash-2-4, with a random secret for each cleaning round.
//
// A collision would delete the older key's value, so the hash must be wide, and producers must not be able to craft
// collisions. Hence the random secret, whereas Kafka uses plain MD5. Hashes are never persisted.
#pragma once

#include <cstdint>

#include "base/bytes.h"

namespace moldau::storage {

struct KeyHash {
  uint64_t high = 0;
  uint64_t low = 0;
  friend bool operator==(const KeyHash&, const KeyHash&) = default;
};

class KeyHasher {
 public:
  KeyHasher(uint64_t key_0, uint64_t key_1) : key_0_(key_0), key_1_(key_1) {}
  [[nodiscard]] KeyHash operator()(ByteView key) const;

 private:
  uint64_t key_0_;
  uint64_t key_1_;
};

}  // namespace moldau::storage
