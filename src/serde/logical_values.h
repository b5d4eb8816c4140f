// Decimals, UUIDs, dates and times as text, for the logical types of Avro, Protobuf and Kafka Connect. Conversions are
// exact: a parser fails where it would have to round.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace moldau::serde {

inline constexpr int max_decimal_digits = 1000;  // for the scale too; conversions take quadratic time

// Formats `unscaled` × 10^-scale, as in "-12.34". `unscaled` is big-endian, in two's complement. Returns nullopt if it
// is empty or too long.
[[nodiscard]] std::optional<std::string> format_decimal(ByteView unscaled, int64_t scale);

// The reverse, in as few bytes as possible. Also accepts an exponent ("1.5e3"). Returns nullopt if the number needs
// more than `scale` digits after the point, or more than `precision` digits in all.
[[nodiscard]] std::optional<Bytes> parse_decimal(std::string_view text, int64_t scale, int64_t precision);

// Formats 16 bytes as in "123e4567-e89b-12d3-a456-426614174000" (RFC 9562), and the reverse.
[[nodiscard]] std::string format_uuid(ByteView bytes);
[[nodiscard]] std::optional<Bytes> parse_uuid(std::string_view text);

// How an integer counts time.
struct TimeUnit {
  enum class Kind : uint8_t {
    date,             // days since 1970-01-01: "2026-12-26"
    time,             // since midnight: "12:30:00.123"
    timestamp,        // since 1970-01-01 in UTC: "2026-12-26T12:30:00.123Z"
    local_timestamp,  // the same without a time zone, and without "Z"
  };
  Kind kind = Kind::date;
  int digits = 0;  // of the fraction of a second: 0, 3, 6 or 9
};

// Appends a JSON string in ISO 8601, or the bare number if it is outside the years 1 to 9999 or outside one day.
void append_time(std::string& json, int64_t count, TimeUnit unit);

// The reverse. A timestamp needs "Z" or an offset such as "+01:00"; the fraction is optional.
[[nodiscard]] std::optional<int64_t> parse_time(std::string_view text, TimeUnit unit);

}  // namespace moldau::serde
