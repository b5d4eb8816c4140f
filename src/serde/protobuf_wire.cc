#include "serde/protobuf_wire.h"

#include <google/protobuf/descriptor.h>

#include <bit>
#include <cstring>
#include <protozero/varint.hpp>

#include "serde/protobuf_files.h"

namespace moldau::serde {

namespace {

uint64_t take_varint(std::string_view& bytes) {
  const char* next = bytes.data();
  const uint64_t number = protozero::decode_varint(&next, bytes.data() + bytes.size());
  bytes.remove_prefix(static_cast<size_t>(next - bytes.data()));
  return number;
}

std::string_view take_bytes(std::string_view& bytes, uint64_t count) {
  if (count > bytes.size()) throw protozero::end_of_buffer_exception();
  const std::string_view taken = bytes.substr(0, count);
  bytes.remove_prefix(count);
  return taken;
}

WireField take_tag(std::string_view& bytes) {
  const uint64_t tag = take_varint(bytes);
  if (tag < 8 || tag > UINT32_MAX) throw protozero::invalid_tag_exception();
  return {.number = static_cast<int>(tag >> 3), .type = static_cast<WireType>(tag & 7)};
}

std::string_view take_group(std::string_view& bytes) {
  const std::string_view all = bytes;
  for (size_t depth = 1;;) {
    const size_t content_bytes = all.size() - bytes.size();
    const WireType type = take_tag(bytes).type;
    if (type == WireType::start_group)
      ++depth;
    else if (type != WireType::end_group)
      (void)take_wire_value(bytes, type);
    else if (--depth == 0)
      return all.substr(0, content_bytes);
  }
}

}  // namespace

WireType wire_type_of(const google::protobuf::FieldDescriptor& field) {
  using google::protobuf::FieldDescriptor;
  switch (field.type()) {
    case FieldDescriptor::TYPE_DOUBLE:
    case FieldDescriptor::TYPE_FIXED64:
    case FieldDescriptor::TYPE_SFIXED64:
      return WireType::fixed64;
    case FieldDescriptor::TYPE_FLOAT:
    case FieldDescriptor::TYPE_FIXED32:
    case FieldDescriptor::TYPE_SFIXED32:
      return WireType::fixed32;
    case FieldDescriptor::TYPE_STRING:
    case FieldDescriptor::TYPE_BYTES:
      return WireType::length_delimited;
    case FieldDescriptor::TYPE_MESSAGE:
      return is_delimited(field) ? WireType::start_group : WireType::length_delimited;
    case FieldDescriptor::TYPE_GROUP:
      return WireType::start_group;
    default:
      return WireType::varint;
  }
}

WireValue take_wire_value(std::string_view& bytes, WireType type) {
  static_assert(std::endian::native == std::endian::little);
  WireValue value;
  if (type == WireType::varint) {
    value.bits = take_varint(bytes);
  } else if (type == WireType::length_delimited) {
    value.bytes = take_bytes(bytes, take_varint(bytes));
  } else if (type == WireType::fixed64 || type == WireType::fixed32) {
    const std::string_view fixed = take_bytes(bytes, type == WireType::fixed64 ? 8 : 4);
    std::memcpy(&value.bits, fixed.data(), fixed.size());
  } else {
    throw protozero::unknown_pbf_wire_type_exception();
  }
  return value;
}

WireField take_wire_field(std::string_view& bytes) {
  WireField field = take_tag(bytes);
  if (field.type == WireType::start_group)
    field.value.bytes = take_group(bytes);
  else
    field.value = take_wire_value(bytes, field.type);
  return field;
}

}  // namespace moldau::serde
