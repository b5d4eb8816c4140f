// Test helpers that encode magic 0 and 1 messages, as Kafka wrote them before 0.11.
#pragma once

#include <zlib.h>

#include <optional>

#include "base/bytes.h"
#include "protocol/compression.h"
#include "protocol/writer.h"

namespace moldau::storage::test {

struct LegacyMessage {
  int8_t magic = 1;
  int64_t offset = 0;
  int64_t timestamp_ms = 0;  // magic 1 only
  std::optional<std::string_view> value = "value";
  int8_t attributes = 0;
  std::optional<std::string_view> key = std::nullopt;
};

inline Bytes encode(const LegacyMessage& message, std::optional<ByteView> value) {
  const auto write = [](protocol::Writer& writer, std::optional<ByteView> bytes) {
    writer.int32(bytes ? static_cast<int32_t>(bytes->size()) : -1);
    if (bytes) writer.raw(*bytes);
  };
  protocol::Writer body_writer;
  body_writer.int8(message.magic);
  body_writer.int8(message.attributes);
  if (message.magic == 1) body_writer.int64(message.timestamp_ms);
  write(body_writer, message.key ? std::optional(as_bytes(*message.key)) : std::nullopt);
  write(body_writer, value);
  const Bytes body = body_writer.take();
  protocol::Writer message_writer;
  message_writer.int64(message.offset);
  message_writer.int32(static_cast<int32_t>(body.size() + 4));
  message_writer.uint32(
      static_cast<uint32_t>(crc32(0, reinterpret_cast<const Bytef*>(body.data()), static_cast<uInt>(body.size()))));
  message_writer.raw(body);
  return message_writer.take();
}
inline Bytes encode(const LegacyMessage& message) {
  return encode(message, message.value ? std::optional(as_bytes(*message.value)) : std::nullopt);
}

// Encodes a compressed wrapper message. With magic 1, the inner offsets are relative and start at 0 (KIP-31).
inline Bytes encode_compressed(protocol::Codec codec, int8_t magic, std::span<const LegacyMessage> messages) {
  Bytes inner;
  LegacyMessage wrapper{.magic = magic, .attributes = static_cast<int8_t>(codec)};
  for (LegacyMessage message : messages) {
    message.magic = magic;
    wrapper.offset = message.offset;
    wrapper.timestamp_ms = std::max(wrapper.timestamp_ms, message.timestamp_ms);
    if (magic == 1) message.offset -= messages.front().offset;
    const Bytes encoded = encode(message);
    inner.insert(inner.end(), encoded.begin(), encoded.end());
  }
  return encode(wrapper, ByteView(protocol::compress(codec, inner)));
}

}  // namespace moldau::storage::test
