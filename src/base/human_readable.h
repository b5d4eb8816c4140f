// Human-readable formatting of timestamps, durations, sizes, counts and untrusted strings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace moldau {

// Formats a timestamp in UTC, as in "2026-11-22T16:00:00.123Z". Returns "-" for a negative timestamp.
[[nodiscard]] std::string format_timestamp(int64_t epoch_ms);
// Formats a duration, rounded down: "850 ms", "12.5 s", "3m 20s", "2h 5m", "4d 3h".
[[nodiscard]] std::string format_duration(int64_t duration_ms);
// Formats a size in binary units: "512 B", "1.5 KiB", "3.2 GiB".
[[nodiscard]] std::string format_size(uint64_t bytes);
// Formats a number with thousands separators: "1,234,567".
[[nodiscard]] std::string format_count(int64_t count);
// Formats a count with its noun: "1 partition", "1,234 partitions".
[[nodiscard]] std::string pluralize(size_t count, std::string_view noun);
// Escapes control characters and invalid UTF-8 bytes as \n, \t or \xNN.
[[nodiscard]] std::string printable(std::string_view text);
[[nodiscard]] bool is_utf8(std::string_view text);
// Replaces each invalid UTF-8 byte with U+FFFD.
[[nodiscard]] std::string to_utf8(std::string text);

}  // namespace moldau
