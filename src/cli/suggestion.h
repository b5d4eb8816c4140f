// "Did you mean" for mistyped commands, options and names. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace moldau::cli {

// Returns advice such as "Did you mean orders?", or an empty string if `known` contains `typed` or nothing like it.
// `prefix` is put before each suggested name.
[[nodiscard]] std::string did_you_mean(std::string_view typed, const std::vector<std::string>& known,
                                       std::string_view prefix = "");

}  // namespace moldau::cli
