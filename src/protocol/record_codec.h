// Serialization of coordinator records, as stored in topics such as __consumer_offsets. A key starts with the record
// type and a value with its version, both int16.
#pragma once

#include <fmt/format.h>

#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/reader.h"
#include "protocol/writer.h"

namespace moldau::protocol {

// Encodes a message after an int16 prefix: the record type for a key, or the version for a value. Returns no bytes if
// the message cannot be encoded.
template <class Message>
Bytes with_prefix(int16_t prefix, const Message& message, int16_t version) {
  Writer writer;
  writer.int16(prefix);
  encode(writer, message, version);
  return writer.take();
}

// Whether the key and value of a coordinator record were encoded successfully; see Writer::failed(). A tombstone's null
// value counts as success.
template <class Record>
[[nodiscard]] bool is_encoded(const Record& record) {
  return !record.key.empty() && !(record.value && record.value->empty());
}

// Decodes a version-prefixed value. Fails if the version is unsupported or the message is malformed.
template <class Message>
result<Message, std::string> decode_value(ByteView bytes) {
  if (bytes.size() < 2) return fail(std::string("the value has no version"));
  const auto version = load_be<int16_t>(bytes.data());
  if (!Message::valid_versions.contains(version))
    return fail(fmt::format("unsupported version {} of {}", version, Message::message_name));
  Reader reader(bytes.subspan(2));
  auto message = decode<Message>(reader, version);
  if (!message) return fail(fmt::format("{}: {}", Message::message_name, message.error().to_string()));
  return std::move(*message);
}

}  // namespace moldau::protocol
