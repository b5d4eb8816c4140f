#include "serde/json_assertions.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <span>
#include <stdexcept>

namespace moldau::serde {

namespace {

namespace json = boost::json;

void require_form(bool is_valid, std::string_view keyword, std::string_view form) {
  if (!is_valid) throw std::invalid_argument(fmt::format("{} must be {}", keyword, form));
}

bool has_json_type(const json::value& value, const json::value& type) {
  const std::pair<const char*, bool> types[] = {{"string", value.is_string()}, {"object", value.is_object()},
                                                {"integer", value.is_int64()}, {"number", value.is_number()},
                                                {"array", value.is_array()},   {"boolean", value.is_bool()},
                                                {"null", value.is_null()}};
  for (const auto& [name, matches] : types)
    if (type.is_string() && type.get_string() == name) return matches;
  throw std::invalid_argument(fmt::format("{} is not a type", json::serialize(type)));
}

std::optional<std::string> check_number_bounds(const json::object& schema, const json::value& value) {
  static constexpr struct {
    const char* keyword;
    const char* exclusive_keyword;
    bool is_upper;
  } sides[] = {{"minimum", "exclusiveMinimum", false}, {"maximum", "exclusiveMaximum", true}};
  for (const auto& side : sides) {
    const json::value* exclusive = schema.if_contains(side.exclusive_keyword);
    for (const json::value* bound : {schema.if_contains(side.keyword), exclusive}) {
      if (bound == nullptr || (bound == exclusive && bound->is_bool())) continue;
      const bool is_exclusive = bound == exclusive || (exclusive != nullptr && *exclusive == true);
      require_form(bound->is_number(), bound == exclusive ? side.exclusive_keyword : side.keyword, "a number");
      if (!value.is_number()) continue;
      const auto order = value.to_number<long double>() <=> bound->to_number<long double>();
      if (order == 0 ? is_exclusive : (order > 0) == side.is_upper)
        return fmt::format("it is out of range: the {} is {}", is_exclusive ? side.exclusive_keyword : side.keyword,
                           bound->to_number<double>());
    }
  }
  return std::nullopt;
}

// The length of a string counts code points.
int64_t json_size_of(const json::value& value) {
  if (value.is_string()) return std::ranges::count_if(value.get_string(), [](char c) { return (c & 0xc0) != 0x80; });
  return value.is_array() ? std::ssize(value.get_array()) : std::ssize(value.get_object());
}

std::optional<std::string> check_size_bounds(const json::object& schema, const json::value& value) {
  static constexpr std::pair<std::string_view, json::kind> keywords[] = {
      {"minLength", json::kind::string}, {"maxLength", json::kind::string},     {"minItems", json::kind::array},
      {"maxItems", json::kind::array},   {"minProperties", json::kind::object}, {"maxProperties", json::kind::object}};
  for (const auto& [keyword, kind] : keywords) {
    const json::value* bound = schema.if_contains(keyword);
    if (bound == nullptr) continue;
    require_form(bound->is_int64() && bound->get_int64() >= 0, keyword, "a non-negative integer");
    if (value.kind() != kind) continue;
    const int64_t size = json_size_of(value);
    if (keyword.starts_with("max") ? size > bound->get_int64() : size < bound->get_int64())
      return fmt::format("its size is {}, but {} is {}", size, keyword, bound->get_int64());
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> find_failed_assertion(const json::object& schema, const json::value& value) {
  if (const json::value* type = schema.if_contains("type"); type != nullptr && !type->is_object()) {
    const auto types = type->is_array() ? std::span<const json::value>(type->get_array()) : std::span(type, 1);
    if (std::ranges::none_of(types, [&](const json::value& each) { return has_json_type(value, each); }))
      return fmt::format("its type is not {}", json::serialize(*type));
  }
  if (const json::value* constant = schema.if_contains("const"); constant != nullptr && *constant != value)
    return fmt::format("it is not {}", json::serialize(*constant));
  if (const json::value* choices = schema.if_contains("enum")) {
    require_form(choices->is_array(), "enum", "an array");
    if (std::ranges::count(choices->get_array(), value) == 0)
      return fmt::format("it is none of {}", json::serialize(*choices));
  }
  if (const json::value* names = schema.if_contains("required")) {
    require_form(names->is_array() && std::ranges::all_of(names->get_array(), &json::value::is_string), "required",
                 "an array of strings");
    for (const json::value& name : names->get_array())
      if (value.is_object() && !value.get_object().contains(name.get_string()))
        return fmt::format("the required property {} is missing", json::serialize(name));
  }
  if (auto violation = check_number_bounds(schema, value)) return violation;
  return check_size_bounds(schema, value);
}

}  // namespace moldau::serde
