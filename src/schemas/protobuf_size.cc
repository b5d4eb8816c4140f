#include <google/protobuf/io/coded_stream.h>

#include "schemas/protobuf_files.h"

namespace moldau::schemas {

namespace {

enum WireType : uint8_t { varint, fixed64, length_delimited, start_group, end_group, fixed32 };

constexpr int max_parsed_depth = 100;  // the parser's own limit

// Adds the memory for the fields up to the stream's limit or the end of a group. `type` is null in an unknown group.
// Returns false to stop, because the sum exceeds `max_bytes` or the input is malformed.
bool add_parsed_size(const pb::Descriptor* type, pb::io::CodedInputStream& input, int depth, size_t& sum,
                     size_t max_bytes) {
  sum += 64;
  for (int i = 0; type != nullptr && i < type->field_count(); ++i) {
    const pb::FieldDescriptor& field = *type->field(i);
    sum += !field.is_repeated() ? 8 : field.is_map() ? 160 : 24;
  }
  while (sum <= max_bytes && depth <= max_parsed_depth) {
    const uint32_t tag = input.ReadTag();
    const uint32_t wire_type = tag & 7;
    if (tag == 0 || wire_type == end_group) return true;
    const pb::FieldDescriptor* field = type == nullptr ? nullptr : type->FindFieldByNumber(static_cast<int>(tag >> 3));
    const pb::Descriptor* nested = field == nullptr ? nullptr : field->message_type();
    sum += wire_type == length_delimited ? 48 : 24;
    uint64_t number = 0;
    if ((wire_type == varint || wire_type == length_delimited) && !input.ReadVarint64(&number)) return false;
    if (wire_type == start_group && !add_parsed_size(nested, input, depth + 1, sum, max_bytes)) return false;
    if ((wire_type == fixed64 || wire_type == fixed32) && !input.Skip(wire_type == fixed64 ? 8 : 4)) return false;
    if (wire_type != length_delimited) continue;
    const auto length = static_cast<int>(number & INT32_MAX);
    if (nested != nullptr) {
      const auto outer_limit = input.PushLimit(length);
      if (!add_parsed_size(nested, input, depth + 1, sum, max_bytes)) return false;
      input.PopLimit(outer_limit);
    } else {
      if (!input.Skip(length)) return false;
      sum += static_cast<size_t>(length) * (field != nullptr && field->is_packable() ? 8 : 1);
    }
  }
  return false;
}

}  // namespace

bool is_small_when_parsed(const pb::Descriptor& type, ByteView bytes, size_t max_bytes) {
  pb::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
  size_t sum = 0;
  add_parsed_size(&type, input, 0, sum, max_bytes);
  return sum <= max_bytes;
}

}  // namespace moldau::schemas
