// Base64 (RFC 4648): the standard alphabet with padding (section 4), and the URL-safe alphabet without padding (section
// 5).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace moldau {

[[nodiscard]] std::string to_base64(ByteView bytes);
[[nodiscard]] std::string to_base64url(ByteView bytes);
// Strict decoders: they return null unless the input is canonically encoded.
[[nodiscard]] std::optional<Bytes> from_base64(std::string_view text);
[[nodiscard]] std::optional<Bytes> from_base64url(std::string_view text);

}  // namespace moldau
