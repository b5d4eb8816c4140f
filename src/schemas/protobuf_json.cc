#include "schemas/protobuf_json.h"

#include <fmt/format.h>
#include <google/protobuf/arena.h>
#include <google/protobuf/message.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <map>

#include "base/human_readable.h"
#include "schemas/json_text.h"
#include "schemas/logical_values.h"
#include "schemas/protobuf_files.h"

namespace moldau::schemas {

namespace {

constexpr size_t max_guessed_bytes = 64 << 10;
constexpr int max_guessed_depth = 12;
constexpr int max_any_depth = 8;

void append_numbered_fields(std::string& json, const pb::UnknownFieldSet& fields, int depth);

bool is_plain_text(std::string_view text) {
  return is_utf8(text) && std::ranges::none_of(text, [](char c) { return c >= 0 && c < ' ' && c != '\n'; }) &&
         !text.starts_with('\n');  // which is also the tag of a first field
}

bool append_if_message(std::string& json, std::string_view bytes, int depth) {
  pb::UnknownFieldSet fields;
  if (bytes.empty() || bytes.size() > max_guessed_bytes || depth > max_guessed_depth ||
      !fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return false;
  json += '{';
  append_numbered_fields(json, fields, depth + 1);
  json += '}';
  return true;
}

void append_numbered_value(std::string& json, const pb::UnknownField& field, int depth) {
  switch (field.type()) {
    case pb::UnknownField::TYPE_VARINT:
      return append_number(json, static_cast<int64_t>(field.varint()));
    case pb::UnknownField::TYPE_FIXED32:
      return append_string(json, fmt::format("0x{:08x}", field.fixed32()));
    case pb::UnknownField::TYPE_FIXED64:
      return append_string(json, fmt::format("0x{:016x}", field.fixed64()));
    case pb::UnknownField::TYPE_GROUP:
      json += '{';
      append_numbered_fields(json, field.group(), depth + 1);
      json += '}';
      return;
    case pb::UnknownField::TYPE_LENGTH_DELIMITED:
      if (is_plain_text(field.length_delimited())) return append_string(json, field.length_delimited());
      if (!append_if_message(json, field.length_delimited(), depth))
        append_base64(json, as_bytes(field.length_delimited()));
  }
}

void begin_member(std::string& json, std::string_view name) {
  if (json.back() != '{') json += ',';
  append_string(json, name);
  json += ':';
}

void append_numbered_fields(std::string& json, const pb::UnknownFieldSet& fields, int depth) {
  std::map<int, std::vector<const pb::UnknownField*>> by_number;
  for (int i = 0; i < fields.field_count(); ++i) by_number[fields.field(i).number()].push_back(&fields.field(i));
  for (const auto& [number, values] : by_number) {
    begin_member(json, std::to_string(number));
    if (values.size() > 1) json += '[';
    for (const pb::UnknownField* value : values) {
      if (value != values.front()) json += ',';
      append_numbered_value(json, *value, depth);
    }
    if (values.size() > 1) json += ']';
  }
}

class ProtobufPrinter {
 public:
  ProtobufPrinter(pb::MessageFactory& factory, size_t max_bytes) : factory_(factory), max_bytes_(max_bytes) {}

  // With `is_inline`, the fields join the object that is already open.
  void parse_and_print(const pb::Descriptor& type, ByteView bytes, bool is_inline);

  std::string json;
  std::string error;  // once set, printing stops

 private:
  void print_message(const pb::Message& message);
  void print_fields(const pb::Message& message);
  void print_field(const pb::Message& message, const pb::FieldDescriptor& field);
  void print_value(const pb::Message& message, const pb::FieldDescriptor& field, int index);
  void print_map_entry(const pb::Message& entry);
  bool print_timestamp(const pb::Message& message);
  bool print_any(const pb::Message& message);
  bool may_continue();

  pb::MessageFactory& factory_;
  size_t max_bytes_;
  int any_depth_ = 0;
};

bool ProtobufPrinter::may_continue() {
  if (json.size() > max_bytes_ && error.empty()) error = expands_too_far(max_bytes_);
  return error.empty();
}

void ProtobufPrinter::parse_and_print(const pb::Descriptor& type, ByteView bytes, bool is_inline) {
  if (!is_small_when_parsed(type, bytes, max_bytes_ >> any_depth_)) {
    error = expands_too_far(max_bytes_);
    return;
  }
  alignas(8) char first_block[2048];
  pb::Arena arena(first_block, sizeof first_block);
  pb::Message& message = *factory_.GetPrototype(&type)->New(&arena);
  if (!message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size())))
    error = fmt::format("it is not a valid {}", type.full_name());
  else if (is_inline)
    print_fields(message);
  else
    print_message(message);
}

void ProtobufPrinter::print_message(const pb::Message& message) {
  using enum pb::Descriptor::WellKnownType;
  const pb::Descriptor& type = *message.GetDescriptor();
  switch (type.well_known_type()) {
    case WELLKNOWNTYPE_UNSPECIFIED:
      break;
    case WELLKNOWNTYPE_TIMESTAMP:
      if (print_timestamp(message)) return;
      break;
    case WELLKNOWNTYPE_ANY:
      if (print_any(message)) return;
      break;
    case WELLKNOWNTYPE_DURATION:
    case WELLKNOWNTYPE_FIELDMASK:
      if (std::string text; pb::util::MessageToJsonString(message, &text).ok() && text == printable(text)) {
        json += text;
        return;
      }
      break;
    case WELLKNOWNTYPE_VALUE:
      if (const auto* kind = message.GetReflection()->GetOneofFieldDescriptor(message, type.oneof_decl(0)))
        return print_field(message, *kind);
      json += "null";
      return;
    default:  // the wrappers, Struct and ListValue stand for their only field
      return print_field(message, *type.field(0));
  }
  json += '{';
  print_fields(message);
  json += '}';
}

void ProtobufPrinter::print_fields(const pb::Message& message) {
  const pb::Descriptor& type = *message.GetDescriptor();
  const pb::Reflection& reflection = *message.GetReflection();
  for (int i = 0; i < type.field_count() && may_continue(); ++i) {
    const pb::FieldDescriptor& field = *type.field(i);
    if (field.has_presence() && !reflection.HasField(message, &field)) {
      if (field.is_required()) error = fmt::format("the required field {} is missing", field.full_name());
      continue;
    }
    begin_member(json, field.name());
    print_field(message, field);
  }
  if (const auto& unknown = reflection.GetUnknownFields(message); !unknown.empty())
    append_numbered_fields(json, unknown, 0);
}

void ProtobufPrinter::print_field(const pb::Message& message, const pb::FieldDescriptor& field) {
  if (!field.is_repeated()) return print_value(message, field, -1);
  const pb::Reflection& reflection = *message.GetReflection();
  json += field.is_map() ? '{' : '[';
  for (int i = 0, size = reflection.FieldSize(message, &field); i < size && may_continue(); ++i) {
    if (i > 0) json += ',';
    if (field.is_map())
      print_map_entry(reflection.GetRepeatedMessage(message, &field, i));
    else
      print_value(message, field, i);
  }
  json += field.is_map() ? '}' : ']';
}

void ProtobufPrinter::print_map_entry(const pb::Message& entry) {
  const size_t start = json.size();
  print_value(entry, *entry.GetDescriptor()->map_key(), -1);
  if (json[start] != '"') json.insert(start, "\"") += '"';
  json += ':';
  print_value(entry, *entry.GetDescriptor()->map_value(), -1);
}

// `index` is -1 unless the field is repeated.
void ProtobufPrinter::print_value(const pb::Message& message, const pb::FieldDescriptor& field, int index) {
  using pb::Reflection;
  const Reflection& reflection = *message.GetReflection();
  const auto get = [&](auto single, auto repeated) {
    return index < 0 ? (reflection.*single)(message, &field) : (reflection.*repeated)(message, &field, index);
  };
  const auto append_quoted = [this](auto number) {
    json += '"';
    append_number(json, number);
    json += '"';
  };
  switch (field.cpp_type()) {
    case pb::FieldDescriptor::CPPTYPE_INT32:
      return append_number(json, get(&Reflection::GetInt32, &Reflection::GetRepeatedInt32));
    case pb::FieldDescriptor::CPPTYPE_UINT32:
      return append_number(json, get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
    case pb::FieldDescriptor::CPPTYPE_INT64:
      return append_quoted(get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
    case pb::FieldDescriptor::CPPTYPE_UINT64:
      return append_quoted(get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64));
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
      return append_number(json, get(&Reflection::GetFloat, &Reflection::GetRepeatedFloat));
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
      return append_number(json, get(&Reflection::GetDouble, &Reflection::GetRepeatedDouble));
    case pb::FieldDescriptor::CPPTYPE_BOOL:
      json += get(&Reflection::GetBool, &Reflection::GetRepeatedBool) ? "true" : "false";
      return;
    case pb::FieldDescriptor::CPPTYPE_ENUM: {
      const int number = get(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue);
      const pb::EnumValueDescriptor* value = field.enum_type()->FindValueByNumber(number);
      if (value == nullptr) return append_number(json, number);
      if (field.enum_type()->full_name() != "google.protobuf.NullValue") return append_string(json, value->name());
      json += "null";
      return;
    }
    case pb::FieldDescriptor::CPPTYPE_STRING: {
      std::string scratch;
      const std::string& text = index < 0 ? reflection.GetStringReference(message, &field, &scratch)
                                          : reflection.GetRepeatedStringReference(message, &field, index, &scratch);
      if (field.type() == pb::FieldDescriptor::TYPE_BYTES) return append_base64(json, as_bytes(text));
      if (!is_utf8(text)) error = fmt::format("the string {} is not UTF-8", field.full_name());
      return append_string(json, text);
    }
    case pb::FieldDescriptor::CPPTYPE_MESSAGE:
      return print_message(index < 0 ? reflection.GetMessage(message, &field, &factory_)
                                     : reflection.GetRepeatedMessage(message, &field, index));
  }
}

bool ProtobufPrinter::print_timestamp(const pb::Message& message) {
  constexpr int64_t first_second = -62'135'596'800;  // of the year 1
  constexpr int64_t last_second = 253'402'300'799;   // of the year 9999
  const int64_t seconds = message.GetReflection()->GetInt64(message, message.GetDescriptor()->field(0));
  const int32_t nanos = message.GetReflection()->GetInt32(message, message.GetDescriptor()->field(1));
  if (seconds < first_second || seconds > last_second || nanos < 0 || nanos > 999'999'999) return false;
  append_time(json, seconds, {TimeUnit::Kind::timestamp, 0});
  if (nanos == 0) return true;
  std::string fraction = fmt::format(".{:09}", nanos);
  while (fraction.ends_with("000")) fraction.resize(fraction.size() - 3);
  json.insert(json.size() - 2, fraction);
  return true;
}

bool ProtobufPrinter::print_any(const pb::Message& message) {
  const pb::Descriptor& any = *message.GetDescriptor();
  const std::string url = message.GetReflection()->GetString(message, any.field(0));
  const pb::Descriptor* type = any.file()->pool()->FindMessageTypeByName(url.substr(url.rfind('/') + 1));
  if (type == nullptr || any_depth_ == max_any_depth) return false;
  const bool is_inline = type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
  json += "{\"@type\":";
  append_string(json, url);
  if (!is_inline) json += ",\"value\":";
  ++any_depth_;
  parse_and_print(*type, as_bytes(message.GetReflection()->GetString(message, any.field(1))), is_inline);
  --any_depth_;
  json += '}';
  return true;
}

}  // namespace

result<std::string, std::string> read_protobuf(const pb::Descriptor& type, pb::MessageFactory& factory, ByteView bytes,
                                               size_t max_bytes) {
  ProtobufPrinter printer(factory, max_bytes);
  printer.json.reserve(std::min<size_t>(4 * bytes.size() + 64, 64 << 10));
  printer.parse_and_print(type, bytes, false);
  if (!printer.error.empty()) return fail(std::move(printer.error));
  return std::move(printer.json);
}

std::optional<std::string> protobuf_field_numbers(ByteView bytes) {
  std::string json;
  if (!append_if_message(json, as_text(bytes), 0)) return std::nullopt;
  return json;
}

}  // namespace moldau::schemas
