#include "serde/connect_json.h"

#include <charconv>
#include <map>

#include "base/base64.h"
#include "serde/json_node.h"
#include "serde/logical_values.h"

namespace moldau::serde {

namespace {

// A schema's members, looked up once: a wide schema may apply to many values.
struct ConnectType {
  std::optional<TimeUnit> time_unit;
  std::optional<int64_t> decimal_scale;
  bool has_own_scale = false;  // a decimal as {"scale": 2, "value": base64}
  std::map<std::string_view, ConnectType> fields;
  std::vector<ConnectType> elements;  // at most one: of an array or map
};

ConnectType connect_type_of(const JsonNode& schema) {
  ConnectType type;
  const std::string_view name = schema.text_of("name");
  type.time_unit = connect_time_unit(name);
  type.has_own_scale = name == "io.debezium.data.VariableScaleDecimal";
  if (const JsonNode* parameters = schema.find("parameters");
      parameters != nullptr && name == "org.apache.kafka.connect.data.Decimal") {
    const std::string_view text = parameters->text_of("scale");
    if (int8_t scale = 0; std::from_chars(text.data(), text.data() + text.size(), scale).ec == std::errc())
      type.decimal_scale = scale;
  }
  if (const JsonNode* fields = schema.find("fields"))
    for (const JsonNode& field : fields->children) type.fields[field.text_of("field")] = connect_type_of(field);
  // A map whose keys are not strings is an array of pairs, and stays as it is.
  const JsonNode* keys = schema.find("keys");
  if (const JsonNode* element = schema.find(keys != nullptr && keys->text_of("type") == "string" ? "values" : "items"))
    type.elements.push_back(connect_type_of(*element));
  return type;
}

void apply_connect_type(const ConnectType& type, JsonNode& value) {
  if (const auto count = value.integer(); count && type.time_unit) {
    value.text.clear();
    append_time(value.text, *count, *type.time_unit);  // append_json() copies a number's text
  }
  if (value.kind == JsonNode::Kind::string && type.decimal_scale)
    if (const auto bytes = from_base64(value.text))
      value.text = format_decimal(*bytes, *type.decimal_scale).value_or(value.text);
  if (const JsonNode* scale = type.has_own_scale ? value.find("scale") : nullptr; scale != nullptr && scale->integer())
    if (const auto bytes = from_base64(value.text_of("value")))
      if (auto text = format_decimal(*bytes, *scale->integer()))
        value = {JsonNode::Kind::string, std::move(value.name), *std::move(text)};
  for (JsonNode& child : value.children) {
    const auto field = type.fields.find(child.name);
    if (field != type.fields.end())
      apply_connect_type(field->second, child);
    else if (!type.elements.empty())
      apply_connect_type(type.elements.front(), child);
  }
}

}  // namespace

std::optional<TimeUnit> connect_time_unit(std::string_view name) {
  using enum TimeUnit::Kind;
  // Debezium's timestamps are those of columns without a time zone.
  constexpr std::pair<std::string_view, TimeUnit> units[] = {
      {"org.apache.kafka.connect.data.Date", {date, 0}},
      {"org.apache.kafka.connect.data.Time", {time, 3}},
      {"org.apache.kafka.connect.data.Timestamp", {timestamp, 3}},
      {"io.debezium.time.Date", {date, 0}},
      {"io.debezium.time.Time", {time, 3}},
      {"io.debezium.time.MicroTime", {time, 6}},
      {"io.debezium.time.NanoTime", {time, 9}},
      {"io.debezium.time.Timestamp", {local_timestamp, 3}},
      {"io.debezium.time.MicroTimestamp", {local_timestamp, 6}},
      {"io.debezium.time.NanoTimestamp", {local_timestamp, 9}}};
  for (const auto& [known, unit] : units)
    if (known == name) return unit;
  return std::nullopt;
}

std::optional<std::string> read_connect_json(ByteView bytes, size_t max_bytes) {
  if (!as_text(bytes).starts_with(connect_json_prefix)) return std::nullopt;
  auto envelope = parse_json(as_text(bytes), max_bytes);
  if (!envelope || envelope->children.size() != 2 || envelope->children[1].name != "payload") return std::nullopt;
  apply_connect_type(connect_type_of(envelope->children[0]), envelope->children[1]);
  std::string json;
  append_json(json, envelope->children[1]);
  return json;
}

}  // namespace moldau::serde
