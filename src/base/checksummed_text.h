// Moldau-specific text files end with a `crc32c=XXXXXXXX` line, so that bit flips and truncation are detected. These
// functions are pure and thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau {

// Appends the checksum line to `text`, which is empty or ends with a newline.
[[nodiscard]] std::string with_checksum(std::string text);

// Verifies and strips the checksum line. Returns null if that line is missing or the checksum does not match.
[[nodiscard]] std::optional<std::string_view> without_checksum(std::string_view file);

}  // namespace moldau
