// Reduces the iteration count of randomized tests in sanitizer builds, which run about ten times slower.
#pragma once

#include <cstdint>

namespace moldau {

#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
inline constexpr bool has_sanitizer = true;
#else
inline constexpr bool has_sanitizer = false;
#endif

// Returns `count`, or a tenth of `count` in a sanitizer build.
constexpr uint64_t rounds_for_test(uint64_t count) { return has_sanitizer ? (count + 9) / 10 : count; }

}  // namespace moldau
