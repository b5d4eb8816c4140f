#include "serde/protobuf_json.h"

#include <fmt/format.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <bit>
#include <protozero/varint.hpp>
#include <span>

#include "base/human_readable.h"
#include "serde/json_text.h"
#include "serde/logical_values.h"
#include "serde/protobuf_files.h"
#include "serde/protobuf_wire.h"

namespace moldau::serde {

namespace {

using pb::FieldDescriptor;

struct Unprintable {
  std::string reason;
};

// Returns null for an unknown field, which includes one with the wrong wire type.
const FieldDescriptor* find_field(const pb::Descriptor& type, const WireField& wire) {
  const FieldDescriptor* field = wire.number <= type.field_count() ? type.field(wire.number - 1) : nullptr;
  if (field == nullptr || field->number() != wire.number) field = type.FindFieldByNumber(wire.number);
  if (field == nullptr || wire.type == wire_type_of(*field)) return field;
  return wire.type == WireType::length_delimited && field->is_packable() ? field : nullptr;
}

class ProtobufPrinter {
 public:
  ProtobufPrinter(std::string& json, size_t max_bytes) : json_(json), max_bytes_(max_bytes) { stack_.reserve(32); }

  // With `is_inline`, the fields join the object that is already open.
  void print_bytes_as(const pb::Descriptor& type, std::string_view bytes, bool is_inline) {
    stack_.push_back({.value = {.bytes = bytes}});
    print_message(type, {stack_.size() - 1, stack_.size()}, is_inline);
  }

 private:
  // One appearance of a field on the wire.
  struct Occurrence {
    int field_index = 0;  // in its message; the field count for an unknown field, whose `value.bytes` include the tag
    uint32_t position = 0;
    bool is_packed = false;
    WireValue value;
  };
  // Positions in `stack_`, which holds the occurrences of the message that is being printed and of those around it.
  struct Range {
    size_t begin = 0;
    size_t end = 0;
    [[nodiscard]] bool empty() const { return begin == end; }
  };

  Range split(const pb::Descriptor& type, Range parts);
  void drop_replaced_oneof_members(const pb::Descriptor& type, size_t begin);
  Range take_field(Range& fields, int index) const;
  [[nodiscard]] WireValue last_value(Range range) const {
    return range.empty() ? WireValue() : stack_[range.end - 1].value;
  }

  void print_message(const pb::Descriptor& type, Range parts, bool is_inline);
  void print_fields(const pb::Descriptor& type, Range fields);
  void print_field(const FieldDescriptor& field, Range range);
  void print_single(const FieldDescriptor& field, Range range);
  void print_map_entry(const pb::Descriptor& type, size_t position);
  void print_scalar(const FieldDescriptor& field, WireValue value);
  bool print_well_known(const pb::Descriptor& type, Range parts, Range fields);
  bool print_decimal(Range fields);
  bool print_timestamp(int64_t seconds, int32_t nanos);
  bool print_with_library(pb::Message&& message, Range parts);
  bool print_any(const pb::Descriptor& any, std::string_view url, std::string_view bytes);

  void separate() {
    if (json_.size() > max_bytes_) throw Unprintable{expands_too_far(max_bytes_)};
    if (json_.back() != '{' && json_.back() != '[') json_ += ',';
  }

  std::string& json_;
  size_t max_bytes_;
  std::vector<Occurrence> stack_;
  size_t spent_bytes_ = 0;  // on work that leaves no output
  int depth_ = 0;
};

// Pushes the fields of a message, in the schema's order. A message that appears several times is their concatenation.
ProtobufPrinter::Range ProtobufPrinter::split(const pb::Descriptor& type, Range parts) {
  const size_t begin = stack_.size();
  for (size_t part = parts.begin; part < parts.end; ++part)
    for (std::string_view rest = stack_[part].value.bytes; !rest.empty();) {
      const std::string_view start = rest;
      const WireField wire = take_wire_field(rest);
      const auto position = static_cast<uint32_t>(stack_.size());
      if (const FieldDescriptor* field = find_field(type, wire))
        stack_.push_back({field->index(), position, wire.type != wire_type_of(*field), wire.value});
      else
        stack_.push_back({type.field_count(), position, false, {.bytes = start.substr(0, start.size() - rest.size())}});
      if (stack_.size() * sizeof(Occurrence) > max_bytes_) throw Unprintable{expands_too_far(max_bytes_)};
    }
  spent_bytes_ += static_cast<size_t>(type.field_count());
  if (spent_bytes_ > max_bytes_) throw Unprintable{expands_too_far(max_bytes_)};
  if (type.real_oneof_decl_count() > 0) drop_replaced_oneof_members(type, begin);
  const std::span fields = std::span(stack_).subspan(begin);
  const auto order = [](const Occurrence& entry) { return std::pair(entry.field_index, entry.position); };
  if (!std::ranges::is_sorted(fields, {}, &Occurrence::field_index)) std::ranges::sort(fields, {}, order);
  return {begin, stack_.size()};
}

// Setting a member of a oneof clears what came before it.
void ProtobufPrinter::drop_replaced_oneof_members(const pb::Descriptor& type, size_t begin) {
  constexpr int unseen = -1;
  constexpr int replaced = -2;
  std::vector<int> final_members(static_cast<size_t>(type.real_oneof_decl_count()), unseen);
  for (size_t i = stack_.size(); i-- > begin;) {
    int& index = stack_[i].field_index;
    const auto* oneof = index < type.field_count() ? type.field(index)->real_containing_oneof() : nullptr;
    if (oneof == nullptr) continue;
    int& final_member = final_members[static_cast<size_t>(oneof->index())];
    if (final_member == unseen) final_member = index;
    if (final_member != index) final_member = index = replaced;
  }
  const auto dropped = std::ranges::remove(std::span(stack_).subspan(begin), replaced, &Occurrence::field_index);
  stack_.resize(stack_.size() - dropped.size());
}

// Removes the occurrences of one field from the front of `fields`.
ProtobufPrinter::Range ProtobufPrinter::take_field(Range& fields, int index) const {
  const size_t begin = fields.begin;
  while (!fields.empty() && stack_[fields.begin].field_index == index) ++fields.begin;
  return {begin, fields.begin};
}

void ProtobufPrinter::print_message(const pb::Descriptor& type, Range parts, bool is_inline) {
  if (++depth_ > max_protobuf_depth)
    throw Unprintable{fmt::format("it is nested more than {} levels deep", max_protobuf_depth)};
  const Range fields = split(type, parts);
  const bool is_printed = type.well_known_type() != pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED
                              ? print_well_known(type, parts, fields)
                              : !is_inline && is_confluent_decimal(type) && print_decimal(fields);
  if (!is_printed) {
    if (!is_inline) json_ += '{';
    print_fields(type, fields);
    if (!is_inline) json_ += '}';
  }
  stack_.resize(fields.begin);
  --depth_;
}

void ProtobufPrinter::print_fields(const pb::Descriptor& type, Range fields) {
  for (int i = 0; i < type.field_count(); ++i) {
    const FieldDescriptor& field = *type.field(i);
    const Range range = take_field(fields, i);
    if (range.empty() && has_presence(field)) {
      if (field.is_required()) throw Unprintable{fmt::format("the required field {} is missing", field.full_name())};
      continue;
    }
    separate();
    ((json_ += '"') += field.name()) += "\":";  // an identifier needs no escapes
    print_field(field, range);
  }
  if (fields.empty()) return;
  std::string unknown;
  for (size_t i = fields.begin; i < fields.end; ++i) unknown += stack_[i].value.bytes;
  if (unknown.size() > max_bytes_ / 8) throw Unprintable{expands_too_far(max_bytes_)};
  if (!append_unknown_fields(json_, unknown)) throw protozero::exception();
}

void ProtobufPrinter::print_field(const FieldDescriptor& field, Range range) {
  if (!field.is_repeated()) return print_single(field, range);
  const bool is_map = field.is_map();
  json_ += is_map ? '{' : '[';
  for (size_t i = range.begin; i < range.end; ++i) {
    if (stack_[i].is_packed) {
      for (std::string_view rest = stack_[i].value.bytes; !rest.empty();) {
        separate();
        print_scalar(field, take_wire_value(rest, wire_type_of(field)));
      }
      continue;
    }
    separate();
    if (is_map)
      print_map_entry(*field.message_type(), i);
    else
      print_single(field, {i, i + 1});
  }
  json_ += is_map ? '}' : ']';
}

// The last scalar wins, and messages merge. An empty range gives the zero value.
void ProtobufPrinter::print_single(const FieldDescriptor& field, Range range) {
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE)
    print_message(*field.message_type(), range, false);
  else
    print_scalar(field, last_value(range));
}

void ProtobufPrinter::print_map_entry(const pb::Descriptor& type, size_t position) {
  Range fields = split(type, {position, position + 1});
  const size_t stack_size = fields.begin;
  const size_t start = json_.size();
  print_single(*type.field(0), take_field(fields, 0));
  if (json_[start] != '"') json_.insert(start, "\"") += '"';
  json_ += ':';
  print_single(*type.field(1), take_field(fields, 1));
  stack_.resize(stack_size);
}

void ProtobufPrinter::print_scalar(const FieldDescriptor& field, WireValue value) {
  const auto low_bits = static_cast<uint32_t>(value.bits);
  const auto append_quoted = [this](auto number) {
    json_ += '"';
    append_number(json_, number);
    json_ += '"';
  };
  switch (field.type()) {
    case FieldDescriptor::TYPE_INT32:
    case FieldDescriptor::TYPE_SFIXED32:
      return append_number(json_, static_cast<int32_t>(low_bits));
    case FieldDescriptor::TYPE_SINT32:
      return append_number(json_, protozero::decode_zigzag32(low_bits));
    case FieldDescriptor::TYPE_UINT32:
    case FieldDescriptor::TYPE_FIXED32:
      return append_number(json_, low_bits);
    case FieldDescriptor::TYPE_INT64:
    case FieldDescriptor::TYPE_SFIXED64:
      return append_quoted(static_cast<int64_t>(value.bits));
    case FieldDescriptor::TYPE_SINT64:
      return append_quoted(protozero::decode_zigzag64(value.bits));
    case FieldDescriptor::TYPE_UINT64:
    case FieldDescriptor::TYPE_FIXED64:
      return append_quoted(value.bits);
    case FieldDescriptor::TYPE_FLOAT:
      return append_number(json_, std::bit_cast<float>(low_bits));
    case FieldDescriptor::TYPE_DOUBLE:
      return append_number(json_, std::bit_cast<double>(value.bits));
    case FieldDescriptor::TYPE_BOOL:
      json_ += value.bits != 0 ? "true" : "false";
      return;
    case FieldDescriptor::TYPE_ENUM: {
      const pb::EnumValueDescriptor* symbol = field.enum_type()->FindValueByNumber(static_cast<int32_t>(low_bits));
      if (symbol == nullptr) return append_number(json_, static_cast<int32_t>(low_bits));
      if (field.enum_type()->full_name() != "google.protobuf.NullValue")
        return append_json_string(json_, symbol->name());
      json_ += "null";
      return;
    }
    case FieldDescriptor::TYPE_STRING:
      if (!is_utf8(value.bytes)) throw Unprintable{fmt::format("the string {} is not UTF-8", field.full_name())};
      return append_json_string(json_, value.bytes);
    default:
      return append_base64(json_, as_bytes(value.bytes));
  }
}

bool ProtobufPrinter::print_decimal(Range fields) {
  const WireValue unscaled = last_value(take_field(fields, 0));
  take_field(fields, 1);
  const auto text =
      format_decimal(as_bytes(unscaled.bytes), static_cast<int32_t>(last_value(take_field(fields, 2)).bits));
  if (text) append_json_string(json_, *text);
  return text.has_value();
}

// Returns false if the value has no special form, such as a timestamp after the year 9999.
bool ProtobufPrinter::print_well_known(const pb::Descriptor& type, Range parts, Range fields) {
  using enum pb::Descriptor::WellKnownType;
  const auto kind = type.well_known_type();
  if (kind == WELLKNOWNTYPE_DURATION) return print_with_library(pb::Duration(), parts);
  if (kind == WELLKNOWNTYPE_FIELDMASK) return print_with_library(pb::FieldMask(), parts);
  if (kind == WELLKNOWNTYPE_TIMESTAMP || kind == WELLKNOWNTYPE_ANY) {
    const WireValue first = last_value(take_field(fields, 0));
    const WireValue second = last_value(take_field(fields, 1));
    if (kind == WELLKNOWNTYPE_ANY) return print_any(type, first.bytes, second.bytes);
    return print_timestamp(static_cast<int64_t>(first.bits), static_cast<int32_t>(second.bits));
  }
  // The wrappers, Struct and ListValue stand for their only field, and a Value for the one that is set.
  const int index = kind == WELLKNOWNTYPE_VALUE && !fields.empty() ? stack_[fields.begin].field_index : 0;
  if (index == type.field_count()) return false;
  print_field(*type.field(index), take_field(fields, index));
  return true;
}

bool ProtobufPrinter::print_timestamp(int64_t seconds, int32_t nanos) {
  constexpr int64_t first_second = -62'135'596'800;  // of the year 1
  constexpr int64_t last_second = 253'402'300'799;   // of the year 9999
  if (seconds < first_second || seconds > last_second || nanos < 0 || nanos > 999'999'999) return false;
  append_time(json_, seconds, {TimeUnit::Kind::timestamp, 0});
  if (nanos == 0) return true;
  std::string fraction = std::to_string(1'000'000'000 + nanos);
  fraction.front() = '.';
  while (fraction.ends_with("000")) fraction.resize(fraction.size() - 3);
  json_.insert(json_.size() - 2, fraction);
  return true;
}

bool ProtobufPrinter::print_with_library(pb::Message&& message, Range parts) {
  constexpr size_t max_message_bytes = 64 << 10;
  std::string bytes;
  for (size_t i = parts.begin; i < parts.end; ++i) bytes += stack_[i].value.bytes;
  std::string text;
  spent_bytes_ += 200;
  if (bytes.size() > max_message_bytes || !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !pb::util::MessageToJsonString(message, &text).ok() || text != printable(text))
    return false;
  json_ += text;
  return true;
}

bool ProtobufPrinter::print_any(const pb::Descriptor& any, std::string_view url, std::string_view bytes) {
  const pb::Descriptor* type = any.file()->pool()->FindMessageTypeByName(std::string(url.substr(url.rfind('/') + 1)));
  if (type == nullptr || !is_utf8(url)) return false;
  const bool is_inline = type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
  json_ += "{\"@type\":";
  append_json_string(json_, url);
  if (!is_inline) json_ += ",\"value\":";
  print_bytes_as(*type, bytes, is_inline);
  json_ += '}';
  return true;
}

}  // namespace

result<std::string, std::string> read_protobuf(const pb::Descriptor& type, ByteView bytes, size_t max_bytes) {
  std::string json;
  json.reserve(std::min<size_t>(4 * bytes.size() + 64, 64 << 10));
  try {
    ProtobufPrinter(json, max_bytes).print_bytes_as(type, as_text(bytes), false);
  } catch (Unprintable& failure) {
    return fail(std::move(failure.reason));
  } catch (const protozero::exception&) {
    return fail(fmt::format("it is not a valid {}", type.full_name()));
  }
  return json;
}

}  // namespace moldau::serde
