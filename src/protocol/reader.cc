#include "protocol/reader.h"

#include <fmt/format.h>

namespace moldau::protocol {

namespace {

constexpr int32_t string_max_bytes = 0x7fff;

}  // namespace

std::string DecodeError::to_string() const {
  switch (reason) {
    case Reason::truncated:
      return fmt::format("at byte {}: {} more bytes expected", position, value);
    case Reason::null_not_allowed:
      return fmt::format("at byte {}: null is not allowed here", position);
    case Reason::length_too_large:
      return fmt::format("at byte {}: a length of {} is too large", position, value);
    case Reason::count_too_large:
      return fmt::format("at byte {}: element count {} is more than the remaining bytes can hold", position, value);
    case Reason::count_over_limit:
      return fmt::format("at byte {}: element count {} is over the limit", position, value);
    case Reason::weight_over_limit:
      return fmt::format("at byte {}: the decoded elements would take more than {} bytes of memory", position, value);
    case Reason::varint_too_long:
      return fmt::format("at byte {}: a varint is too long", position);
    case Reason::tagged_field_size:
      return fmt::format("at byte {}: a tagged field does not have its declared size of {} bytes", position, value);
    case Reason::unsupported_version:
      return fmt::format("version {} is not supported", value);
    case Reason::malformed:
      return fmt::format("at byte {}: malformed", position);
  }
  return "malformed";
}

void Reader::fail(DecodeError::Reason reason, int64_t value) {
  if (failed_) return;
  failed_ = true;
  error_ = DecodeError{reason, position(), value};
  cursor_ = end_;
}

ByteView Reader::take(size_t count) {
  if (remaining() < count) [[unlikely]] {
    fail(DecodeError::Reason::truncated, static_cast<int64_t>(count));
    return {};
  }
  const ByteView view(cursor_, count);
  cursor_ += count;
  return view;
}

Uuid Reader::uuid() {
  const int64_t most_significant = int64();
  const int64_t least_significant = int64();
  return {most_significant, least_significant};
}

uint32_t Reader::unsigned_varint_slow() {
  uint32_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const uint32_t byte = number<uint8_t>();
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  fail(DecodeError::Reason::varint_too_long);
  return 0;
}

uint64_t Reader::unsigned_varlong_slow() {
  uint64_t value = 0;
  for (int shift = 0; shift < 70; shift += 7) {
    const uint64_t byte = number<uint8_t>();
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return value;
  }
  fail(DecodeError::Reason::varint_too_long);
  return 0;
}

std::optional<ByteView> Reader::take_nullable(int32_t length, bool nullable) {
  if (length < 0) {
    if (!nullable) fail(DecodeError::Reason::null_not_allowed);
    return std::nullopt;
  }
  return take(static_cast<size_t>(length));
}

// Adds the weight of bytes that are about to be copied.
std::optional<ByteView> Reader::charge_weight(std::optional<ByteView> bytes) {
  if (bytes) add_weight(bytes->size());
  return failed_ ? std::nullopt : bytes;
}

std::optional<ByteView> Reader::string_bytes(bool compact, bool nullable) {
  const int32_t length = compact ? compact_length() : int16();
  if (length > string_max_bytes) {
    fail(DecodeError::Reason::length_too_large, length);
    return std::nullopt;
  }
  enclosing_string_bytes_ += static_cast<size_t>(std::max(length, 0));
  return charge_weight(take_nullable(length, nullable));
}

std::string Reader::string(bool compact) {
  const auto view = string_bytes(compact, false);
  return view ? std::string(as_text(*view)) : std::string();
}

std::optional<std::string> Reader::nullable_string(bool compact, bool nullable) {
  const auto view = string_bytes(compact, nullable);
  if (!view) return std::nullopt;
  return std::string(as_text(*view));
}

Bytes Reader::bytes(bool compact) {
  const auto view = charge_weight(take_nullable(compact ? compact_length() : int32(), false));
  return view ? to_bytes(*view) : Bytes();
}

std::optional<Bytes> Reader::nullable_bytes(bool compact, bool nullable) {
  const auto view = charge_weight(take_nullable(compact ? compact_length() : int32(), nullable));
  if (!view) return std::nullopt;
  return to_bytes(*view);
}

Records Reader::records(bool compact, bool nullable) {
  const auto view = take_nullable(compact ? compact_length() : int32(), nullable);
  return view ? Records(*view) : Records();
}

std::optional<uint32_t> Reader::array_count(bool compact, bool nullable, size_t min_element_bytes) {
  const int32_t count = compact ? compact_length() : int32();
  if (count < 0) {
    if (!nullable) fail(DecodeError::Reason::null_not_allowed);
    return std::nullopt;
  }
  if (static_cast<size_t>(count) > remaining() / min_element_bytes) {
    fail(DecodeError::Reason::count_too_large, count);
    return std::nullopt;
  }
  // A caller that has set aside memory for more elements may have them.
  const size_t affordable = max_weight_bytes_ == SIZE_MAX ? 0 : max_weight_bytes_ / min_element_weight_bytes;
  if (count > max_array_elements && static_cast<size_t>(count) > affordable) {
    fail(DecodeError::Reason::count_over_limit, count);
    return std::nullopt;
  }
  return static_cast<uint32_t>(count);
}

uint32_t Reader::tagged_field_count() {
  const uint32_t count = unsigned_varint();
  if (count > remaining() / 2) {
    fail(DecodeError::Reason::count_too_large, count);
    return 0;
  }
  if (count > max_tagged_fields) {
    fail(DecodeError::Reason::count_over_limit, count);
    return 0;
  }
  return count;
}

Reader::TaggedFieldStart Reader::begin_tagged_field() {
  TaggedFieldStart start;
  start.tag = unsigned_varint();
  start.size_bytes = unsigned_varint();
  if (start.size_bytes > remaining()) fail(DecodeError::Reason::truncated, start.size_bytes);
  start.end = position() + start.size_bytes;
  return start;
}

void Reader::unknown_tagged_field(TaggedFieldStart start, std::vector<TaggedField>& unknown_fields) {
  const ByteView data = take(start.size_bytes);
  add_weight(min_element_weight_bytes + data.size());
  if (!failed_) unknown_fields.push_back({start.tag, to_bytes(data)});
}

void Reader::end_tagged_field(TaggedFieldStart start) {
  if (!failed_ && position() != start.end) fail(DecodeError::Reason::tagged_field_size, start.size_bytes);
}

void Reader::unknown_tagged_fields(std::vector<TaggedField>& unknown_fields) {
  for (uint32_t left = tagged_field_count(); left > 0 && !failed_; --left)
    unknown_tagged_field(begin_tagged_field(), unknown_fields);
}

}  // namespace moldau::protocol
