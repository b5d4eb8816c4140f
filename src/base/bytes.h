// Owned bytes (Bytes), views of bytes (ByteView), and string conversions. A ByteView does not own its bytes, so a
// struct that stores a ByteView must document the lifetime of those bytes.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace moldau {

using ByteView = std::span<const std::byte>;
using MutableByteView = std::span<std::byte>;
using Bytes = std::vector<std::byte>;

[[nodiscard]] inline ByteView as_bytes(std::string_view text) { return std::as_bytes(std::span(text)); }
[[nodiscard]] inline std::string_view as_text(ByteView bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
[[nodiscard]] inline Bytes to_bytes(ByteView bytes) { return Bytes(bytes.begin(), bytes.end()); }
[[nodiscard]] inline Bytes to_bytes(std::string_view text) { return to_bytes(as_bytes(text)); }
[[nodiscard]] inline bool equal(ByteView a, ByteView b) { return as_text(a) == as_text(b); }

// Load and store big-endian integers. The caller guarantees that `sizeof(Integer)` bytes are accessible at the address.
template <class Integer>
[[nodiscard]] inline Integer load_be(const std::byte* from) {
  Integer value;
  std::memcpy(&value, from, sizeof value);
  if constexpr (sizeof value > 1 && std::endian::native == std::endian::little) value = std::byteswap(value);
  return value;
}
template <class Integer>
inline void store_be(std::byte* to, Integer value) {
  if constexpr (sizeof value > 1 && std::endian::native == std::endian::little) value = std::byteswap(value);
  std::memcpy(to, &value, sizeof value);
}

// Lower-case hexadecimal, for messages and tests. from_hex accepts both cases and asserts that its input is valid.
[[nodiscard]] std::string to_hex(ByteView bytes);
[[nodiscard]] Bytes from_hex(std::string_view text);

}  // namespace moldau
