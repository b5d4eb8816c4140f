// Reads Kafka's primitive types, and messages made of them, from untrusted bytes.
//
// The first error is sticky: all later reads return zero or empty values, so generated code does not check each field.
// Call failed() at the end. An array count is rejected if the remaining bytes cannot hold that many elements, so memory
// use stays proportional to the frame size. Strings and byte arrays are copied. Records are views into the input, so
// the input must outlive the decoded message.
//
// Memory use can still be many times the frame size: a one-byte array element becomes a struct, and the handler's
// result for that element repeats the topic name. The reader therefore also accumulates a *weight*, an estimate of this
// memory in bytes, and fails if the weight exceeds a limit. The weight of a string or byte array is its length. The
// weight of an array element is its in-memory size (at least min_element_weight_bytes) plus the lengths of the
// preceding strings in its enclosing structs.
//
// Like Kafka, the reader accepts any negative length as null, any non-zero byte as true, excess bits in the last byte
// of a varint, tagged fields in any order, and trailing bytes after the message.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"
#include "protocol/message.h"

namespace moldau::protocol {

// Element count limits that apply regardless of the frame size, as in Kafka 4.4 and later.
inline constexpr int32_t max_array_elements = 1'000'000;
inline constexpr uint32_t max_tagged_fields = 10'000;  // per struct

inline constexpr size_t min_element_weight_bytes = 64;

struct DecodeError {
  enum class Reason : uint8_t {
    truncated,            // value: the number of bytes requested
    null_not_allowed,     // a negative length in a version where the field is not nullable
    length_too_large,     // value: the length
    count_too_large,      // value: the element count, which cannot fit in the remaining bytes
    count_over_limit,     // value: the element count, above max_array_elements or max_tagged_fields
    weight_over_limit,    // value: the limit on estimated memory use, in bytes
    varint_too_long,      // more than 5 bytes, or 10 for 64-bit numbers
    tagged_field_size,    // value: the declared size of a known tagged field, which differs from its actual size
    unsupported_version,  // value: the version
    malformed,            // any other format error
  };
  Reason reason = Reason::malformed;
  size_t position = 0;  // byte offset in the input
  int64_t value = 0;

  [[nodiscard]] std::string to_string() const;
};

class Reader {
 public:
  explicit Reader(ByteView bytes, size_t max_weight_bytes = SIZE_MAX)
      : begin_(bytes.data()), cursor_(begin_), end_(begin_ + bytes.size()), max_weight_bytes_(max_weight_bytes) {}

  bool boolean() { return number<uint8_t>() != 0; }
  int8_t int8() { return number<int8_t>(); }
  int16_t int16() { return number<int16_t>(); }
  uint16_t uint16() { return number<uint16_t>(); }
  int32_t int32() { return number<int32_t>(); }
  uint32_t uint32() { return number<uint32_t>(); }
  int64_t int64() { return number<int64_t>(); }
  double float64() { return std::bit_cast<double>(number<uint64_t>()); }
  Uuid uuid();

  uint32_t unsigned_varint() {
    if (cursor_ != end_ && *cursor_ < std::byte{0x80}) [[likely]]
      return std::to_integer<uint32_t>(*cursor_++);
    return unsigned_varint_slow();
  }
  uint64_t unsigned_varlong() {
    if (cursor_ != end_ && *cursor_ < std::byte{0x80}) [[likely]]
      return std::to_integer<uint64_t>(*cursor_++);
    return unsigned_varlong_slow();
  }
  int32_t varint() {  // zigzag, as in records
    const uint32_t raw = unsigned_varint();
    return static_cast<int32_t>((raw >> 1) ^ (0U - (raw & 1)));
  }
  int64_t varlong() {
    const uint64_t raw = unsigned_varlong();
    return static_cast<int64_t>((raw >> 1) ^ (uint64_t{0} - (raw & 1)));
  }

  // `compact`: the length is encoded as a varint of length + 1 (KIP-482).
  std::string string(bool compact);
  std::optional<std::string> nullable_string(bool compact, bool nullable);
  Bytes bytes(bool compact);
  std::optional<Bytes> nullable_bytes(bool compact, bool nullable);
  Records records(bool compact, bool nullable);
  bool is_struct_present() { return int8() >= 0; }

  // Returns the number of elements; null for a null array.
  std::optional<uint32_t> array_count(bool compact, bool nullable, size_t min_element_bytes);

  // Call these before and after reading each array element, to account for its weight. `size_bytes` is the element's
  // in-memory size. Pass the result of begin_element() to end_element().
  [[nodiscard]] size_t begin_element(size_t size_bytes) {
    add_weight(std::max(size_bytes, min_element_weight_bytes) + enclosing_string_bytes_);
    return enclosing_string_bytes_;
  }
  void end_element(size_t saved_string_bytes) { enclosing_string_bytes_ = saved_string_bytes; }
  [[nodiscard]] size_t weight_bytes() const { return weight_bytes_; }

  // To read tagged fields, call tagged_field_count(). Then, for each field, call begin_tagged_field(), read the value
  // or preserve it with unknown_tagged_field(), and call end_tagged_field().
  struct TaggedFieldStart {
    uint32_t tag = 0;
    uint32_t size_bytes = 0;
    size_t end = 0;
  };
  uint32_t tagged_field_count();
  TaggedFieldStart begin_tagged_field();
  void unknown_tagged_field(TaggedFieldStart start, std::vector<TaggedField>& unknown_fields);
  void end_tagged_field(TaggedFieldStart start);
  void unknown_tagged_fields(std::vector<TaggedField>& unknown_fields);

  // Returns the next `count` bytes as a view. Fails if there are fewer.
  ByteView take(size_t count);
  ByteView rest() { return take(remaining()); }
  [[nodiscard]] ByteView peek_rest() const { return {cursor_, end_}; }

  void fail(DecodeError::Reason reason, int64_t value = 0);
  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] const DecodeError& error() const { return error_; }
  [[nodiscard]] size_t position() const { return static_cast<size_t>(cursor_ - begin_); }
  [[nodiscard]] size_t remaining() const { return static_cast<size_t>(end_ - cursor_); }

 private:
  template <class Number>
  Number number() {
    if (remaining() < sizeof(Number)) [[unlikely]] {
      fail(DecodeError::Reason::truncated, static_cast<int64_t>(sizeof(Number)));
      return 0;
    }
    const Number value = load_be<Number>(cursor_);
    cursor_ += sizeof(Number);
    return value;
  }
  void add_weight(size_t bytes) {
    weight_bytes_ += bytes;
    if (weight_bytes_ > max_weight_bytes_) [[unlikely]]
      fail(DecodeError::Reason::weight_over_limit, static_cast<int64_t>(max_weight_bytes_));
  }
  std::optional<ByteView> charge_weight(std::optional<ByteView> bytes);
  uint32_t unsigned_varint_slow();
  uint64_t unsigned_varlong_slow();
  int32_t compact_length() { return static_cast<int32_t>(unsigned_varint() - 1); }
  std::optional<ByteView> take_nullable(int32_t length, bool nullable);
  std::optional<ByteView> string_bytes(bool compact, bool nullable);

  const std::byte* begin_;
  const std::byte* cursor_;
  const std::byte* end_;
  size_t max_weight_bytes_;
  size_t weight_bytes_ = 0;
  size_t enclosing_string_bytes_ = 0;
  bool failed_ = false;
  DecodeError error_;
};

// The maximum memory reserved up front for an array, because its count is untrusted. Beyond this size, the vector grows
// as elements are actually read.
inline constexpr size_t initial_array_reserve_bytes = 16 * 1024;

template <class Element, class ReadElement>
void read_elements(Reader& reader, std::vector<Element>& out, uint32_t count, ReadElement read_element) {
  out.clear();
  out.reserve(std::min<size_t>(count, initial_array_reserve_bytes / sizeof(Element) + 1));
  for (; count > 0 && !reader.failed(); --count) {
    const size_t saved_string_bytes = reader.begin_element(sizeof(Element));
    read_element(out.emplace_back());
    reader.end_element(saved_string_bytes);
  }
}

template <class Element, class ReadElement>
void read_array(Reader& reader, std::vector<Element>& out, bool compact, size_t min_element_bytes,
                ReadElement read_element) {
  if (const auto count = reader.array_count(compact, false, min_element_bytes))
    read_elements(reader, out, *count, read_element);
}

template <class Element, class ReadElement>
void read_nullable_array(Reader& reader, std::optional<std::vector<Element>>& out, bool compact, bool nullable,
                         size_t min_element_bytes, ReadElement read_element) {
  const auto count = reader.array_count(compact, nullable, min_element_bytes);
  if (count) {
    read_elements(reader, out.emplace(), *count, read_element);
  } else {
    out.reset();
  }
}

// Decodes a message body and leaves trailing bytes in the reader. Fails if the message does not have this version.
template <class Message>
[[nodiscard]] result<Message, DecodeError> decode(Reader& reader, int16_t version) {
  if (!Message::valid_versions.contains(version)) reader.fail(DecodeError::Reason::unsupported_version, version);
  result<Message, DecodeError> message;
  if (!reader.failed()) read(reader, *message, version);
  if (reader.failed()) return fail(DecodeError(reader.error()));
  return message;
}

template <class Message>
[[nodiscard]] result<Message, DecodeError> decode(ByteView bytes, int16_t version) {
  Reader reader(bytes);
  return decode<Message>(reader, version);
}

}  // namespace moldau::protocol
