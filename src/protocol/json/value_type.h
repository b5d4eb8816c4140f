// Reflection tables for message fields, and table-driven conversion to and from JSON. The generated sources contain one
// table per struct. We use tables because compiling functions for each of about 3,000 fields took a quarter of the
// build time.
//
// Included only by the generated sources and message_types.cc.
#pragma once

#include <boost/json/value.hpp>
#include <cstddef>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/json/message_types.h"
#include "protocol/message.h"
#include "protocol/version_range.h"

namespace moldau::protocol {

enum class ValueKind : uint8_t {
  boolean,
  int8,
  int16,
  uint16,
  int32,
  uint32,
  int64,
  error_code,
  float64,
  uuid,
  string,
  bytes,
  records,
  structure,
  array,
  optional,
  unknown_tagged_fields
};

struct FieldType {
  std::string_view name;  // name in the schema
  size_t offset;          // byte offset in the struct
  const ValueType* type;
  VersionRange versions;
  // Tagged fields only: whether the field has a non-default value in `message`.
  bool (*has_non_default_value)(const void* message, int16_t version) = nullptr;
};

// Reflection data for a C++ type.
struct ValueType {
  struct Elements {
    void* first;
    size_t count;
  };

  ValueKind kind;
  std::span<const FieldType> fields = {};  // structs only
  // Arrays only; an optional is treated as an array of zero or one elements.
  const ValueType* element = nullptr;
  size_t element_bytes = 0;
  Elements (*elements)(const void* value) = nullptr;
  // Replaces the contents with `count` default elements, and returns a pointer to the first element.
  void* (*reset_elements)(void* value, size_t count) = nullptr;
};

// Converts the message or field at `value` to JSON.
[[nodiscard]] boost::json::value to_json(const ValueType& type, const void* value, int16_t version);

// Populates values from JSON. Owns the bytes that a message's `Records` point to, so it must outlive the message.
class JsonInput {
 public:
  // Returns false if `json` does not match `type`. Field-level errors are reported by error().
  bool parse(const boost::json::value& json, const ValueType& type, void* value, int16_t version);
  [[nodiscard]] const std::string& error() const { return error_; }  // the first error, or empty

 private:
  void parse_fields(const boost::json::object& json, const ValueType& type, void* message, int16_t version);
  bool parse_tagged_fields(const boost::json::value& json, std::vector<TaggedField>& fields);

  std::string error_;
  std::deque<Bytes> record_buffers_;
};

// The descriptor for each possible field type. The generated sources define the descriptors for structs.
template <class Value>
extern const ValueType value_type;

template <>
inline constexpr ValueType value_type<bool>{.kind = ValueKind::boolean};
template <>
inline constexpr ValueType value_type<int8_t>{.kind = ValueKind::int8};
template <>
inline constexpr ValueType value_type<int16_t>{.kind = ValueKind::int16};
template <>
inline constexpr ValueType value_type<uint16_t>{.kind = ValueKind::uint16};
template <>
inline constexpr ValueType value_type<int32_t>{.kind = ValueKind::int32};
template <>
inline constexpr ValueType value_type<uint32_t>{.kind = ValueKind::uint32};
template <>
inline constexpr ValueType value_type<int64_t>{.kind = ValueKind::int64};
template <>
inline constexpr ValueType value_type<ErrorCode>{.kind = ValueKind::error_code};
template <>
inline constexpr ValueType value_type<double>{.kind = ValueKind::float64};
template <>
inline constexpr ValueType value_type<Uuid>{.kind = ValueKind::uuid};
template <>
inline constexpr ValueType value_type<std::string>{.kind = ValueKind::string};
template <>
inline constexpr ValueType value_type<Bytes>{.kind = ValueKind::bytes};
template <>
inline constexpr ValueType value_type<Records>{.kind = ValueKind::records};
template <>
inline constexpr ValueType value_type<std::vector<TaggedField>>{.kind = ValueKind::unknown_tagged_fields};

template <class Element>
inline constexpr ValueType value_type<std::vector<Element>>{
    .kind = ValueKind::array,
    .element = &value_type<Element>,
    .element_bytes = sizeof(Element),
    .elements = [](const void* value) -> ValueType::Elements {
      const auto& elements = *static_cast<const std::vector<Element>*>(value);
      return {const_cast<Element*>(elements.data()), elements.size()};
    },
    .reset_elements = [](void* value, size_t count) -> void* {
      auto& elements = *static_cast<std::vector<Element>*>(value);
      elements = std::vector<Element>(count);
      return elements.data();
    },
};

template <class Value>
inline constexpr ValueType value_type<std::optional<Value>>{
    .kind = ValueKind::optional,
    .element = &value_type<Value>,
    .element_bytes = sizeof(Value),
    .elements = [](const void* value) -> ValueType::Elements {
      const auto& optional = *static_cast<const std::optional<Value>*>(value);
      return {const_cast<Value*>(optional ? &*optional : nullptr), optional ? 1U : 0U};
    },
    .reset_elements = [](void* value, size_t count) -> void* {
      auto& optional = *static_cast<std::optional<Value>*>(value);
      optional = count == 0 ? std::optional<Value>() : Value{};
      return count == 0 ? nullptr : &*optional;
    },
};

template <class Message>
constexpr MessageType message_type_of() {
  return {
      .name = Message::message_name,
      .valid_versions = Message::valid_versions,
      .first_flexible_version = Message::first_flexible_version,
      .type = &value_type<Message>,
      .create = []() -> void* { return new Message; },
      .destroy = [](void* message) { delete static_cast<Message*>(message); },
      .read_fields = [](Reader& reader, void* message,
                        int16_t version) { read(reader, *static_cast<Message*>(message), version); },
      .write_fields = [](Writer& writer, const void* message,
                         int16_t version) { write(writer, *static_cast<const Message*>(message), version); },
  };
}

}  // namespace moldau::protocol
