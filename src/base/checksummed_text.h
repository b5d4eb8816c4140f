// Text files of Moldau's own end with a line `crc32c=XXXXXXXX`, so that a flipped bit or a short file is never taken
// for what was written. Pure functions, for any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace moldau {

// Appends the checksum line to `text`, which is empty or ends with a newline.
[[nodiscard]] std::string with_checksum(std::string text);

// The text before the checksum line; null if that line is missing or wrong.
[[nodiscard]] std::optional<std::string_view> without_checksum(std::string_view file);

}  // namespace moldau
