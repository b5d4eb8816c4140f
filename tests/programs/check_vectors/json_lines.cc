#include "check_vectors/json_lines.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cmath>
#include <cstdlib>
#include <fstream>
#include <sstream>

namespace moldau::vectors {

namespace json = boost::json;

namespace {

[[noreturn]] void exit_malformed(std::string_view reason) {
  fmt::print(stderr, "error: malformed vectors: {}\n", reason);
  std::exit(2);
}

json::value parse(std::string_view text, const std::filesystem::path& path) {
  boost::system::error_code error;
  json::parse_options options;
  options.max_depth = 64;
  json::value value = json::parse(json::string_view(text.data(), text.size()), error, {}, options);
  if (error) exit_malformed(fmt::format("{}: {}", path.string(), error.message()));
  return value;
}

const json::value& field_of(const json::object& object, std::string_view field) {
  const json::value* value = object.if_contains(field);
  if (value == nullptr) exit_malformed(fmt::format("no field {} in {}", field, json::serialize(object).substr(0, 200)));
  return *value;
}

bool is_same_number(const json::value& a, const json::value& b) {
  if (a.is_double() || b.is_double()) {
    const double x = a.to_number<double>();
    const double y = b.to_number<double>();
    return x == y || std::abs(x - y) <= std::abs(x) * 1e-15;
  }
  boost::system::error_code a_out_of_range;
  boost::system::error_code b_out_of_range;
  const auto x = a.to_number<int64_t>(a_out_of_range);
  const auto y = b.to_number<int64_t>(b_out_of_range);
  if (a_out_of_range || b_out_of_range) return a == b;
  return x == y;
}

std::string abbreviate(const json::value& value) {
  std::string text = json::serialize(value);
  return text.size() <= 120 ? text : text.substr(0, 120) + "...";
}

std::string difference_at(const std::string& json_path, const json::value& actual, const json::value& expected) {
  if (actual.is_object() && expected.is_object()) {
    for (const auto& [name, value] : expected.get_object()) {
      const json::value* actual_value = actual.get_object().if_contains(name);
      if (actual_value == nullptr) return fmt::format("{}.{} is missing", json_path, std::string_view(name));
      std::string inner = difference_at(json_path + "." + std::string(name), *actual_value, value);
      if (!inner.empty()) return inner;
    }
    for (const auto& [name, value] : actual.get_object())
      if (!expected.get_object().contains(name))
        return fmt::format("unexpected {}.{}", json_path, std::string_view(name));
    return {};
  }
  if (actual.is_array() && expected.is_array()) {
    if (actual.get_array().size() != expected.get_array().size())
      return fmt::format("{} has {} elements, expected {}", json_path, actual.get_array().size(),
                         expected.get_array().size());
    for (size_t i = 0; i < expected.get_array().size(); ++i) {
      std::string inner =
          difference_at(fmt::format("{}[{}]", json_path, i), actual.get_array()[i], expected.get_array()[i]);
      if (!inner.empty()) return inner;
    }
    return {};
  }
  const bool is_same =
      actual.is_number() && expected.is_number() ? is_same_number(actual, expected) : actual == expected;
  return is_same ? std::string()
                 : fmt::format("{}: got {}, expected {}", json_path, abbreviate(actual), abbreviate(expected));
}

}  // namespace

void for_each_line(const std::filesystem::path& path, const std::function<void(const json::object&)>& callback) {
  std::ifstream in(path);
  if (!in) exit_malformed(path.string() + " cannot be read");
  for (std::string line; std::getline(in, line);) {
    const json::value value = parse(line, path);
    if (!value.is_object()) exit_malformed(path.string() + ": a line is not an object");
    callback(value.get_object());
  }
}

json::value read_json(const std::filesystem::path& path) {
  std::ifstream in(path);
  if (!in) exit_malformed(path.string() + " cannot be read");
  std::ostringstream text;
  text << in.rdbuf();
  return parse(text.str(), path);
}

std::string string_of(const json::object& object, std::string_view field) {
  const json::value& value = field_of(object, field);
  if (!value.is_string()) exit_malformed(fmt::format("{} is not a string", field));
  return std::string(value.get_string());
}

int64_t number_of(const json::object& object, std::string_view field) {
  const json::value& value = field_of(object, field);
  if (value.is_uint64()) return static_cast<int64_t>(value.get_uint64());
  if (!value.is_int64()) exit_malformed(fmt::format("{} is not an integer", field));
  return value.get_int64();
}

bool bool_of(const json::object& object, std::string_view field) {
  const json::value& value = field_of(object, field);
  if (!value.is_bool()) exit_malformed(fmt::format("{} is not a boolean", field));
  return value.get_bool();
}

Bytes hex_of(const json::object& object, std::string_view field) { return from_hex(string_of(object, field)); }

const json::object& object_of(const json::object& object, std::string_view field) {
  const json::value& value = field_of(object, field);
  if (!value.is_object()) exit_malformed(fmt::format("{} is not an object", field));
  return value.get_object();
}

const json::value* find(const json::object& object, std::string_view field) {
  const json::value* value = object.if_contains(field);
  return value == nullptr || value->is_null() ? nullptr : value;
}

std::string difference(const json::value& actual, const json::value& expected) {
  return difference_at("", actual, expected);
}

std::string difference(ByteView actual, ByteView expected) {
  if (equal(actual, expected)) return {};
  size_t at = 0;
  while (at < actual.size() && at < expected.size() && actual[at] == expected[at]) ++at;
  const auto excerpt = [at](ByteView bytes) {
    const size_t from = std::min(at, bytes.size());
    return to_hex(bytes.subspan(from, std::min<size_t>(16, bytes.size() - from)));
  };
  return fmt::format("got {} bytes, expected {}; at byte {}: got {}, expected {}", actual.size(), expected.size(), at,
                     excerpt(actual), excerpt(expected));
}

}  // namespace moldau::vectors
