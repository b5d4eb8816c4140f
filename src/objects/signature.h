// AWS Signature Version 4, in the variant for S3, which neither normalizes the path nor encodes it twice. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::objects {

struct Credentials {
  std::string access_key_id;
  std::string secret_access_key;
  std::string session_token;          // empty for long-term keys
  std::optional<int64_t> expires_ms;  // wall clock
};

using Parameters = std::map<std::string, std::string>;

struct UnsignedRequest {
  std::string method;
  std::string path;    // already encoded
  Parameters query;    // not encoded
  Parameters headers;  // lower-case names, including `host` and `x-amz-content-sha256`
};

inline constexpr std::string_view empty_sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

// Percent-encodes everything except unreserved characters (RFC 3986) and those in `kept`.
[[nodiscard]] std::string uri_encode(std::string_view text, std::string_view kept = "");
// `a=1&b=`: the form that is signed, and also sent.
[[nodiscard]] std::string query_string(const Parameters& query);

// Returns the request's headers, with the date, the session token and `authorization` added.
[[nodiscard]] Parameters signed_headers(const UnsignedRequest& request, const Credentials& credentials,
                                        std::string_view region, int64_t now_ms);

}  // namespace moldau::objects
