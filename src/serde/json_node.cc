#include "serde/json_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/basic_parser_impl.hpp>
#include <charconv>
#include <utility>

#include "serde/json_text.h"
#include "serde/schema.h"

namespace moldau::serde {

namespace {

// The handler of boost::json::basic_parser.
struct TreeBuilder {
  using Kind = JsonNode::Kind;
  using Error = boost::system::error_code;
  using Text = boost::json::string_view;
  static constexpr size_t max_object_size = SIZE_MAX;
  static constexpr size_t max_array_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX;

  explicit TreeBuilder(size_t max_nodes) : remaining_nodes(max_nodes) {}

  bool on_document_begin(Error&) { return true; }
  bool on_document_end(Error&) { return true; }
  bool on_comment_part(Text, Error&) { return true; }
  bool on_comment(Text, Error&) { return true; }
  bool on_array_begin(Error&) { return open(Kind::array); }
  bool on_object_begin(Error&) { return open(Kind::object); }
  bool on_array_end(size_t, Error& error) { return close(error); }
  bool on_object_end(size_t, Error& error) { return close(error); }
  bool on_key_part(Text part, size_t, Error&) { return append(next.name, part); }
  bool on_key(Text part, size_t, Error&) { return append(next.name, part); }
  bool on_string_part(Text part, size_t, Error&) { return append(next.text, part); }
  bool on_number_part(Text part, Error&) { return append(next.text, part); }
  bool on_string(Text part, size_t, Error& error) { return finish(Kind::string, part, error); }
  bool on_int64(int64_t, Text part, Error& error) { return finish(Kind::number, part, error); }
  bool on_uint64(uint64_t, Text part, Error& error) { return finish(Kind::number, part, error); }
  bool on_double(double, Text part, Error& error) { return finish(Kind::number, part, error); }
  bool on_bool(bool value, Error& error) { return finish(Kind::boolean, value ? "true" : "false", error); }
  bool on_null(Error& error) { return finish(Kind::null, "null", error); }

  static bool append(std::string& text, Text part) {
    text.append(part.data(), part.size());
    return true;
  }
  bool open(Kind kind) {
    next.kind = kind;
    parents.push_back(std::exchange(next, {}));
    return true;
  }
  bool close(Error& error) {
    next = std::move(parents.back());
    parents.pop_back();
    return finish(next.kind, "", error);
  }
  bool finish(Kind kind, Text part, Error& error) {
    if (remaining_nodes-- == 0) {
      error = boost::json::error::array_too_large;
      return false;
    }
    next.kind = kind;
    append(next.text, part);
    if (!parents.empty()) parents.back().children.push_back(std::exchange(next, {}));
    return true;
  }

  size_t remaining_nodes;
  std::vector<JsonNode> parents;
  JsonNode next;  // at the end, the root
};

}  // namespace

const JsonNode* JsonNode::find(std::string_view member) const {
  if (kind != Kind::object) return nullptr;
  const auto found = std::ranges::find(children, member, &JsonNode::name);
  return found == children.end() ? nullptr : &*found;
}

std::string_view JsonNode::text_of(std::string_view member) const {
  const JsonNode* found = find(member);
  return found == nullptr ? std::string_view() : found->text;
}

std::optional<int64_t> JsonNode::integer() const {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (kind != Kind::number || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

size_t JsonNode::count_nodes() const {
  size_t count = 1;
  for (const JsonNode& child : children) count += child.count_nodes();
  return count;
}

result<JsonNode, std::string> parse_json(std::string_view text, size_t max_bytes) {
  boost::json::parse_options options;
  options.max_depth = max_json_depth;
  boost::json::basic_parser<TreeBuilder> parser(options, max_bytes / sizeof(JsonNode));
  boost::system::error_code error;
  const size_t parsed_bytes = parser.write_some(false, text.data(), text.size(), error);
  if (!error && parsed_bytes < text.size()) error = boost::json::error::extra_data;
  if (error == boost::json::error::array_too_large) return fail(expands_too_far(max_bytes));
  if (error) return fail(fmt::format("invalid JSON at byte {}: {}", parsed_bytes + 1, error.message()));
  return std::move(parser.handler().next);
}

void append_json(std::string& json, const JsonNode& node) {
  using enum JsonNode::Kind;
  if (node.kind == string) return append_json_string(json, node.text);
  if (node.kind != array && node.kind != object) {
    json += node.text;
    return;
  }
  json += node.kind == array ? '[' : '{';
  for (const JsonNode& child : node.children) {
    if (&child != node.children.data()) json += ',';
    if (node.kind == object) {
      append_json_string(json, child.name);
      json += ':';
    }
    append_json(json, child);
  }
  json += node.kind == array ? ']' : '}';
}

}  // namespace moldau::serde
