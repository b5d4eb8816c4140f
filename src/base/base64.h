// Base64 (RFC 4648): with the standard alphabet and padding (section 4), and the form for URLs without padding
// (section 5).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace moldau {

[[nodiscard]] std::string to_base64(ByteView bytes);
[[nodiscard]] std::string to_base64url(ByteView bytes);
// Return null for anything that the functions above would not produce.
[[nodiscard]] std::optional<Bytes> from_base64(std::string_view text);
[[nodiscard]] std::optional<Bytes> from_base64url(std::string_view text);

}  // namespace moldau
