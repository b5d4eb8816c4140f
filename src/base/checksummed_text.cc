#include "base/checksummed_text.h"

#include <fmt/format.h>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace moldau {

static std::string checksum_line(std::string_view text) {
  return fmt::format("crc32c={:08x}\n", crc32c(as_bytes(text)));
}

std::string with_checksum(std::string text) { return text += checksum_line(text); }

std::optional<std::string_view> without_checksum(std::string_view file) {
  const size_t line_bytes = checksum_line({}).size();
  if (file.size() < line_bytes) return std::nullopt;
  const std::string_view text = file.substr(0, file.size() - line_bytes);
  if (file.substr(text.size()) != checksum_line(text)) return std::nullopt;
  return text;
}

}  // namespace moldau
