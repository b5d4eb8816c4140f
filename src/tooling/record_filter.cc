#include "tooling/record_filter.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <span>

#include "base/human_readable.h"
#include "base/text.h"
#include "serde/json_node.h"

namespace moldau::tooling {

namespace {

using serde::JsonNode;

constexpr size_t max_searched_tree_bytes = 32 << 20;

std::string_view shown_text(const std::optional<Bytes>& bytes, const serde::Decoded& decoded) {
  return !decoded.json.empty() || !bytes ? decoded.json : as_text(*bytes);
}

bool has_string_with(const JsonNode& node, std::string_view text) {
  return node.name.contains(text) || node.text.contains(text) ||
         std::ranges::any_of(node.children, [text](const JsonNode& child) { return has_string_with(child, text); });
}

// Removes the whitespace outside strings. A fragment may begin inside one.
std::string without_whitespace(std::string_view fragment, bool is_in_string) {
  std::string compact;
  for (size_t i = 0; i < fragment.size(); ++i) {
    if (fragment[i] == '"') is_in_string = !is_in_string;
    if (is_in_string || !std::string_view(" \t\r\n").contains(fragment[i])) compact += fragment[i];
    if (fragment[i] == '\\' && i + 1 < fragment.size()) compact += fragment[++i];
  }
  return compact;
}

// A long double holds every 64-bit integer exactly.
std::optional<long double> number_in(const std::string& text) {
  char* end = nullptr;
  const long double number = std::strtold(text.c_str(), &end);
  const bool is_number = !text.empty() && end == text.c_str() + text.size() &&
                         text.find_first_not_of("0123456789+-.eE") == std::string::npos;
  return is_number ? std::optional(number) : std::nullopt;
}

// Decimals are decoded as strings, so those are ordered as numbers too, but they are equal only as text.
bool holds_for(const FieldFilter::Condition& condition, const JsonNode& node) {
  const std::string& comparison = condition.comparison;
  if (comparison == "~")
    return node.text.contains(condition.operand) || std::ranges::any_of(node.children, [&](const JsonNode& child) {
             return has_string_with(child, condition.operand);
           });
  if (node.kind == JsonNode::Kind::object) return comparison == "!=";
  std::partial_ordering order = node.text <=> condition.operand;
  const bool is_equality = comparison == "=" || comparison == "!=";
  const auto left = number_in(node.text);
  const auto right = number_in(condition.operand);
  if (left && right && (node.kind == JsonNode::Kind::number || !is_equality))
    order = *left <=> *right;
  else if (!is_equality && (right || node.kind != JsonNode::Kind::string))
    return false;
  if (is_equality) return (order == 0) == (comparison == "=");
  return (order == 0 && comparison.ends_with('=')) || (comparison.starts_with('<') ? order < 0 : order > 0);
}

bool holds_at(const FieldFilter::Condition& condition, const JsonNode& node, std::span<const std::string> path) {
  if (node.kind == JsonNode::Kind::array)
    return std::ranges::any_of(node.children,
                               [&](const JsonNode& element) { return holds_at(condition, element, path); });
  if (path.empty()) return holds_for(condition, node);
  const JsonNode* member = node.find(path.front());
  return member != nullptr && holds_at(condition, *member, path.subspan(1));
}

}  // namespace

bool contains_text(const std::optional<Bytes>& bytes, const serde::Decoded& decoded, std::string_view text) {
  if (text.empty() || (bytes && as_text(*bytes).contains(text)) || decoded.json.contains(text)) return true;
  const std::string_view json = shown_text(bytes, decoded);
  if (!json.contains('\\') && text.find_first_of("\":,[]{} \t\n") == std::string_view::npos) return false;
  const auto tree = serde::parse_json(json, max_searched_tree_bytes);
  if (!tree) return false;
  std::string compact;
  append_json(compact, *tree);
  return has_string_with(*tree, text) || std::ranges::any_of(std::array{false, true}, [&](bool is_in_string) {
           const std::string fragment = without_whitespace(text, is_in_string);
           return fragment.find_first_of("\":,") != std::string::npos && compact.contains(fragment);
         });
}

result<FieldFilter, std::string> FieldFilter::parse(std::string_view text) {
  constexpr size_t max_conditions = 20;
  FieldFilter filter;
  for (text = trimmed(text); !text.empty();) {
    const size_t start = text.find_first_of("=!<>~");
    const std::string_view path = trimmed(text.substr(0, start));
    const bool is_long = start != std::string_view::npos && text.substr(start + 1).starts_with('=');
    Condition condition{.comparison =
                            start == std::string_view::npos ? "" : std::string(text.substr(start, is_long ? 2 : 1))};
    if (path.empty() || path.starts_with('.') || condition.comparison.empty() || condition.comparison == "!" ||
        condition.comparison == "~=" || filter.conditions_.size() == max_conditions)
      return fail(fmt::format("'{}' is not a condition such as status=PAID, total>100 or customer.name~Ada",
                              printable(text.substr(0, 100))));
    text = trimmed(text.substr(start + condition.comparison.size()));
    if (condition.comparison == "==") condition.comparison = "=";
    const size_t quote = text.starts_with('"') ? text.find('"', 1) : std::string_view::npos;
    const size_t end = std::min(text.size(), text.find(" and ", quote == std::string_view::npos ? 0 : quote));
    condition.operand = quote == std::string_view::npos ? trimmed(text.substr(0, end)) : text.substr(1, quote - 1);
    const bool is_ambiguous =
        quote == std::string_view::npos
            ? condition.operand.find_first_of("=<>") != std::string::npos || condition.operand.find_first_of("'\"") == 0
            : !trimmed(text.substr(quote + 1, end - quote - 1)).empty();
    if (is_ambiguous)
      return fail(
          fmt::format("cannot tell what {} is compared with in '{}'. Join conditions with 'and', and put text "
                      "that contains =, < or > in double quotes",
                      printable(path.substr(0, 100)), printable(text.substr(0, 100))));
    text = trimmed(text.substr(std::min(text.size(), end + 5)));
    for (const std::string_view name : parts_of(path, '.')) condition.path.emplace_back(name);
    condition.is_on_key = condition.path.front() == "key";
    if (condition.is_on_key || (condition.path.front() == "value" && condition.path.size() > 1))
      condition.path.erase(condition.path.begin());
    filter.conditions_.push_back(std::move(condition));
  }
  return filter;
}

bool FieldFilter::matches(const client::FetchedRecord& record, const DecodedRecord& decoded) const {
  std::optional<JsonNode> trees[2];
  return std::ranges::all_of(conditions_, [&](const Condition& condition) {
    std::optional<JsonNode>& tree = trees[condition.is_on_key ? 0 : 1];
    const std::string_view text =
        condition.is_on_key ? shown_text(record.key, decoded.key) : shown_text(record.value, decoded.value);
    if (!tree)
      tree = serde::parse_json(text, max_searched_tree_bytes)
                 .value_or(JsonNode{.kind = JsonNode::Kind::string, .text = std::string(text)});
    return holds_at(condition, *tree, condition.path);
  });
}

}  // namespace moldau::tooling
