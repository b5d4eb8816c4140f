// Converts config values with units, such as retention.ms=7d or segment.bytes=1GiB, to the numbers that brokers expect.
// The name of a config determines its unit. Pure.
#pragma once

#include <string>
#include <string_view>

#include "client/error.h"

namespace moldau::tooling {

// Returns the value to send. Plain integers, and the values of configs that are neither durations nor sizes, are
// returned unchanged for the broker to check. Fails with Kind::invalid if a number has a unit that does not fit.
[[nodiscard]] client::client_result<std::string> plain_config_value(std::string_view name, std::string_view value);

}  // namespace moldau::tooling
