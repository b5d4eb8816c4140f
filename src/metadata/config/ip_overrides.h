// Parses max.connections.per.ip.overrides: per-address connection limits, such as "10.0.0.1:5,::1:100".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace moldau::metadata {

// Expects a validated value; a non-numeric limit is treated as 0.
[[nodiscard]] std::vector<std::pair<std::string, int32_t>> parse_ip_overrides(std::string_view text);

}  // namespace moldau::metadata
