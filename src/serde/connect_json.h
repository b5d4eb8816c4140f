// Kafka Connect's JsonConverter writes {"schema": ..., "payload": ...} with schemas.enable=true. Only the schema tells
// that a base64 string is a decimal, or that a number is a date.
#pragma once

#include <optional>
#include <string>

#include "base/bytes.h"
#include "serde/logical_values.h"

namespace moldau::serde {

inline constexpr std::string_view connect_json_prefix = R"({"schema":{"type":)";

// How a logical type of Connect or Debezium counts time; null for any other name.
[[nodiscard]] std::optional<TimeUnit> connect_time_unit(std::string_view name);

// Returns the payload with its decimals, dates and times as text. Returns nullopt if `bytes` is not such an envelope,
// or needs more than `max_bytes` to parse.
[[nodiscard]] std::optional<std::string> read_connect_json(ByteView bytes, size_t max_bytes);

}  // namespace moldau::serde
