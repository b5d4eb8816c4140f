// Parses ISO 8601 durations (PnDTnHnMn.nS), like java.time.Duration.parse.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace moldau::metadata {

// Returns milliseconds, rounded toward zero, or nullopt on invalid input or overflow.
[[nodiscard]] std::optional<int64_t> parse_iso_duration_ms(std::string_view text);

}  // namespace moldau::metadata
