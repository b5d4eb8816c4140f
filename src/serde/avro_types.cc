#include "serde/avro_types.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>

#include "base/human_readable.h"
#include "serde/connect_json.h"
#include "serde/json_text.h"

namespace moldau::serde {

namespace {

// In the order of AvroKind.
constexpr std::string_view avro_type_names[] = {"null",   "boolean", "int",  "long",  "float", "double", "bytes",
                                                "string", "record",  "enum", "array", "map",   "fixed",  "union"};

struct TimeType {
  std::string_view name;
  AvroKind kind;
  TimeUnit unit;
};
constexpr TimeType avro_time_types[] = {
    {"date", AvroKind::int32, {TimeUnit::Kind::date, 0}},
    {"time-millis", AvroKind::int32, {TimeUnit::Kind::time, 3}},
    {"time-micros", AvroKind::int64, {TimeUnit::Kind::time, 6}},
    {"timestamp-millis", AvroKind::int64, {TimeUnit::Kind::timestamp, 3}},
    {"timestamp-micros", AvroKind::int64, {TimeUnit::Kind::timestamp, 6}},
    {"timestamp-nanos", AvroKind::int64, {TimeUnit::Kind::timestamp, 9}},
    {"local-timestamp-millis", AvroKind::int64, {TimeUnit::Kind::local_timestamp, 3}},
    {"local-timestamp-micros", AvroKind::int64, {TimeUnit::Kind::local_timestamp, 6}},
    {"local-timestamp-nanos", AvroKind::int64, {TimeUnit::Kind::local_timestamp, 9}},
};

// As the specification requires, an unknown or invalid logical type is ignored.
void set_logical_type(AvroType& type, const JsonNode& json) {
  using enum AvroType::Logical;
  const std::string_view name = json.text_of("logicalType");
  const auto attribute = [&json](std::string_view key) {
    const JsonNode* found = json.find(key);
    return found == nullptr ? 0 : found->integer().value_or(-1);
  };
  type.scale = attribute("scale");
  type.precision = attribute("precision");
  const bool is_valid_decimal =
      type.precision > 0 && type.scale >= 0 && type.scale <= std::min<int64_t>(type.precision, max_decimal_digits);
  if (name == "decimal" && (type.kind == AvroKind::bytes || type.size > 0) && is_valid_decimal) type.logical = decimal;
  if (name == "big-decimal" && type.kind == AvroKind::bytes) type.logical = big_decimal;
  if (name == "uuid" && type.size == 16) type.logical = uuid;
  if (name == "duration" && type.size == 12) type.logical = duration;
  if (const auto unit = connect_time_unit(json.text_of("connect.name"));
      unit && (type.kind == AvroKind::int32 || type.kind == AvroKind::int64)) {
    type.logical = time;
    type.time_unit = *unit;
  }
  for (const TimeType& candidate : avro_time_types)
    if (candidate.name == name && candidate.kind == type.kind) {
      type.logical = time;
      type.time_unit = candidate.unit;
    }
}

class AvroSchema final : public Schema {
 public:
  // Adds a reference, or finally the schema itself.
  result<void, std::string> add_text(std::string_view text) {
    MOLDAU_TRY(JsonNode json, parse_json(text, max_schema_memory_bytes));
    memory_bytes_ += text.size() + json.count_nodes() * (sizeof(JsonNode) + sizeof(AvroType) / 2);
    MOLDAU_TRY(root_, add(texts_.emplace_back(std::move(json)), ""));
    return {};
  }

  result<Document, std::string> decode(const Payload& payload, size_t max_bytes) override {
    const AvroType& root = *root_;
    Document document{.type = root.kind == AvroKind::record ? root.name : ""};
    if (omits_length(payload.is_framed)) {
      append_base64(document.json, payload.bytes);
      return document;
    }
    MOLDAU_TRY(document.json, read_avro(root, payload.bytes, max_bytes));
    return document;
  }

  result<Bytes, std::string> encode(std::string_view json, std::string_view, bool is_framed,
                                    size_t max_bytes) override {
    MOLDAU_TRY(const JsonNode value, parse_json(json, max_bytes));
    MOLDAU_TRY(Bytes bytes, write_avro(*root_, value, max_bytes));
    if (omits_length(is_framed))
      bytes.erase(bytes.begin(), std::ranges::find_if(bytes, [](std::byte b) { return b < std::byte{0x80}; }) + 1);
    return bytes;
  }

  [[nodiscard]] Format format() const override { return Format::avro; }
  [[nodiscard]] size_t memory_bytes() const override { return memory_bytes_; }

 private:
  // For the schema "bytes", Confluent's serializers write only the bytes.
  [[nodiscard]] bool omits_length(bool is_framed) const {
    return is_framed && root_->kind == AvroKind::bytes && root_->logical == AvroType::Logical::none;
  }

  // `space` is the enclosing namespace.
  result<const AvroType*, std::string> add(const JsonNode& json, std::string_view space);
  result<void, std::string> add_members(AvroType& type, const JsonNode& json, std::string_view space);

  std::deque<JsonNode> texts_;  // the defaults point into them
  std::deque<AvroType> types_;
  std::map<std::string, const AvroType*, std::less<>> named_types_;
  const AvroType* root_ = nullptr;
  size_t memory_bytes_ = 0;
};

std::string avro_full_name(std::string_view name, std::string_view space) {
  return name.contains('.') || space.empty() ? std::string(name) : fmt::format("{}.{}", space, name);
}

// Accepts what other libraries accept: any field name, the type "error", and a type that two references both define.
result<const AvroType*, std::string> AvroSchema::add(const JsonNode& json, std::string_view space) {
  using enum AvroKind;
  const bool is_union = json.kind == JsonNode::Kind::array;
  const bool is_name = json.kind == JsonNode::Kind::string;
  std::string_view word = is_union ? "union" : is_name ? json.text : json.text_of("type");
  if (word == "error" && !is_name) word = "record";
  const auto kind = static_cast<AvroKind>(std::ranges::find(avro_type_names, word) - avro_type_names);
  if (!is_union && kind > (is_name ? string : fixed)) {
    for (const std::string& name : {avro_full_name(word, space), std::string(word)})
      if (const auto found = named_types_.find(name); found != named_types_.end()) return found->second;
    return fail(fmt::format("it has the unknown type '{}'", printable(word.substr(0, 200))));
  }
  AvroType& type = types_.emplace_back(AvroType{.kind = kind, .name = std::string(word)});
  if (kind == record || kind == enumeration || kind == fixed) {
    constexpr size_t max_name_bytes = 500;  // each type copies its namespace
    if (const JsonNode* own = json.find("namespace"); own != nullptr && own->kind == JsonNode::Kind::string)
      space = own->text;
    type.name = avro_full_name(json.text_of("name"), space);
    if (json.text_of("name").empty() || type.name.size() > max_name_bytes || printable(type.name) != type.name)
      return fail(fmt::format("a {} needs a printable name of at most {} bytes", word, max_name_bytes));
    if (const auto [found, is_new] = named_types_.try_emplace(type.name, &type); !is_new) return found->second;
    space = std::string_view(type.name).substr(0, type.name.contains('.') ? type.name.rfind('.') : 0);
  }
  MOLDAU_CHECK(add_members(type, json, space));
  set_logical_type(type, json);
  return &type;
}

result<void, std::string> AvroSchema::add_members(AvroType& type, const JsonNode& json, std::string_view space) {
  using enum AvroKind;
  if (type.kind <= string) return {};
  constexpr std::string_view member_names[] = {"fields", "symbols", "items", "values", "size", "branches"};
  const std::string_view name = member_names[std::to_underlying(type.kind) - std::to_underlying(record)];
  const JsonNode* const member = type.kind == choice ? &json : json.find(name);
  const auto invalid = [&] { return fail(fmt::format("{} has no valid '{}'", type.name, name)); };
  if (member == nullptr) return invalid();
  if (type.kind == fixed) {
    type.size = static_cast<size_t>(member->integer().value_or(-1));
    if (type.size > INT32_MAX) return invalid();
    return {};
  }
  const bool is_collection = type.kind == array || type.kind == map;
  if (!is_collection && member->kind != JsonNode::Kind::array) return invalid();
  for (const JsonNode& entry : is_collection ? std::span(member, 1) : std::span(member->children)) {
    if (type.kind == enumeration) {
      type.symbols.push_back(entry.text);
      continue;
    }
    if (type.kind == record && (entry.find("type") == nullptr || entry.find("name") == nullptr)) return invalid();
    MOLDAU_TRY(const AvroType* child, add(type.kind == record ? *entry.find("type") : entry, space));
    if (type.kind == record)
      type.fields.push_back({entry.find("name")->text, child, entry.find("default")});
    else
      type.children.push_back(child);
  }
  type.needs_branch_name =
      std::ranges::count_if(type.children, [](const AvroType* branch) { return branch->kind != null; }) > 1;
  return {};
}

}  // namespace

CompiledSchema compile_avro(const SchemaSource& source) {
  auto schema = std::make_shared<AvroSchema>();
  for (const auto& reference : source.references) MOLDAU_CHECK(schema->add_text(reference.text));
  MOLDAU_CHECK(schema->add_text(source.text));
  return schema;
}

}  // namespace moldau::serde
