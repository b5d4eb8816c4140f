// Record values for simulated producers: a number followed by bytes derived from it, so that consumers can detect
// corruption.
#pragma once

#include <algorithm>
#include <optional>

#include "base/bytes.h"
#include "checker/history.h"
#include "runtime/simulated/random.h"

namespace moldau::sim {

inline constexpr Value corrupt_bit = Value{1} << 63;

// Returns a record value of `size` bytes, with a minimum of 8.
inline Bytes bytes_of(Value value, size_t size) {
  Bytes bytes(std::max<size_t>(size, 8));
  store_be(bytes.data(), value);
  uint64_t state = value;
  for (size_t i = 8; i < bytes.size(); ++i) {
    state = runtime::simulated::Random::mix(state + i);
    bytes[i] = static_cast<std::byte>(state);
  }
  return bytes;
}

// Returns the number encoded in a record value, with corrupt_bit set if the remaining bytes do not match that number.
// Producers never use numbers with that bit set.
inline Value value_of(const std::optional<Bytes>& bytes) {
  if (!bytes || bytes->size() < 8) return corrupt_bit;
  const auto value = load_be<Value>(bytes->data());
  return bytes_of(value, bytes->size()) == *bytes ? value : value | corrupt_bit;
}

}  // namespace moldau::sim
