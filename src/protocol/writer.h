// Writes Kafka's primitive types, and messages made of them, into its own buffer.
//
// Null is written as an empty value in versions where the field is not nullable. Records may be deferred: the writer
// writes only their length and adds the position to splices(), and the record data is later sent from a file. A
// counting writer only computes the encoded size.
//
// Messages echo client input, so an unencodable value is not a programming error. Such a value puts the writer into a
// failed state: later writes are harmless, and take() returns no bytes. Since a valid message or record is never empty,
// the caller can detect the failure and fail only the affected request.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/uuid.h"
#include "protocol/message.h"

namespace moldau::protocol {

class Writer {
 public:
  Writer() = default;
  // Appends to `buffer` and reuses its capacity.
  explicit Writer(Bytes buffer) : buffer_(std::move(buffer)), size_(buffer_.size()) { resize_to_capacity(); }
  [[nodiscard]] static Writer counting();

  static constexpr size_t max_string_bytes = 0x7fff;
  static constexpr size_t max_total_bytes = 0x7ffffff0;  // frame sizes must fit in an int32
  // Whether a string exceeded max_string_bytes or the total size exceeds max_total_bytes.
  [[nodiscard]] bool failed() const { return has_oversized_string_ || total_size() > max_total_bytes; }

  void boolean(bool value) { number<uint8_t>(value ? 1 : 0); }
  void int8(int8_t value) { number(value); }
  void int16(int16_t value) { number(value); }
  void uint16(uint16_t value) { number(value); }
  void int32(int32_t value) { number(value); }
  void uint32(uint32_t value) { number(value); }
  void int64(int64_t value) { number(value); }
  void float64(double value) { number(std::bit_cast<uint64_t>(value)); }
  void uuid(Uuid value) {
    number(value.most_significant);
    number(value.least_significant);
  }

  void unsigned_varint(uint32_t value) { unsigned_varlong(value); }
  void unsigned_varlong(uint64_t value);
  void varint(int32_t value);  // zigzag, as in records
  void varlong(int64_t value);

  // `compact`: encodes the length as a varint of length + 1 (KIP-482).
  void string(std::string_view text, bool compact);
  void nullable_string(const std::optional<std::string>& text, bool compact, bool nullable);
  // For human-readable text, such as an error message: truncates an oversized string instead of failing.
  void truncated_string(std::string_view text, bool compact);
  void nullable_truncated_string(const std::optional<std::string>& text, bool compact, bool nullable);
  void bytes(ByteView data, bool compact);
  void nullable_bytes(const std::optional<Bytes>& data, bool compact, bool nullable);
  void records(const Records& records, bool compact, bool nullable);
  void struct_presence(bool is_present) { int8(is_present ? 1 : -1); }
  void array_count(size_t count, bool compact);
  void null_array(bool compact, bool nullable);
  void unknown_tagged_fields(const std::vector<TaggedField>& fields);

  void raw(ByteView data);

  // Discards the written bytes but retains the capacity. Must not be called on a writer with deferred records.
  void clear() { size_ = 0; }
  // Preallocates space for `count` more bytes. Without preallocation, the buffer grows by doubling, which can
  // temporarily use up to three times the needed memory.
  void reserve(size_t count) {
    if (buffer_.size() - size_ < count) grow_buffer(count);
  }
  // Reserves `count` bytes to be patched later; returns their position.
  size_t skip(size_t count);
  void patch_int32(size_t position, int32_t value);
  // Inserts the number of bytes written since `position`, as a varint, before those bytes.
  void insert_size(size_t position);

  // A position in the buffer at which `bytes` bytes of deferred records must be inserted when the message is sent.
  struct Splice {
    size_t position = 0;
    uint32_t bytes = 0;
  };
  [[nodiscard]] const std::vector<Splice>& splices() const { return splices_; }
  [[nodiscard]] size_t size() const { return size_; }                          // bytes written to the buffer
  [[nodiscard]] size_t total_size() const { return size_ + deferred_bytes_; }  // including deferred records
  [[nodiscard]] ByteView view() const { return ByteView(buffer_).first(size_); }
  // Moves the written bytes out of the writer. Returns no bytes if the writer has failed.
  [[nodiscard]] Bytes take();

 private:
  template <class Number>
  void number(Number value) {
    if (std::byte* to = grow(sizeof value)) store_be(to, value);
  }
  // Appends `count` bytes and returns a pointer to them; returns null in a counting writer.
  std::byte* grow(size_t count) {
    if (is_counting_) [[unlikely]] {
      size_ += count;
      return nullptr;
    }
    if (buffer_.size() - size_ < count) [[unlikely]]
      grow_buffer(count);
    std::byte* to = buffer_.data() + size_;
    size_ += count;
    return to;
  }
  void grow_buffer(size_t count);
  void resize_to_capacity() { buffer_.resize(buffer_.capacity()); }
  void length(size_t count, bool compact);

  Bytes buffer_;  // all allocated memory; the first size_ bytes are in use
  size_t size_ = 0;
  size_t deferred_bytes_ = 0;
  bool is_counting_ = false;
  bool has_oversized_string_ = false;
  std::vector<Splice> splices_;
};

// Writes a struct's tagged fields in ascending tag order, as KIP-482 requires, by merging the known fields with the
// unknown fields preserved from decoding.
class TaggedFieldMerge {
 public:
  TaggedFieldMerge(Writer& writer, const std::vector<TaggedField>& unknown) : writer_(writer), unknown_(unknown) {}
  void begin(int known_count) {
    writer_.unsigned_varint(static_cast<uint32_t>(static_cast<size_t>(known_count) + unknown_.size()));
  }
  [[nodiscard]] size_t begin_field(uint32_t tag);
  void end_field(size_t start) { writer_.insert_size(start); }
  void finish();

 private:
  void write_next_unknown();

  Writer& writer_;
  const std::vector<TaggedField>& unknown_;
  size_t next_unknown_ = 0;
};

template <class Element, class WriteElement>
void write_array(Writer& writer, const std::vector<Element>& elements, bool compact, WriteElement write_element) {
  writer.array_count(elements.size(), compact);
  for (const Element& element : elements) write_element(element);
}

template <class Element, class WriteElement>
void write_nullable_array(Writer& writer, const std::optional<std::vector<Element>>& elements, bool compact,
                          bool nullable, WriteElement write_element) {
  if (elements) {
    write_array(writer, *elements, compact, write_element);
  } else {
    writer.null_array(compact, nullable);
  }
}

// Appends the message body in the given version, which the message must support. Omits fields that the version lacks.
template <class Message>
void encode(Writer& writer, const Message& message, int16_t version) {
  write(writer, message, version);
}

// The size of the encoded message, including deferred records.
template <class Message>
[[nodiscard]] size_t encoded_size(const Message& message, int16_t version) {
  Writer writer = Writer::counting();
  write(writer, message, version);
  return writer.total_size();
}

// Encodes the message body into a new buffer. Returns no bytes if the message cannot be encoded.
template <class Message>
[[nodiscard]] Bytes encode_to_bytes(const Message& message, int16_t version) {
  Writer writer;
  write(writer, message, version);
  return writer.take();
}

}  // namespace moldau::protocol
