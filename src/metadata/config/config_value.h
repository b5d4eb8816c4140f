// Config values: parsing and validation as in Kafka's ConfigDef, and formatting for DescribeConfigs. Pure, thread-safe
// functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "metadata/config/config_key.h"

namespace moldau::metadata {

// A parsed config value. Kafka's BOOLEAN is stored as bool; INT, SHORT and LONG as int64_t; DOUBLE as double; LIST as a
// vector; and STRING, CLASS and PASSWORD as a string. A null value is std::monostate.
using ConfigValue = std::variant<std::monostate, bool, int64_t, double, std::string, std::vector<std::string>>;

// A validation error. The message is one sentence with the key, the value (hidden if sensitive) and the valid values.
struct ConfigError {
  std::string key;
  std::string message;
};

// Parses and validates `text`, ignoring surrounding whitespace.
[[nodiscard]] result<ConfigValue, ConfigError> parse_config_value(const ConfigKey& key, std::string_view text);

// Returns the parsed default, or null if the key has none.
[[nodiscard]] ConfigValue default_config_value(const ConfigKey& key);

// Formats a value as Kafka does: lists are comma-separated, doubles use Java's format, and null is empty.
[[nodiscard]] std::string format_config_value(const ConfigValue& value);

// A human-readable description of the valid values: "a 32-bit integer of at least 1".
[[nodiscard]] std::string describe_valid_values(const ConfigKey& key);

// Formats a number like Java's Double.toString().
[[nodiscard]] std::string format_java_double(double value);

// Splits on commas and trims each entry; a blank string yields an empty list.
[[nodiscard]] std::vector<std::string> split_list(std::string_view text);

// Parses a decimal integer in [min, max], with the syntax of Java's Integer.parseInt and Long.parseLong (including
// "+5").
[[nodiscard]] std::optional<int64_t> parse_integer(std::string_view text, int64_t min, int64_t max);

}  // namespace moldau::metadata
