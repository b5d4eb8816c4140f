// Says where and why a value does not fit its Avro or Protobuf schema.
#pragma once

#include <fmt/format.h>

#include <functional>

#include "base/human_readable.h"
#include "serde/json_node.h"

namespace moldau::serde {

using JsonKind = JsonNode::Kind;

struct Mismatch {
  std::string reason;
  std::string path;  // as in ".items[2].price"

  [[nodiscard]] std::string to_string() const { return path.empty() ? reason : fmt::format("at {}: {}", path, reason); }
};
using Written = result<void, Mismatch>;

[[nodiscard]] inline std::string brief(const JsonNode& value) {
  constexpr size_t max_shown_bytes = 40;
  if (value.kind == JsonKind::array) return "an array";
  if (value.kind == JsonKind::object) return "an object";
  const std::string text =
      to_utf8(value.text.substr(0, max_shown_bytes)) + (value.text.size() > max_shown_bytes ? "..." : "");
  return value.kind == JsonKind::string ? '"' + text + '"' : text;
}

[[nodiscard]] inline auto expected(std::string_view wanted, const JsonNode& value) {
  return fail(Mismatch{fmt::format("expected {}, got {}", wanted, brief(value))});
}

// Prepends `step()` to the path of a mismatch.
[[nodiscard]] Written inside(Written outcome, const auto& step) {
  constexpr size_t max_path_bytes = 200;
  if (!outcome && outcome.error().path.size() < max_path_bytes) outcome.error().path.insert(0, step());
  return outcome;
}

// Joins the first few names.
[[nodiscard]] std::string list_of(const auto& items, const auto& name_of) {
  constexpr size_t max_list_bytes = 200;
  std::string text;
  for (const auto& item : items) {
    if (text.size() > max_list_bytes) return text + ", ...";
    text += (text.empty() ? "" : ", ") + std::string(std::invoke(name_of, item)).substr(0, max_list_bytes);
  }
  return text;
}

[[nodiscard]] inline std::string step_to(const JsonNode& parent, const JsonNode& child) {
  if (parent.kind == JsonKind::object) return "." + to_utf8(child.name.substr(0, 100));
  return fmt::format("[{}]", &child - parent.children.data());
}

[[nodiscard]] inline auto appears_twice(std::string_view field) {
  return fail(Mismatch{to_utf8(fmt::format("the field '{}' appears twice", field.substr(0, 100)))});
}

[[nodiscard]] inline auto no_such_field(std::string_view type, std::string_view name, std::string_view fields) {
  return fail(
      Mismatch{to_utf8(fmt::format("{} has no field '{}'; its fields are {}", type, name.substr(0, 100), fields))});
}

}  // namespace moldau::serde
