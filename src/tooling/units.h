// Parses times, durations, sizes and addresses; base/human_readable.h formats them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/human_readable.h"

namespace moldau::tooling {

// Accepts "1500" (ms), "90s", "1h30m", "2d", "250ms", "PT1H30M", "P2D", each also with a leading '-'.
[[nodiscard]] std::optional<int64_t> parse_duration_ms(std::string_view text);

// Accepts "2026-11-22T16:00:00Z", also with fractions of a second, with an offset such as +01:00, or without a zone
// (UTC); a date; "@1750000000000" or a plain number of more than 10 digits (ms since 1970). Returns ms since 1970.
[[nodiscard]] std::optional<int64_t> parse_instant_ms(std::string_view text);

// Parses a size into bytes. Accepts "1000" (bytes), "50MB" (decimal) and "50MiB" (binary); the prefixes k, G and T work
// like M.
[[nodiscard]] std::optional<int64_t> parse_size(std::string_view text);

// An address, written as "host:port", "[::1]:9092" or "host" (which implies port 9092).
struct HostPort {
  std::string host;
  uint16_t port = 9092;
};
[[nodiscard]] std::optional<HostPort> parse_host_port(std::string_view text);

}  // namespace moldau::tooling
