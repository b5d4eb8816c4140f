// Kafka's Uuid: 128 bits, written as 22 characters of URL-safe base64 without padding. Like Kafka, it compares both
// halves as signed numbers.
#pragma once

#include <fmt/format.h>

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace moldau {

struct Uuid {
  int64_t most_significant = 0;
  int64_t least_significant = 0;

  friend constexpr auto operator<=>(const Uuid&, const Uuid&) = default;
  [[nodiscard]] constexpr bool is_zero() const { return most_significant == 0 && least_significant == 0; }
  // Whether this id denotes a state (unassigned, lost, migrating) rather than a log directory: Kafka reserves the ids
  // below 100, compared as signed numbers (KIP-858).
  [[nodiscard]] constexpr bool is_reserved_directory() const {
    return most_significant == 0 && least_significant < 100;
  }
  [[nodiscard]] std::string to_string() const;
  // Accepts 22 base64url characters, optionally followed by up to two `=`, and ignores the four unused low bits.
  // Returns null for anything else.
  [[nodiscard]] static std::optional<Uuid> parse(std::string_view text);
};

inline constexpr Uuid zero_uuid{};
inline constexpr Uuid metadata_topic_id{0, 1};

}  // namespace moldau

template <>
struct std::hash<moldau::Uuid> {
  std::size_t operator()(const moldau::Uuid& id) const {
    return static_cast<std::size_t>(id.most_significant) * 31 ^ static_cast<std::size_t>(id.least_significant);
  }
};

template <>
struct fmt::formatter<moldau::Uuid> : fmt::formatter<std::string> {
  auto format(const moldau::Uuid& id, fmt::format_context& context) const {
    return fmt::formatter<std::string>::format(id.to_string(), context);
  }
};
