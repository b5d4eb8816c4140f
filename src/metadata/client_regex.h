// Compiles client-supplied regular expressions with resource limits. RE2 matches in linear time, but the cost also
// scales with the program size, and its parser expands Unicode classes before applying any limit.
#pragma once

#include <re2/re2.h>

#include <memory>
#include <string_view>

namespace moldau::metadata {

// Memory limit for one compiled pattern, including the DFA states built during matching.
inline constexpr size_t max_client_regex_bytes = 1 << 20;

// Returns null if the pattern is invalid, has more than 8 Unicode classes, or has repetitions that make the program
// much larger than the pattern. An alternation of a thousand topic names is within the limits.
[[nodiscard]] std::unique_ptr<const re2::RE2> compile_client_regex(std::string_view pattern);

}  // namespace moldau::metadata
