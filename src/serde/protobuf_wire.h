// Splits Protobuf's wire format into fields (protobuf.dev/programming-guides/encoding). protozero's own reader rejects
// groups, so this uses only its varints. These functions throw a protozero::exception for malformed input.
#pragma once

#include <cstdint>
#include <string_view>

namespace google::protobuf {
class FieldDescriptor;
}

namespace moldau::serde {

inline constexpr int max_protobuf_depth = 100;  // as in libprotobuf

enum class WireType : uint8_t { varint, fixed64, length_delimited, start_group, end_group, fixed32 };

// Of one value of the field, when it is not packed.
[[nodiscard]] WireType wire_type_of(const google::protobuf::FieldDescriptor& field);

struct WireValue {
  uint64_t bits = 0;       // of a varint or a fixed-size value
  std::string_view bytes;  // the content of a length-delimited value or a group
};

struct WireField {
  int number = 0;
  WireType type = WireType::varint;
  WireValue value;
};

// Each removes what it returns from the front of `bytes`. take_wire_value() is for the elements of a packed field.
[[nodiscard]] WireField take_wire_field(std::string_view& bytes);
[[nodiscard]] WireValue take_wire_value(std::string_view& bytes, WireType type);

}  // namespace moldau::serde
