// A JSON tree that keeps each number as its text. boost::json::value would round long decimals and integers to a
// double, and Boost 1.81 does not always pick the nearest one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace moldau::serde {

inline constexpr size_t max_json_depth = 128;

struct JsonNode {
  enum class Kind : uint8_t { null, boolean, number, string, array, object };

  Kind kind = Kind::null;
  std::string name;  // within the parent object
  std::string text;  // a string without its escapes, or a number, boolean or null as written
  std::vector<JsonNode> children;

  // Returns the first member with this name, or null.
  [[nodiscard]] const JsonNode* find(std::string_view member) const;
  // Returns the text of a member; empty if there is none.
  [[nodiscard]] std::string_view text_of(std::string_view member) const;
  // Returns nullopt unless this is an integer that fits.
  [[nodiscard]] std::optional<int64_t> integer() const;
  // The number of nodes in this tree.
  [[nodiscard]] size_t count_nodes() const;
};

// Fails with the reason if `text` is not one JSON value, or if the tree would need more than `max_bytes`.
[[nodiscard]] result<JsonNode, std::string> parse_json(std::string_view text, size_t max_bytes);

// Appends the value without whitespace.
void append_json(std::string& json, const JsonNode& node);

}  // namespace moldau::serde
