// Protobuf fields without a schema, by number.
#include <fmt/format.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <map>

#include "base/human_readable.h"
#include "serde/json_text.h"
#include "serde/protobuf_json.h"

namespace moldau::serde {

namespace pb = google::protobuf;

namespace {

constexpr size_t max_guessed_bytes = 64 << 10;
constexpr int max_guessed_depth = 12;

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
      return append_json_string(json, fmt::format("0x{:08x}", field.fixed32()));
    case pb::UnknownField::TYPE_FIXED64:
      return append_json_string(json, fmt::format("0x{:016x}", field.fixed64()));
    case pb::UnknownField::TYPE_GROUP:
      json += '{';
      append_numbered_fields(json, field.group(), depth + 1);
      json += '}';
      return;
    case pb::UnknownField::TYPE_LENGTH_DELIMITED:
      if (is_plain_text(field.length_delimited())) return append_json_string(json, field.length_delimited());
      if (!append_if_message(json, field.length_delimited(), depth))
        append_base64(json, as_bytes(field.length_delimited()));
  }
}

void append_numbered_fields(std::string& json, const pb::UnknownFieldSet& fields, int depth) {
  std::map<int, std::vector<const pb::UnknownField*>> by_number;
  for (int i = 0; i < fields.field_count(); ++i) by_number[fields.field(i).number()].push_back(&fields.field(i));
  for (const auto& [number, values] : by_number) {
    json += fmt::format("{}\"{}\":", json.back() == '{' ? "" : ",", number);
    if (values.size() > 1) json += '[';
    for (const pb::UnknownField* value : values) {
      if (value != values.front()) json += ',';
      append_numbered_value(json, *value, depth);
    }
    if (values.size() > 1) json += ']';
  }
}

}  // namespace

bool append_unknown_fields(std::string& json, std::string_view bytes) {
  pb::UnknownFieldSet fields;
  if (!fields.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
  append_numbered_fields(json, fields, 0);
  return true;
}

std::optional<std::string> protobuf_field_numbers(ByteView bytes) {
  std::string json;
  if (!append_if_message(json, as_text(bytes), 0)) return std::nullopt;
  return json;
}

}  // namespace moldau::serde
