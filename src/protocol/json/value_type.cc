#include "protocol/json/value_type.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <utility>

#include "base/assert.h"
#include "base/base64.h"

namespace moldau::protocol {

namespace {

template <class Value>
const Value& as(const void* value) {
  return *static_cast<const Value*>(value);
}

boost::json::value to_json(const std::vector<TaggedField>& fields) {
  boost::json::array array;
  for (const TaggedField& field : fields)
    array.push_back(boost::json::object{{"tag", field.tag}, {"data", to_base64(field.data)}});
  return array;
}

bool should_write_field(const FieldType& field, const void* message, int16_t version) {
  if (!field.versions.contains(version)) return false;
  if (field.type->kind == ValueKind::unknown_tagged_fields)
    return !as<std::vector<TaggedField>>(static_cast<const std::byte*>(message) + field.offset).empty();
  return field.has_non_default_value == nullptr || field.has_non_default_value(message, version);
}

boost::json::value fields_to_json(const ValueType& type, const void* message, int16_t version) {
  boost::json::object object;
  for (const FieldType& field : type.fields) {
    if (should_write_field(field, message, version))
      object[field.name] = to_json(*field.type, static_cast<const std::byte*>(message) + field.offset, version);
  }
  return object;
}

boost::json::value array_to_json(const ValueType& type, const void* value, int16_t version) {
  const ValueType::Elements elements = type.elements(value);
  boost::json::array array;
  array.reserve(elements.count);
  for (size_t i = 0; i < elements.count; ++i)
    array.push_back(
        to_json(*type.element, static_cast<const std::byte*>(elements.first) + i * type.element_bytes, version));
  return array;
}

template <class Integer, class Value = Integer>
bool parse_json_integer(const boost::json::value& json, void* value) {
  if (!json.is_int64() || !std::in_range<Integer>(json.get_int64())) return false;
  *static_cast<Value*>(value) = static_cast<Value>(json.get_int64());
  return true;
}

// Moves a parsed value to `to`; returns false if parsing failed.
template <class Value>
bool store_parsed(std::optional<Value> parsed, void* to) {
  if (parsed) *static_cast<Value*>(to) = std::move(*parsed);
  return parsed.has_value();
}

}  // namespace

boost::json::value to_json(const ValueType& type, const void* value, int16_t version) {
  switch (type.kind) {
    case ValueKind::boolean:
      return as<bool>(value);
    case ValueKind::int8:
      return as<int8_t>(value);
    case ValueKind::int16:
      return as<int16_t>(value);
    case ValueKind::uint16:
      return int64_t{as<uint16_t>(value)};
    case ValueKind::int32:
      return as<int32_t>(value);
    case ValueKind::uint32:
      return int64_t{as<uint32_t>(value)};
    case ValueKind::int64:
      return as<int64_t>(value);
    case ValueKind::error_code:
      return static_cast<int16_t>(as<ErrorCode>(value));
    case ValueKind::float64:
      return as<double>(value);
    case ValueKind::uuid:
      return boost::json::string(as<Uuid>(value).to_string());
    case ValueKind::string:
      return boost::json::string(as<std::string>(value));
    case ValueKind::bytes:
      return boost::json::string(to_base64(as<Bytes>(value)));
    case ValueKind::records:
      if (as<Records>(value).is_null) return nullptr;
      return boost::json::string(to_base64(as<Records>(value).bytes));
    case ValueKind::structure:
      return fields_to_json(type, value, version);
    case ValueKind::array:
      return array_to_json(type, value, version);
    case ValueKind::optional: {
      const ValueType::Elements contained = type.elements(value);
      return contained.count == 0 ? boost::json::value(nullptr) : to_json(*type.element, contained.first, version);
    }
    case ValueKind::unknown_tagged_fields:
      return to_json(as<std::vector<TaggedField>>(value));
  }
  MOLDAU_UNREACHABLE("invalid value kind");
}

bool JsonInput::parse(const boost::json::value& json, const ValueType& type, void* value, int16_t version) {
  switch (type.kind) {
    case ValueKind::boolean:
      if (json.is_bool()) *static_cast<bool*>(value) = json.get_bool();
      return json.is_bool();
    case ValueKind::int8:
      return parse_json_integer<int8_t>(json, value);
    case ValueKind::int16:
      return parse_json_integer<int16_t>(json, value);
    case ValueKind::uint16:
      return parse_json_integer<uint16_t>(json, value);
    case ValueKind::int32:
      return parse_json_integer<int32_t>(json, value);
    case ValueKind::uint32:
      return parse_json_integer<uint32_t>(json, value);
    case ValueKind::int64:
      return parse_json_integer<int64_t>(json, value);
    case ValueKind::error_code:
      return parse_json_integer<int16_t, ErrorCode>(json, value);
    case ValueKind::float64:
      if (json.is_number()) *static_cast<double*>(value) = json.to_number<double>();
      return json.is_number();
    case ValueKind::uuid:
      return json.is_string() && store_parsed<Uuid>(Uuid::parse(json.get_string()), value);
    case ValueKind::string:
      if (json.is_string()) *static_cast<std::string*>(value) = json.get_string();
      return json.is_string();
    case ValueKind::bytes:
      return json.is_string() && store_parsed<Bytes>(from_base64(json.get_string()), value);
    case ValueKind::records: {
      auto& records = *static_cast<Records*>(value);
      if (json.is_null()) {
        records = Records();
        return true;
      }
      if (!json.is_string() || !store_parsed<Bytes>(from_base64(json.get_string()), &record_buffers_.emplace_back()))
        return false;
      records = Records(record_buffers_.back());
      return true;
    }
    case ValueKind::structure:
      if (json.is_object()) parse_fields(json.get_object(), type, value, version);
      return json.is_object();
    case ValueKind::array: {
      if (!json.is_array()) return false;
      auto* element = static_cast<std::byte*>(type.reset_elements(value, json.get_array().size()));
      for (const boost::json::value& item : json.get_array()) {
        if (!parse(item, *type.element, element, version)) return false;
        element += type.element_bytes;
      }
      return true;
    }
    case ValueKind::optional: {
      void* contained = type.reset_elements(value, json.is_null() ? 0 : 1);
      return json.is_null() || parse(json, *type.element, contained, version);
    }
    case ValueKind::unknown_tagged_fields:
      return parse_tagged_fields(json, *static_cast<std::vector<TaggedField>*>(value));
  }
  MOLDAU_UNREACHABLE("invalid value kind");
}

void JsonInput::parse_fields(const boost::json::object& json, const ValueType& type, void* message, int16_t version) {
  for (const FieldType& field : type.fields) {
    if (!field.versions.contains(version)) continue;
    const boost::json::value* found = json.if_contains(field.name);
    const bool may_be_absent =
        field.has_non_default_value != nullptr || field.type->kind == ValueKind::unknown_tagged_fields;
    std::string_view reason;
    if (found == nullptr) {
      if (!may_be_absent) reason = " is missing";
    } else if (!parse(*found, *field.type, static_cast<std::byte*>(message) + field.offset, version)) {
      reason = " has the wrong type or format";
    }
    if (!reason.empty() && error_.empty()) error_ = std::string(field.name).append(reason);
  }
}

bool JsonInput::parse_tagged_fields(const boost::json::value& json, std::vector<TaggedField>& fields) {
  if (!json.is_array()) return false;
  for (const boost::json::value& item : json.get_array()) {
    TaggedField& field = fields.emplace_back();
    const boost::json::object* object = item.if_object();
    const boost::json::value* tag = object ? object->if_contains("tag") : nullptr;
    const boost::json::value* data = object ? object->if_contains("data") : nullptr;
    if (tag == nullptr || data == nullptr || !parse_json_integer<uint32_t>(*tag, &field.tag) || !data->is_string() ||
        !store_parsed<Bytes>(from_base64(data->get_string()), &field.data))
      return false;
  }
  return true;
}

}  // namespace moldau::protocol
