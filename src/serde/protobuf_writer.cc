// Writes a JSON value as a Protobuf message, with the bytes that the official serializers write: fields in the order
// of their numbers, packed where the schema says so, and without zeros that have no presence. Equal keys must be equal
// bytes, or they would go to different partitions. libprotobuf's JSON converter does none of that, and rounds numbers.
#include <fmt/format.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/util/field_mask_util.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <map>
#include <protozero/buffer_string.hpp>
#include <protozero/varint.hpp>
#include <ranges>

#include "base/base64.h"
#include "base/human_readable.h"
#include "serde/json_mismatch.h"
#include "serde/logical_values.h"
#include "serde/protobuf_files.h"
#include "serde/protobuf_json.h"
#include "serde/protobuf_wire.h"

namespace moldau::serde {

namespace {

using pb::FieldDescriptor;
using Encoded = result<std::string, Mismatch>;

void put_varint(std::string& bytes, uint64_t number) { protozero::add_varint_to_buffer(&bytes, number); }

void put_field(std::string& bytes, int number, WireType type, std::string_view content) {
  const auto put_tag = [&](WireType tag) {
    put_varint(bytes, static_cast<uint64_t>(number) << 3 | std::to_underlying(tag));
  };
  put_tag(type);
  if (type == WireType::length_delimited) put_varint(bytes, content.size());
  bytes += content;
  if (type == WireType::start_group) put_tag(WireType::end_group);
}

std::string bits_as(WireType type, uint64_t bits) {
  if (type != WireType::varint) return {reinterpret_cast<const char*>(&bits), type == WireType::fixed64 ? 8U : 4U};
  std::string bytes;
  put_varint(bytes, bits);
  return bytes;
}

// Accepts a number or a string, also as in "1e3", if it is exactly an integer in the range.
template <class Integer>
std::optional<Integer> exact_integer(const JsonNode& value) {
  const auto unscaled = parse_decimal(value.text, 0, 20);
  const std::string digits = unscaled ? *format_decimal(*unscaled, 0) : "";
  Integer number = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc()) return std::nullopt;
  return number;
}

template <class Integer>
Encoded encode_integer(const FieldDescriptor& field, const JsonNode& value) {
  const auto number = exact_integer<Integer>(value);
  if (!number) return expected(fmt::format("an integer of type {}", field.type_name()), value);
  const bool is_zigzag = field.type() == FieldDescriptor::TYPE_SINT32 || field.type() == FieldDescriptor::TYPE_SINT64;
  const auto wide = static_cast<int64_t>(*number);
  return bits_as(wire_type_of(field), is_zigzag ? protozero::encode_zigzag64(wide) : static_cast<uint64_t>(wide));
}

template <class Number, class Bits>
Encoded encode_floating_point(const FieldDescriptor& field, const JsonNode& value) {
  Number number = 0;
  const auto [end, error] = std::from_chars(value.text.data(), value.text.data() + value.text.size(), number);
  if (error != std::errc() || end != value.text.data() + value.text.size())
    return expected(fmt::format("a number that fits a {}", field.type_name()), value);
  return bits_as(wire_type_of(field), std::bit_cast<Bits>(number));
}

// The mapping allows both alphabets, with and without padding.
std::optional<Bytes> from_any_base64(std::string text) {
  while (text.ends_with('=')) text.pop_back();
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return from_base64url(text);
}

std::string seconds_and_nanos(int64_t seconds, int64_t nanos) {
  std::string bytes;
  if (seconds != 0) put_field(bytes, 1, WireType::varint, bits_as(WireType::varint, static_cast<uint64_t>(seconds)));
  if (nanos != 0) put_field(bytes, 2, WireType::varint, bits_as(WireType::varint, static_cast<uint64_t>(nanos)));
  return bytes;
}

// Removes a fraction of a second from `text`, and returns it in nanoseconds.
std::optional<int64_t> take_nanos(std::string& text) {
  const size_t point = text.find('.');
  if (point == std::string::npos) return 0;
  const std::string fraction = text.substr(point, text.find_first_not_of("0123456789", point + 1) - point);
  text.erase(point, fraction.size());
  return parse_time("00:00:00" + fraction, {TimeUnit::Kind::time, 9});
}

Encoded encode_timestamp(const JsonNode& value) {
  std::string text = value.text;
  const auto nanos = take_nanos(text);
  const auto seconds = parse_time(text, {TimeUnit::Kind::timestamp, 0});
  if (!nanos || !seconds) return expected(R"(a timestamp such as "2026-12-26T12:30:00.123Z")", value);
  return seconds_and_nanos(*seconds, *nanos);
}

Encoded encode_duration(const JsonNode& value) {
  constexpr int64_t max_seconds = 315'576'000'000;
  std::string text = value.text;
  const auto nanos = take_nanos(text);
  const auto seconds = text.ends_with('s')
                           ? JsonNode{.kind = JsonKind::number, .text = text.substr(0, text.size() - 1)}.integer()
                           : std::nullopt;
  if (!nanos || !seconds || *seconds < -max_seconds || *seconds > max_seconds)
    return expected(R"(a duration such as "1.5s")", value);
  return seconds_and_nanos(*seconds, text.starts_with('-') ? -*nanos : *nanos);
}

bool takes_null(const FieldDescriptor& field) {
  if (field.is_repeated()) return false;
  if (field.enum_type() != nullptr) return field.enum_type()->full_name() == "google.protobuf.NullValue";
  return field.message_type() != nullptr &&
         field.message_type()->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_VALUE;
}

class ProtobufWriter {
 public:
  explicit ProtobufWriter(size_t max_bytes) : max_bytes_(max_bytes) {}

  // These return the bytes without a tag or a length.
  Encoded encode_message(const pb::Descriptor& type, const JsonNode& value);

 private:
  Encoded encode_fields(const pb::Descriptor& type, const JsonNode& value, bool has_type_url);
  Encoded encode_any(const pb::Descriptor& any, const JsonNode& value);
  Encoded encode_value(const FieldDescriptor& field, const JsonNode& value);
  // These append whole fields.
  Written write_field(std::string& bytes, const FieldDescriptor& field, const JsonNode& value);
  Written write_map_entry(std::string& bytes, const FieldDescriptor& field, const JsonNode& entry);

  size_t max_bytes_;
  size_t spent_bytes_ = 0;  // bounds the time for a wide schema; the output is no larger than a multiple of the input
};

Encoded ProtobufWriter::encode_message(const pb::Descriptor& type, const JsonNode& value) {
  using enum pb::Descriptor::WellKnownType;
  const auto kind = type.well_known_type();
  const bool is_object = value.kind == JsonKind::object;
  if (kind == WELLKNOWNTYPE_ANY && value.find("@type") != nullptr) return encode_any(type, value);
  if (is_confluent_decimal(type) && (value.kind == JsonKind::string || value.kind == JsonKind::number)) {
    const size_t scale = value.text.contains('.') ? value.text.size() - value.text.find('.') - 1 : 0;
    const auto unscaled = parse_decimal(value.text, static_cast<int64_t>(scale), max_decimal_digits);
    if (!unscaled) return expected("a decimal", value);
    const std::string digits = *format_decimal(*unscaled, 0);
    JsonNode fields{.kind = JsonKind::object};
    fields.children = {
        {JsonKind::string, type.field(0)->name(), to_base64(*unscaled)},
        {JsonKind::number, type.field(1)->name(), std::to_string(digits.size() - (digits.starts_with('-') ? 1 : 0))},
        {JsonKind::number, type.field(2)->name(), std::to_string(scale)}};
    return encode_fields(type, fields, false);
  }
  // A well-known type that has no special form is printed with its fields.
  if (kind == WELLKNOWNTYPE_UNSPECIFIED || kind == WELLKNOWNTYPE_ANY ||
      (is_object && kind != WELLKNOWNTYPE_STRUCT && kind != WELLKNOWNTYPE_VALUE))
    return encode_fields(type, value, false);
  if (kind == WELLKNOWNTYPE_TIMESTAMP) return encode_timestamp(value);
  if (kind == WELLKNOWNTYPE_DURATION) return encode_duration(value);
  if (kind == WELLKNOWNTYPE_FIELDMASK) {
    pb::FieldMask mask;
    if (value.kind != JsonKind::string || !pb::util::FieldMaskUtil::FromJsonString(value.text, &mask))
      return expected(R"(a field mask such as "user.displayName,photo")", value);
    return mask.SerializeAsString();
  }
  constexpr int value_field_by_kind[] = {0, 3, 1, 2, 5, 4};  // null, boolean, number, string, array, object
  const int index = kind == WELLKNOWNTYPE_VALUE ? value_field_by_kind[std::to_underlying(value.kind)] : 0;
  std::string bytes;
  MOLDAU_CHECK(write_field(bytes, *type.field(index), value));
  return bytes;
}

Encoded ProtobufWriter::encode_fields(const pb::Descriptor& type, const JsonNode& value, bool has_type_url) {
  if (value.kind != JsonKind::object) return expected("an object of type " + type.full_name(), value);
  std::vector<const FieldDescriptor*> fields;
  for (int i = 0; i < type.field_count(); ++i) fields.push_back(type.field(i));
  std::map<int, std::pair<const FieldDescriptor*, const JsonNode*>> given;
  std::map<const pb::OneofDescriptor*, const FieldDescriptor*> chosen;
  spent_bytes_ += fields.size();
  for (const JsonNode& member : value.children) {
    if (has_type_url && member.name == "@type") continue;
    const FieldDescriptor* field = type.FindFieldByName(member.name);
    if (field == nullptr) {
      spent_bytes_ += fields.size();
      const auto found = std::ranges::find(fields, member.name, &FieldDescriptor::json_name);
      if (found == fields.end())
        return no_such_field(type.full_name(), member.name, list_of(fields, &FieldDescriptor::name));
      field = *found;
    }
    if (spent_bytes_ > max_bytes_) break;
    if (member.kind == JsonKind::null && !takes_null(*field)) continue;
    if (!given.try_emplace(field->number(), field, &member).second) return appears_twice(field->name());
    if (const auto* oneof = field->containing_oneof(); oneof != nullptr && !chosen.emplace(oneof, field).second)
      return fail(Mismatch{fmt::format("only one of {} and {} may be set", chosen[oneof]->name(), field->name())});
  }
  if (spent_bytes_ > max_bytes_) return fail(Mismatch{expands_too_far(max_bytes_)});
  for (const FieldDescriptor* field : fields)
    if (field->is_required() && !given.contains(field->number()))
      return fail(Mismatch{"the field is required", "." + field->name()});
  std::string bytes;
  for (const auto& [number, entry] : given)
    MOLDAU_CHECK(
        inside(write_field(bytes, *entry.first, *entry.second), [&entry] { return "." + entry.first->name(); }));
  return bytes;
}

Encoded ProtobufWriter::encode_any(const pb::Descriptor& any, const JsonNode& value) {
  const std::string_view url = value.text_of("@type");
  const pb::Descriptor* type = any.file()->pool()->FindMessageTypeByName(std::string(url.substr(url.rfind('/') + 1)));
  if (type == nullptr) return expected("the URL of a type that the schema knows", *value.find("@type"));
  const bool is_inline = type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
  if (!is_inline && (value.find("value") == nullptr || value.children.size() != 2))
    return expected(R"(only the members "@type" and "value")", value);
  MOLDAU_TRY(const std::string content,
             is_inline ? encode_fields(*type, value, true) : encode_message(*type, *value.find("value")));
  std::string bytes;
  put_field(bytes, 1, WireType::length_delimited, url);
  if (!content.empty()) put_field(bytes, 2, WireType::length_delimited, content);
  return bytes;
}

Encoded ProtobufWriter::encode_value(const FieldDescriptor& field, const JsonNode& value) {
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return encode_integer<int32_t>(field, value);
    case FieldDescriptor::CPPTYPE_UINT32:
      return encode_integer<uint32_t>(field, value);
    case FieldDescriptor::CPPTYPE_INT64:
      return encode_integer<int64_t>(field, value);
    case FieldDescriptor::CPPTYPE_UINT64:
      return encode_integer<uint64_t>(field, value);
    case FieldDescriptor::CPPTYPE_FLOAT:
      return encode_floating_point<float, uint32_t>(field, value);
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return encode_floating_point<double, uint64_t>(field, value);
    case FieldDescriptor::CPPTYPE_BOOL:
      if (value.text != "true" && value.text != "false") return expected("true or false", value);
      return bits_as(WireType::varint, value.text == "true");
    case FieldDescriptor::CPPTYPE_ENUM: {
      const pb::EnumDescriptor& type = *field.enum_type();
      if (value.kind == JsonKind::null && type.full_name() == "google.protobuf.NullValue") return std::string(1, '\0');
      if (value.kind == JsonKind::number) return encode_integer<int32_t>(field, value);
      if (const auto* symbol = value.kind == JsonKind::string ? type.FindValueByName(value.text) : nullptr)
        return bits_as(WireType::varint, static_cast<uint64_t>(int64_t{symbol->number()}));
      return expected("one of " + list_of(std::views::iota(0, type.value_count()),
                                          [&type](int i) { return type.value(i)->name(); }),
                      value);
    }
    case FieldDescriptor::CPPTYPE_STRING:
      if (value.kind != JsonKind::string) return expected("a string", value);
      if (field.type() == FieldDescriptor::TYPE_STRING) return value.text;
      if (const auto bytes = from_any_base64(value.text)) return std::string(as_text(*bytes));
      return expected("bytes in base64", value);
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return encode_message(*field.message_type(), value);
  }
  std::unreachable();
}

Written ProtobufWriter::write_field(std::string& bytes, const FieldDescriptor& field, const JsonNode& value) {
  const WireType type = wire_type_of(field);
  if (!field.is_repeated()) {
    MOLDAU_TRY(const std::string content, encode_value(field, value));
    const bool is_zero =
        type == WireType::length_delimited ? content.empty() : content.find_first_not_of('\0') == std::string::npos;
    if (!is_zero || has_presence(field) || field.containing_type()->map_key() != nullptr)
      put_field(bytes, field.number(), type, content);
    return {};
  }
  if (value.kind != (field.is_map() ? JsonKind::object : JsonKind::array))
    return expected(field.is_map() ? "an object" : "an array", value);
  std::string packed;
  for (const JsonNode& item : value.children) {
    const auto write_item = [&]() -> Written {
      if (field.is_map()) return write_map_entry(bytes, field, item);
      MOLDAU_TRY(const std::string content, encode_value(field, item));
      if (is_written_packed(field))
        packed += content;
      else
        put_field(bytes, field.number(), type, content);
      return {};
    };
    MOLDAU_CHECK(inside(write_item(), [&] { return step_to(value, item); }));
  }
  if (!packed.empty()) put_field(bytes, field.number(), WireType::length_delimited, packed);
  return {};
}

Written ProtobufWriter::write_map_entry(std::string& bytes, const FieldDescriptor& field, const JsonNode& entry) {
  std::string content;
  MOLDAU_CHECK(write_field(content, *field.message_type()->map_key(), {.kind = JsonKind::string, .text = entry.name}));
  MOLDAU_CHECK(write_field(content, *field.message_type()->map_value(), entry));
  put_field(bytes, field.number(), WireType::length_delimited, content);
  return {};
}

}  // namespace

result<Bytes, std::string> write_protobuf(const pb::Descriptor& type, const JsonNode& value, size_t max_bytes) {
  const Encoded encoded = ProtobufWriter(max_bytes).encode_message(type, value);
  if (!encoded) return fail(encoded.error().to_string());
  return to_bytes(*encoded);
}

}  // namespace moldau::serde
