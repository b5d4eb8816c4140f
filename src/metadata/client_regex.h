// Compiles the regular expressions that clients send. RE2 matches in linear time, but the factor is the size of the
// program, and its parser expands Unicode classes before it applies any limit.
#pragma once

#include <re2/re2.h>

#include <memory>
#include <string_view>

namespace moldau::metadata {

// What one compiled pattern may take, with the states that matching adds.
inline constexpr size_t max_client_regex_bytes = 1 << 20;

// Null if the pattern is invalid, has more than 8 Unicode classes, or its repetitions make the program much larger than
// the text. A pattern may list a thousand topics.
[[nodiscard]] std::unique_ptr<const re2::RE2> compile_client_regex(std::string_view pattern);

}  // namespace moldau::metadata
