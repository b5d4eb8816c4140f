// JSON Schema, drafts 4 to 2020-12, with bounds on depth and time. json_assertions.h has the simple keywords. `format`,
// `unevaluated*` and `$dynamicRef` are not checked.
#include <fmt/format.h>
#include <re2/re2.h>

#include <boost/json.hpp>
#include <boost/url/decode_view.hpp>
#include <boost/url/parse.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/url.hpp>
#include <cmath>
#include <map>
#include <unordered_set>

#include "base/human_readable.h"
#include "serde/json_assertions.h"
#include "serde/json_node.h"
#include "serde/schema.h"

namespace moldau::serde {

namespace {

namespace json = boost::json;
using Violation = std::optional<std::string>;

constexpr size_t max_validation_depth = 300;
constexpr size_t bytes_per_validation_step = 4;  // ties the time limit to the caller's memory limit
constexpr size_t bytes_per_schema_node = 300;
constexpr int64_t bytes_per_pattern = 64 << 10;

// In JSON Schema, 1.0 is an integer, and equals 1.
void normalize_numbers(json::value& value) {
  constexpr double int64_limit = 0x1p63;
  if (value.is_uint64()) value = INT64_MAX;
  if (const double* number = value.if_double(); number != nullptr && *number == std::trunc(*number))
    value = *number >= int64_limit ? INT64_MAX : *number < -int64_limit ? INT64_MIN : static_cast<int64_t>(*number);
  if (json::array* array = value.if_array())
    for (json::value& item : *array) normalize_numbers(item);
  if (json::object* object = value.if_object())
    for (auto& member : *object) normalize_numbers(member.value());
}

// `text` must have passed parse_json().
json::value to_value(std::string_view text) {
  json::parse_options options;
  options.max_depth = max_json_depth;
  boost::system::error_code error;
  json::value value = json::parse(text, error, {}, options);
  normalize_numbers(value);
  return value;
}

size_t weight_of(const json::value& value) {
  size_t weight = 1 + (value.is_string() ? value.get_string().size() / 64 : 0);
  if (const json::array* array = value.if_array())
    for (const json::value& item : *array) weight += weight_of(item);
  if (const json::object* object = value.if_object())
    for (const auto& member : *object) weight += weight_of(member.value());
  return weight;
}

// Stands for a keyword that is absent or has the wrong type.
template <class T>
const T& member_or_empty(const json::object& schema, std::string_view keyword) {
  static const T empty;
  const json::value* found = schema.if_contains(keyword);
  const T* typed = nullptr;
  if constexpr (std::is_same_v<T, json::array>)
    typed = found == nullptr ? nullptr : found->if_array();
  else
    typed = found == nullptr ? nullptr : found->if_object();
  return typed == nullptr ? empty : *typed;
}

struct LimitExceeded {
  std::string reason;
};

class JsonSchema final : public Schema {
 public:
  result<void, std::string> add_document(const std::string& name, std::string_view text) {
    MOLDAU_TRY(const JsonNode tree,
               parse_json(text, max_schema_memory_bytes / bytes_per_schema_node * sizeof(JsonNode)));
    memory_bytes_ += text.size() + tree.count_nodes() * bytes_per_schema_node;
    if (memory_bytes_ > max_schema_memory_bytes) return fail(schema_too_large());
    if (tree.kind != JsonNode::Kind::object && tree.kind != JsonNode::Kind::boolean)
      return fail(std::string("it is not an object"));
    if (name.empty()) ignores_siblings_of_references_ = tree.text_of("$schema").contains("/draft-0");
    const json::value& document = documents_.emplace(name, to_value(text)).first->second;
    index_resources(document, boost::urls::url("schema:/"), document);
    if (memory_bytes_ > max_schema_memory_bytes) return fail(schema_too_large());
    return {};
  }

  result<Document, std::string> decode(const Payload& payload, size_t max_bytes) override {
    Document document;
    {
      MOLDAU_TRY(const JsonNode tree, parse_json(as_text(payload.bytes), max_bytes));
      append_json(document.json, tree);
    }
    remaining_steps_ = max_bytes / bytes_per_validation_step;
    depth_ = 0;
    try {
      document_ = &documents_.at("");
      if (const Violation violation = check(*document_, to_value(document.json)))
        return fail(to_utf8(violation->starts_with(": ") ? violation->substr(2) : "at " + *violation));
    } catch (const LimitExceeded& limit) {
      return fail(limit.reason);
    } catch (const std::exception& error) {
      return fail(fmt::format("the schema is invalid: {:.300}", error.what()));
    }
    return document;
  }

  result<Bytes, std::string> encode(std::string_view text, std::string_view, bool, size_t max_bytes) override {
    MOLDAU_TRY(const Document document, decode({.bytes = as_bytes(text)}, max_bytes));
    return to_bytes(document.json);
  }

  [[nodiscard]] Format format() const override { return Format::json; }
  [[nodiscard]] size_t memory_bytes() const override { return memory_bytes_; }

 private:
  // A violation is a path and a reason, as in ".items[2]: ...".
  Violation check(const json::value& schema, const json::value& value);
  Violation check_assertions(const json::object& schema, const json::value& value);
  Violation check_reference(const json::object& schema, const json::value& value);
  Violation check_combinations(const json::object& schema, const json::value& value);
  Violation check_items(const json::object& schema, const json::value& value);
  Violation check_properties(const json::object& schema, const json::value& value);
  void index_resources(const json::value& schema, const boost::urls::url& base, const json::value& resource);
  const json::value* find_identified(const json::value& within, std::string_view keyword, std::string_view id);
  std::optional<bool> matches(std::string_view pattern, std::string_view text);
  void spend(size_t steps) {
    if (steps > remaining_steps_) throw LimitExceeded{"validating it takes too many steps"};
    remaining_steps_ -= steps;
  }

  std::map<std::string, json::value, std::less<>> documents_;  // the root has no name
  // A subschema with an `$id` is a resource of its own, and the base of the references in it.
  struct Reference {
    std::string url;  // absolute, without the fragment
    const json::value* resource = nullptr;
  };
  std::map<std::string, const json::value*> resources_;
  std::map<const json::object*, Reference> references_;
  std::map<std::string, RE2, std::less<>> patterns_;
  size_t memory_bytes_ = 0;
  bool ignores_siblings_of_references_ = false;  // up to draft 7
  // During one validation:
  const json::value* document_ = nullptr;
  size_t remaining_steps_ = 0;
  size_t depth_ = 0;
  size_t unchecked_patterns_ = 0;
};

Violation JsonSchema::check(const json::value& schema, const json::value& value) {
  spend(4);
  if (schema == false) return ": the schema does not allow it";
  if (!schema.is_object()) return std::nullopt;
  if (++depth_ > max_validation_depth)
    throw LimitExceeded{
        fmt::format("the schema refers to itself, or is nested more than {} levels deep", max_validation_depth)};
  Violation violation;
  if (ignores_siblings_of_references_ && schema.get_object().contains("$ref"))
    violation = check_reference(schema.get_object(), value);
  else
    for (const auto part : {&JsonSchema::check_assertions, &JsonSchema::check_reference,
                            &JsonSchema::check_combinations, &JsonSchema::check_items, &JsonSchema::check_properties})
      if (!violation) violation = (this->*part)(schema.get_object(), value);
  --depth_;
  return violation;
}

Violation JsonSchema::check_assertions(const json::object& schema, const json::value& value) {
  spend(1 + (value.is_string() ? weight_of(value) : 0));
  for (const char* keyword : {"type", "const", "enum", "required"})
    if (const json::value* constants = schema.if_contains(keyword)) spend(weight_of(*constants));
  if (const json::value* unique = schema.if_contains("uniqueItems"); unique && *unique == true && value.is_array()) {
    spend(weight_of(value));
    const json::array& items = value.get_array();
    if (std::unordered_set<json::value>(items.begin(), items.end()).size() < items.size())
      return ": its items are not unique";
  }
  if (const Violation violation = find_failed_assertion(schema, value)) return fmt::format(": {:.300}", *violation);
  if (const json::value* pattern = schema.if_contains("pattern"); pattern && pattern->is_string() && value.is_string())
    if (!matches(pattern->get_string(), value.get_string()).value_or(true))
      return fmt::format(": it does not match the pattern {:.200}", std::string_view(pattern->get_string()));
  if (const json::value* step = schema.if_contains("multipleOf"); step && step->is_number() && value.is_number()) {
    const double quotient = value.to_number<double>() / step->to_number<double>();
    if (std::abs(quotient - std::round(quotient)) > 1e-14 * std::abs(quotient))  // 19.99 / 0.01 is not exact
      return fmt::format(": it is not a multiple of {}", step->to_number<double>());
  }
  return std::nullopt;
}

// Returns nullopt if RE2 does not support the pattern, such as one with a lookahead.
std::optional<bool> JsonSchema::matches(std::string_view pattern, std::string_view text) {
  auto found = patterns_.find(pattern);
  if (found == patterns_.end()) {
    if (patterns_.size() * bytes_per_pattern > max_schema_memory_bytes / 2) patterns_.clear();
    spend(1000 + pattern.size());
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(bytes_per_pattern);
    std::string translated(pattern);
    static const RE2 unicode_escape(R"(\\u([0-9A-Fa-f]{4}))");
    RE2::GlobalReplace(&translated, unicode_escape, R"(\\x{\1})");
    found = patterns_.try_emplace(std::string(pattern), translated, options).first;
  }
  if (!found->second.ok()) {
    ++unchecked_patterns_;
    return std::nullopt;
  }
  spend(1 + text.size() * static_cast<size_t>(found->second.ProgramSize()) / 64);
  return RE2::PartialMatch({text.data(), text.size()}, found->second);
}

void JsonSchema::index_resources(const json::value& schema, const boost::urls::url& base, const json::value& resource) {
  if (memory_bytes_ > max_schema_memory_bytes) return;
  if (const json::array* array = schema.if_array())
    for (const json::value& item : *array) index_resources(item, base, resource);
  const json::object* object = schema.if_object();
  if (object == nullptr) return;
  const auto resolve = [&](const char* keyword, const boost::urls::url& against) -> std::optional<boost::urls::url> {
    const json::value* text = object->if_contains(keyword);
    if (text == nullptr || !text->is_string()) return std::nullopt;
    const auto relative = boost::urls::parse_uri_reference(text->get_string());
    boost::urls::url url;
    if (!relative || !boost::urls::resolve(against, *relative, url)) return std::nullopt;
    memory_bytes_ += url.size();
    url.remove_fragment();
    return url;
  };
  std::optional<boost::urls::url> id = resolve("$id", base);
  if (id && (id->buffer() == base.buffer() || (ignores_siblings_of_references_ && object->contains("$ref"))))
    id.reset();
  if (id) resources_.emplace(std::string(id->buffer()), &schema);
  if (const auto url = resolve("$ref", id ? *id : base))
    references_[object] = {std::string(url->buffer()), id ? &schema : &resource};
  for (const auto& [name, member] : *object)
    if (name != "enum" && name != "const") index_resources(member, id ? *id : base, id ? schema : resource);
}

const json::value* JsonSchema::find_identified(const json::value& within, std::string_view keyword,
                                               std::string_view id) {
  spend(1);
  if (const json::array* array = within.if_array())
    for (const json::value& item : *array)
      if (const json::value* found = find_identified(item, keyword, id)) return found;
  if (const json::object* object = within.if_object())
    for (const auto& [name, member] : *object) {
      if (name == keyword && member.is_string() && member.get_string() == id) return &within;
      if (const json::value* found = find_identified(member, keyword, id)) return found;
    }
  return nullptr;
}

// Never fetches a URL: the other documents are the schema's references.
Violation JsonSchema::check_reference(const json::object& schema, const json::value& value) {
  const json::value* reference = schema.if_contains("$ref");
  if (reference == nullptr || !reference->is_string()) return std::nullopt;
  const std::string_view url = reference->get_string();
  spend(url.size() / 16);
  const std::string_view name = url.substr(0, url.find('#'));
  std::string fragment(url.substr(std::min(name.size() + 1, url.size())));
  if (const auto escaped = boost::urls::make_pct_string_view(fragment)) fragment = escaped->decode();
  const json::value* document = name.empty() ? document_ : nullptr;
  if (const auto resolved = references_.find(&schema); resolved != references_.end()) {
    const auto resource = resources_.find(resolved->second.url);
    if (name.empty() || resource != resources_.end())
      document = name.empty() ? resolved->second.resource : resource->second;
  }
  if (const auto found = documents_.find(name); document == nullptr && found != documents_.end())
    document = &found->second;
  for (const auto& [other_name, other] : documents_)
    if (document == nullptr)
      document = other_name.ends_with(fmt::format("/{}", name)) ? &other : find_identified(other, "$id", name);
  const json::value* target = nullptr;
  if (boost::system::error_code error; document != nullptr)
    target = fragment.empty() || fragment.starts_with('/') ? document->find_pointer(fragment, error)
                                                           : find_identified(*document, "$anchor", fragment);
  if (target == nullptr && document != nullptr) target = find_identified(*document, "$id", url);
  if (target == nullptr) throw LimitExceeded{fmt::format("the schema refers to {:.200}, which is unknown", url)};
  const json::value* outer = std::exchange(document_, document);
  Violation violation = check(*target, value);
  document_ = outer;
  return violation;
}

Violation JsonSchema::check_combinations(const json::object& schema, const json::value& value) {
  for (const json::value& part : member_or_empty<json::array>(schema, "allOf"))
    if (Violation violation = check(part, value)) return violation;
  // A pattern that was not checked seems to match, which must not count against the value.
  const size_t unchecked_before = unchecked_patterns_;
  for (const std::string_view keyword : {"anyOf", "oneOf"}) {
    const json::array& options = member_or_empty<json::array>(schema, keyword);
    std::string closest;  // the violation with the longest path
    int fitting = 0;
    for (const json::value& option : options) {
      const Violation violation = check(option, value);
      if (!violation && ++fitting == (keyword == "anyOf" ? 1 : 2)) break;
      if (violation && (closest.empty() || violation->find(": ") > closest.find(": "))) closest = *violation;
    }
    if (fitting > 1 && unchecked_patterns_ == unchecked_before) return ": it fits several alternatives of oneOf";
    if (fitting == 0 && !options.empty())
      return closest.starts_with(": ") ? fmt::format(": it fits no alternative of {}", keyword) : closest;
  }
  if (const json::value* forbidden = schema.if_contains("not");
      forbidden != nullptr && !check(*forbidden, value) && unchecked_patterns_ == unchecked_before)
    return ": it fits a schema that it must not fit";
  if (const json::value* condition = schema.if_contains("if"))
    if (const json::value* branch = schema.if_contains(check(*condition, value) ? "else" : "then"))
      return check(*branch, value);
  return std::nullopt;
}

Violation JsonSchema::check_items(const json::object& schema, const json::value& value) {
  const json::array* items = value.if_array();
  if (items == nullptr) return std::nullopt;
  const bool is_old_tuple = schema.contains("items") && schema.at("items").is_array();
  const json::array& first = member_or_empty<json::array>(schema, is_old_tuple ? "items" : "prefixItems");
  const json::value* rest = schema.if_contains(is_old_tuple ? "additionalItems" : "items");
  for (size_t i = 0; i < items->size() && (i < first.size() || rest != nullptr); ++i)
    if (const Violation violation = check(i < first.size() ? first[i] : *rest, (*items)[i]))
      return fmt::format("[{}]{}", i, *violation);
  const json::value* wanted = schema.if_contains("contains");
  if (wanted == nullptr) return std::nullopt;
  const auto count = std::ranges::count_if(*items, [&](const json::value& item) { return !check(*wanted, item); });
  const auto bound = [&schema](const char* keyword, int64_t fallback) {
    return schema.contains(keyword) && schema.at(keyword).is_int64() ? schema.at(keyword).get_int64() : fallback;
  };
  if (count >= bound("minContains", 1) && count <= bound("maxContains", INT64_MAX)) return std::nullopt;
  return fmt::format(": {} items fit the schema of 'contains'", count);
}

Violation JsonSchema::check_properties(const json::object& schema, const json::value& value) {
  const json::object* members = value.if_object();
  if (members == nullptr) return std::nullopt;
  for (const auto& [key, member] : *members) {
    const std::string_view name = key;
    spend(1 + name.size() / 64);
    std::vector<const json::value*> schemas;
    if (const json::value* named = member_or_empty<json::object>(schema, "properties").if_contains(name))
      schemas.push_back(named);
    for (const auto& [pattern, matched] : member_or_empty<json::object>(schema, "patternProperties"))
      if (const auto is_match = matches(pattern, name); is_match.value_or(true))
        schemas.push_back(is_match ? &matched : nullptr);
    if (schemas.empty()) schemas.push_back(schema.if_contains("additionalProperties"));
    Violation violation;
    if (const json::value* names = schema.if_contains("propertyNames")) violation = check(*names, json::string(name));
    for (const json::value* applied : schemas)
      if (applied != nullptr && !violation) violation = check(*applied, member);
    if (violation) return violation->size() > 500 ? violation : fmt::format(".{}{}", name.substr(0, 100), *violation);

    for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"})
      if (const json::value* dependency = member_or_empty<json::object>(schema, keyword).if_contains(name)) {
        if (Violation unmet = check(*dependency, value)) return unmet;
        if (!dependency->is_array()) continue;
        spend(weight_of(*dependency));
        for (const json::value& needed : dependency->get_array())
          if (needed.is_string() && !members->contains(needed.get_string()))
            return fmt::format(": '{:.100}' requires '{:.100}'", name, std::string_view(needed.get_string()));
      }
  }
  return std::nullopt;
}

}  // namespace

CompiledSchema compile_json_schema(const SchemaSource& source) {
  auto schema = std::make_shared<JsonSchema>();
  MOLDAU_CHECK(schema->add_document("", source.text));
  for (const auto& [name, text] : source.references)
    if (const auto added = schema->add_document(name, text); !added)
      return fail(fmt::format("{:.100}: {}", name, added.error()));
  return schema;
}

}  // namespace moldau::serde
