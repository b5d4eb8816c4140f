#include "protocol/legacy_batch.h"

#include <fmt/format.h>
#include <zlib.h>

#include "base/assert.h"
#include "protocol/batch_builder.h"
#include "protocol/codecs.h"
#include "protocol/reader.h"

namespace moldau::protocol {

namespace {

constexpr size_t legacy_crc_offset = 12;
constexpr size_t legacy_magic_offset = 16;
constexpr size_t legacy_timestamp_offset = 18;
constexpr int8_t legacy_log_append_time_bit = 0x08;

BatchError malformed_message(std::string message) { return {BatchError::Reason::malformed, std::move(message)}; }

// The common format of outer messages and inner records.
struct Message {
  Offset offset;
  uint32_t crc = 0;
  int8_t magic = 0;
  int8_t attributes = 0;
  int64_t timestamp_ms = no_timestamp_ms;
  std::optional<ByteView> key;
  std::optional<ByteView> value;
};

std::optional<ByteView> read_legacy_bytes(Reader& in) {
  const int32_t length = in.int32();
  if (length < 0) return std::nullopt;
  return in.take(static_cast<size_t>(length));
}

// Ignores trailing bytes within the message's size, as Kafka does.
result<Message, BatchError> read_message(ByteView bytes) {
  Reader in(bytes);
  Message message;
  message.offset = Offset(in.int64());
  in.int32();
  message.crc = in.uint32();
  message.magic = in.int8();
  message.attributes = in.int8();
  if (message.magic == 1) message.timestamp_ms = in.int64();
  message.key = read_legacy_bytes(in);
  message.value = read_legacy_bytes(in);
  if (in.failed()) return fail(malformed_message("a key or value extends past the end of its message"));
  return message;
}

bool is_crc_valid(ByteView bytes, uint32_t crc) {
  const ByteView covered = bytes.subspan(legacy_magic_offset);
  return crc32(0, reinterpret_cast<const Bytef*>(covered.data()), static_cast<uInt>(covered.size())) == crc;
}

// Magic 0 has absolute inner offsets. In magic 1 they are relative, and the wrapper has the offset of the last record.
void make_offsets_absolute(LegacyBatch& batch, Offset wrapper_offset) {
  if (batch.magic != 1 || batch.records.empty()) return;
  const int64_t base = wrapping_sum(wrapper_offset.value(), wrapping_sum(~batch.records.back().offset.value(), 1));
  for (LegacyRecord& record : batch.records) record.offset = Offset(wrapping_sum(base, record.offset.value()));
}

result<void, BatchError> read_inner_messages(LegacyBatch& batch, const Message& wrapper) {
  BatchCursor cursor(batch.decompressed);
  while (true) {
    MOLDAU_TRY(const auto inner, cursor.next());
    if (!inner) break;
    if (inner->magic == 2) return fail(malformed_message("a record batch inside a compressed message"));
    MOLDAU_TRY(const Message message, read_message(inner->bytes));
    if (codec_of_attributes(message.attributes) != Codec::none)
      return fail(malformed_message("a compressed message inside a compressed message"));
    const bool has_wrapper_time = batch.timestamp_type == TimestampType::log_append_time;
    batch.records.push_back({message.offset, has_wrapper_time ? wrapper.timestamp_ms : message.timestamp_ms,
                             message.key, message.value, static_cast<uint32_t>(inner->bytes.size())});
  }
  if (batch.records.empty()) return fail(malformed_message("a compressed message with no messages inside"));
  make_offsets_absolute(batch, wrapper.offset);
  return {};
}

}  // namespace

result<LegacyBatch, BatchError> read_legacy_batch(ByteView bytes, size_t max_bytes) {
  MOLDAU_ASSERT(bytes.size() > batch_up_to_magic_bytes && load_be<int8_t>(bytes.data() + legacy_magic_offset) < 2);
  LegacyBatch batch;
  batch.magic = load_be<int8_t>(bytes.data() + legacy_magic_offset);
  const auto attributes = load_be<int8_t>(bytes.data() + legacy_magic_offset + 1);
  const auto codec = codec_of_attributes(attributes);
  if (!codec)
    return fail(
        BatchError{BatchError::Reason::unknown_codec, fmt::format("unknown compression codec {}", attributes & 7)});
  if (*codec == Codec::zstd) return fail(malformed_message("zstd is not allowed in magic 0 and 1"));
  batch.codec = *codec;
  batch.crc = load_be<uint32_t>(bytes.data() + legacy_crc_offset);
  batch.is_crc_valid = is_crc_valid(bytes, batch.crc);
  batch.last_offset = Offset(load_be<int64_t>(bytes.data()));
  if (batch.magic == 1 && bytes.size() >= legacy_timestamp_offset + sizeof(int64_t)) {
    batch.timestamp_type =
        (attributes & legacy_log_append_time_bit) != 0 ? TimestampType::log_append_time : TimestampType::create_time;
    batch.max_timestamp_ms = load_be<int64_t>(bytes.data() + legacy_timestamp_offset);
  }
  const auto message = read_message(bytes);
  if (!message) {
    if (batch.codec != Codec::none) return fail(BatchError(message.error()));
    batch.records_error = message.error();
    return batch;
  }
  if (batch.codec == Codec::none) {
    batch.records.push_back(
        {message->offset, message->timestamp_ms, message->key, message->value, static_cast<uint32_t>(bytes.size())});
    return batch;
  }
  if (!message->value) return fail(malformed_message("a compressed message without a value"));
  const bool may_have_wrong_header = batch.codec == Codec::lz4 && batch.magic == 0;
  const Bytes fixed = may_have_wrong_header ? fix_lz4_header_checksum(*message->value) : Bytes();
  auto inner = decompress(batch.codec, may_have_wrong_header ? ByteView(fixed) : *message->value, max_bytes);
  if (!inner) return fail(BatchError{BatchError::Reason::malformed_codec, std::string(inner.error().message)});
  batch.decompressed = std::move(*inner);
  MOLDAU_CHECK(read_inner_messages(batch, *message));
  return batch;
}

result<LegacyBatch, BatchError> read_convertible_batch(ByteView batch, size_t max_bytes) {
  MOLDAU_TRY(LegacyBatch legacy, read_legacy_batch(batch, max_bytes));
  if (legacy.records_error) return fail(*std::move(legacy.records_error));
  Offset previous(-1);
  for (const LegacyRecord& record : legacy.records) {
    if (record.offset <= previous || record.offset > legacy.last_offset ||
        record.offset - legacy.base_offset() > INT32_MAX)
      return fail(malformed_message("a message with a negative, non-increasing or out-of-range offset"));
    previous = record.offset;
  }
  return legacy;
}

result<Bytes, BatchError> convert_legacy_batch(ByteView batch, size_t max_bytes) {
  MOLDAU_TRY(const LegacyBatch legacy, read_convertible_batch(batch, max_bytes));
  BatchBuilder builder({.base_offset = legacy.base_offset(),
                        .timestamp_type = legacy.magic == 0 ? TimestampType::create_time : legacy.timestamp_type,
                        .log_append_time_ms = legacy.max_timestamp_ms});
  for (const LegacyRecord& record : legacy.records)
    builder.append_at(record.offset, record.timestamp_ms, record.key, record.value);
  return builder.finish();
}

RecordBatchHeader read_header_any_magic(ByteView prefix) {
  MOLDAU_ASSERT(prefix.size() >= legacy_timestamp_offset);
  const auto magic = load_be<int8_t>(prefix.data() + legacy_magic_offset);
  if (magic >= 2) return read_batch_header(prefix);
  RecordBatchHeader header;
  header.base_offset = Offset(load_be<int64_t>(prefix.data()));
  header.length = load_be<int32_t>(prefix.data() + 8);
  header.magic = magic;
  header.crc = load_be<uint32_t>(prefix.data() + legacy_crc_offset);
  // The codec and timestamp type use the same attribute bits as in magic 2. Ignore all other bits.
  const auto attributes = load_be<int8_t>(prefix.data() + legacy_magic_offset + 1);
  header.attributes = static_cast<int16_t>(attributes & (magic == 0 ? codec_mask : codec_mask | log_append_time_bit));
  if (magic == 1 && prefix.size() >= legacy_timestamp_offset + sizeof(int64_t))
    header.base_timestamp_ms = header.max_timestamp_ms = load_be<int64_t>(prefix.data() + legacy_timestamp_offset);
  return header;
}

bool is_crc_valid_any_magic(ByteView batch) {
  if (load_be<int8_t>(batch.data() + legacy_magic_offset) >= 2) return is_batch_crc_valid(batch);
  return is_crc_valid(batch, load_be<uint32_t>(batch.data() + legacy_crc_offset));
}

result<Offset, BatchError> first_offset_any_magic(ByteView batch) {
  const RecordBatchHeader header = read_header_any_magic(batch);
  if (header.magic >= 2 || header.codec() == Codec::none) return header.base_offset;
  constexpr size_t max_bytes = 64 << 20;
  MOLDAU_TRY(const LegacyBatch legacy, read_legacy_batch(batch, max_bytes));
  return legacy.base_offset();
}

}  // namespace moldau::protocol
