// The gzip content coding of HTTP responses (RFC 9110, section 8.4.1.3). Thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace moldau::http {

// Whether the value of an Accept-Encoding header names gzip, with a weight above 0.
[[nodiscard]] bool accepts_gzip(std::string_view accept_encoding);

// Compresses at the fastest level.
[[nodiscard]] std::string gzip(std::string_view text);

}  // namespace moldau::http
