#include "protocol/json/message_types.h"

#include <memory>

#include "protocol/json/value_type.h"
#include "protocol/writer.h"

namespace moldau::protocol {

namespace {

using MessagePtr = std::unique_ptr<void, void (*)(void*)>;

MessagePtr new_message(const MessageType& type) { return {type.create(), type.destroy}; }

result<MessagePtr, DecodeError> decode(const MessageType& type, Reader& reader, int16_t version) {
  if (!type.valid_versions.contains(version)) reader.fail(DecodeError::Reason::unsupported_version, version);
  MessagePtr message = new_message(type);
  if (!reader.failed()) type.read_fields(reader, message.get(), version);
  if (reader.failed()) return fail(DecodeError(reader.error()));
  return message;
}

Bytes encode(const MessageType& type, const MessagePtr& message, int16_t version) {
  Writer writer;
  type.write_fields(writer, message.get(), version);
  return writer.take();
}

}  // namespace

result<Bytes, DecodeError> MessageType::reencode(Reader& reader, int16_t version) const {
  MOLDAU_TRY(const MessagePtr message, decode(*this, reader, version));
  return encode(*this, message, version);
}

result<boost::json::value, DecodeError> MessageType::decode_to_json(Reader& reader, int16_t version) const {
  MOLDAU_TRY(const MessagePtr message, decode(*this, reader, version));
  return to_json(*type, message.get(), version);
}

result<Bytes, std::string> MessageType::encode_from_json(const boost::json::value& json, int16_t version) const {
  const MessagePtr message = new_message(*this);
  JsonInput input;
  if (!input.parse(json, *type, message.get(), version)) return fail(std::string("not an object"));
  if (!input.error().empty()) return fail(input.error());
  return encode(*this, message, version);
}

const MessageType* find_message_type(std::string_view name, std::span<const ListedMessageType> types) {
  for (const ListedMessageType& entry : types)
    if (entry.type->name == name) return entry.type;
  return nullptr;
}

const MessageType* find_message_type(MessageKind kind, int16_t key, std::span<const ListedMessageType> types) {
  for (const ListedMessageType& entry : types)
    if (entry.kind == kind && entry.key == key) return entry.type;
  return nullptr;
}

}  // namespace moldau::protocol
