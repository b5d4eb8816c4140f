// Parses "name=value" arguments.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace moldau::cli {

// Returns nullopt if the '=' is missing or the name is empty. The value may be empty, and may contain '='.
[[nodiscard]] inline std::optional<std::pair<std::string, std::string>> parse_key_value(std::string_view text) {
  const size_t separator = text.find('=');
  if (separator == std::string_view::npos || separator == 0) return std::nullopt;
  return std::pair(std::string(text.substr(0, separator)), std::string(text.substr(separator + 1)));
}

}  // namespace moldau::cli
