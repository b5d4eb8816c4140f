#include "schemas/avro_types.h"

#include <avro/errors.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "schemas/avro_memory.h"
#include "schemas/json_text.h"

namespace moldau::schemas {

namespace {

// libavro copies the namespace into each named type, so long names would multiply.
constexpr size_t max_avro_name_bytes = 500;
constexpr size_t bytes_per_avro_node = 300;  // measured in JSON nodes, for the three trees together

size_t longest_name(const JsonNode& json) {
  size_t longest = json.name == "name" || json.name == "namespace" ? json.text.size() : 0;
  for (const JsonNode& child : json.children) longest = std::max(longest, longest_name(child));
  return longest;
}

// Reduces a type to its structure. libavro rejects much that other libraries accept: NUL in a default, a field name
// such as "a-b", the type "error", and a type that two references both define.
JsonNode structure_of(const JsonNode& json, std::string_view space, std::set<std::string>& defined) {
  using enum JsonNode::Kind;
  JsonNode reduced{.kind = json.kind, .name = json.name, .text = json.text};
  if (json.kind == array)
    for (const JsonNode& branch : json.children) reduced.children.push_back(structure_of(branch, space, defined));
  if (json.kind != object) return reduced;
  const std::string_view type = json.text_of("type") == "error" ? "record" : json.text_of("type");
  reduced.children.push_back({.kind = string, .name = "type", .text = std::string(type)});
  std::string name(json.text_of("name"));
  if ((type == "record" || type == "enum" || type == "fixed") && !name.empty()) {
    if (const JsonNode* own = json.find("namespace"); own != nullptr && own->kind == string) space = own->text;
    if (!name.contains('.') && !space.empty()) name = fmt::format("{}.{}", space, name);
    if (!defined.insert(name).second) return {.kind = string, .name = json.name, .text = name};
    space = name.contains('.') ? std::string_view(name).substr(0, name.rfind('.')) : "";
    reduced.children.push_back({.kind = string, .name = "name", .text = name});
    reduced.children.push_back({.kind = string, .name = "namespace"});
  }
  if (const JsonNode* detail = json.find(type == "enum" ? "symbols" : "size")) reduced.children.push_back(*detail);
  if (const JsonNode* inner = type == "array" ? json.find("items") : type == "map" ? json.find("values") : nullptr)
    reduced.children.push_back(structure_of(*inner, space, defined));
  if (const JsonNode* fields = json.find("fields"); fields != nullptr && fields->kind == array && type == "record") {
    JsonNode& list = reduced.children.emplace_back(JsonNode{.kind = array, .name = "fields"});
    for (const JsonNode& field : fields->children) {
      JsonNode& entry = list.children.emplace_back(JsonNode{.kind = object});
      if (field.find("name") != nullptr) entry.children.push_back({.kind = string, .name = "name", .text = "field"});
      if (const JsonNode* inner = field.find("type")) entry.children.push_back(structure_of(*inner, space, defined));
    }
  }
  return reduced;
}

struct TimeType {
  std::string_view name;
  avro_type_t kind;
  TimeUnit unit;
};
constexpr TimeType avro_time_types[] = {
    {"date", AVRO_INT32, {TimeUnit::Kind::date, 0}},
    {"time-millis", AVRO_INT32, {TimeUnit::Kind::time, 3}},
    {"time-micros", AVRO_INT64, {TimeUnit::Kind::time, 6}},
    {"timestamp-millis", AVRO_INT64, {TimeUnit::Kind::timestamp, 3}},
    {"timestamp-micros", AVRO_INT64, {TimeUnit::Kind::timestamp, 6}},
    {"timestamp-nanos", AVRO_INT64, {TimeUnit::Kind::timestamp, 9}},
    {"local-timestamp-millis", AVRO_INT64, {TimeUnit::Kind::local_timestamp, 3}},
    {"local-timestamp-micros", AVRO_INT64, {TimeUnit::Kind::local_timestamp, 6}},
    {"local-timestamp-nanos", AVRO_INT64, {TimeUnit::Kind::local_timestamp, 9}},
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
  if (name == "decimal" && (type.kind == AVRO_BYTES || type.size > 0) && is_valid_decimal) type.logical = decimal;
  if (name == "big-decimal" && type.kind == AVRO_BYTES) type.logical = big_decimal;
  if (name == "uuid" && type.size == 16) type.logical = uuid;
  if (name == "duration" && type.size == 12) type.logical = duration;
  for (const TimeType& candidate : avro_time_types)
    if (candidate.name == name && candidate.kind == type.kind) {
      type.logical = time;
      type.time_unit = candidate.unit;
    }
}

class AvroSchema final : public Schema {
 public:
  explicit AvroSchema(std::unique_ptr<AvroTypes> types) : types_(std::move(types)) {}

  result<Document, std::string> decode(const Payload& payload, size_t max_bytes) override {
    const AvroType& root = types_->root();
    Document document{.type = root.kind == AVRO_RECORD ? root.name : ""};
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
    MOLDAU_TRY(Bytes bytes, write_avro(types_->root(), value, max_bytes));
    if (omits_length(is_framed))
      bytes.erase(bytes.begin(), std::ranges::find_if(bytes, [](std::byte b) { return b < std::byte{0x80}; }) + 1);
    return bytes;
  }

  [[nodiscard]] Format format() const override { return Format::avro; }
  [[nodiscard]] size_t memory_bytes() const override { return types_->memory_bytes(); }

 private:
  // For the schema "bytes", Confluent's serializers write only the bytes.
  [[nodiscard]] bool omits_length(bool is_framed) const {
    return is_framed && types_->root().kind == AVRO_BYTES && types_->root().logical == AvroType::Logical::none;
  }

  std::unique_ptr<AvroTypes> types_;
};

}  // namespace

// libavro knows only the names that are defined earlier in the same text, so the references and the schema become the
// branches of one union.
result<std::unique_ptr<AvroTypes>, std::string> AvroTypes::parse(const SchemaSource& source) {
  constexpr size_t max_json_bytes = max_schema_memory_bytes / bytes_per_avro_node * sizeof(JsonNode);
  auto types = std::make_unique<AvroTypes>();
  std::vector<std::string_view> parts;
  for (const auto& reference : source.references) parts.emplace_back(reference.text);
  parts.emplace_back(source.text);
  types->json_.kind = JsonNode::Kind::array;
  for (const std::string_view part : parts) {
    MOLDAU_TRY(JsonNode json, parse_json(part, max_json_bytes));
    types->memory_bytes_ += part.size() + json.count_nodes() * bytes_per_avro_node;
    if (types->memory_bytes_ > max_schema_memory_bytes) return fail(schema_too_large());
    if (longest_name(json) > max_avro_name_bytes)
      return fail(fmt::format("a name is longer than {} bytes", max_avro_name_bytes));
    types->json_.children.push_back(std::move(json));
  }
  std::set<std::string> defined;
  std::string joined;
  append_json(joined, structure_of(types->json_, "", defined));
  const AvroMemory memory(types->arena_, SIZE_MAX);
  avro_schema_t schema = nullptr;
  if (avro_schema_from_json_length(joined.data(), joined.size(), &schema) != 0) {
    return fail(std::string(std::string_view(avro_strerror()).substr(0, 300)));
  }
  types->root_ = types->add(types->json_, schema)->children.back();
  return types;
}

// libavro has accepted `json`, reduced by structure_of(), so it has the members that `schema` implies.
const AvroType* AvroTypes::add(const JsonNode& json, avro_schema_t schema) {
  if (is_avro_link(schema)) return named_types_.at(avro_schema_link_target(schema));
  AvroType& type = types_.emplace_back(AvroType{.kind = avro_typeof(schema), .schema = schema});
  type.name = avro_schema_type_name(schema);
  if (is_avro_named_type(schema)) {
    named_types_[schema] = &type;
    if (const char* space = avro_schema_namespace(schema)) type.name = fmt::format("{}.{}", space, type.name);
  }
  switch (type.kind) {
    case AVRO_RECORD:
      for (int index = 0; const JsonNode& field : json.find("fields")->children)
        type.fields.push_back({.name = field.find("name")->text,
                               .type = add(*field.find("type"), avro_schema_record_field_get_by_index(schema, index++)),
                               .default_value = field.find("default")});
      break;
    case AVRO_UNION:
      for (int index = 0; const JsonNode& branch : json.children)
        type.children.push_back(add(branch, avro_schema_union_branch(schema, index++)));
      type.needs_branch_name =
          std::ranges::count_if(type.children, [](const AvroType* branch) { return branch->kind != AVRO_NULL; }) > 1;
      break;
    case AVRO_ARRAY:
      type.children.push_back(add(*json.find("items"), avro_schema_array_items(schema)));
      break;
    case AVRO_MAP:
      type.children.push_back(add(*json.find("values"), avro_schema_map_values(schema)));
      break;
    case AVRO_ENUM:
      for (const JsonNode& symbol : json.find("symbols")->children) type.symbols.push_back(symbol.text);
      break;
    case AVRO_FIXED:
      type.size = static_cast<size_t>(avro_schema_fixed_size(schema));
      break;
    default:
      break;
  }
  set_logical_type(type, json);
  return &type;
}

CompiledSchema compile_avro(const SchemaSource& source) {
  MOLDAU_TRY(auto types, AvroTypes::parse(source));
  return std::make_shared<AvroSchema>(std::move(types));
}

}  // namespace moldau::schemas
