// The text forms of UTC times in S3 and its credential services. Times are milliseconds since the Unix epoch.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::objects {

// 20130524T000000Z
[[nodiscard]] std::string to_basic_time(int64_t time_ms);
// 2013-05-24T00:00:00Z; ignores fractions of a second.
[[nodiscard]] std::optional<int64_t> from_iso_time(std::string_view text);
// Fri, 24 May 2013 00:00:00 GMT
[[nodiscard]] std::optional<int64_t> from_http_time(std::string_view text);

}  // namespace moldau::objects
