#include "storage/compaction/raw_record.h"

#include <string>
#include <string_view>

#include "protocol/reader.h"

namespace moldau::storage {

using protocol::BatchError;
using protocol::Reader;

namespace {

BatchError malformed(std::string_view reason) { return {BatchError::Reason::malformed, std::string(reason)}; }

// Encodes a zigzag varint, as used in records. Returns the number of bytes written.
size_t encode_varlong(int64_t value, std::byte* output) {
  uint64_t raw = (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
  size_t size = 0;
  for (; raw >= 0x80; raw >>= 7) output[size++] = static_cast<std::byte>(raw | 0x80);
  output[size++] = static_cast<std::byte>(raw);
  return size;
}

}  // namespace

result<RawRecord, BatchError> parse_raw_record(ByteView& rest) {
  Reader prefix(rest);
  const int32_t length = prefix.varint();
  if (prefix.failed() || length < 0 || static_cast<size_t>(length) > prefix.remaining())
    return fail(malformed("record length exceeds the batch size"));
  Reader reader(prefix.take(static_cast<size_t>(length)));
  RawRecord record;
  reader.int8();  // attributes: none are defined
  record.timestamp_delta = reader.varlong();
  record.after_timestamp = reader.peek_rest();
  record.offset_delta = reader.varint();
  const int32_t key_length = reader.varint();
  if (key_length >= 0) record.key = reader.take(static_cast<size_t>(key_length));
  const int32_t value_length = reader.varint();
  if (value_length >= 0) {
    record.has_value = true;
    reader.take(static_cast<size_t>(value_length));
  }
  if (reader.failed()) return fail(malformed("record fields exceed the record length"));
  record.encoded = rest.first(prefix.position());
  rest = rest.subspan(prefix.position());
  return record;
}

void append_raw_record(Bytes& output, const RawRecord& record, int64_t timestamp_delta) {
  const auto append = [&output](ByteView bytes) { output.insert(output.end(), bytes.begin(), bytes.end()); };
  if (timestamp_delta == record.timestamp_delta) return append(record.encoded);
  constexpr size_t max_varlong_bytes = 10;
  std::byte delta[max_varlong_bytes];
  std::byte header[2 * max_varlong_bytes + 1];
  const size_t delta_size = encode_varlong(timestamp_delta, delta);
  size_t size = encode_varlong(static_cast<int64_t>(1 + delta_size + record.after_timestamp.size()), header);
  header[size++] = std::byte{0};  // attributes
  std::memcpy(header + size, delta, delta_size);
  append(ByteView(header, size + delta_size));
  append(record.after_timestamp);
}

}  // namespace moldau::storage
