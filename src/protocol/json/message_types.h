// Runtime descriptors of all protocol messages, for code that looks them up by name or key: test vectors, fuzzers and
// log dump.
//
// The JSON format is the one used by the golden vectors and `moldau log dump`: fields have their schema names, only
// fields of the given version appear, byte arrays and records are base64, UUIDs use Kafka's string form, and tagged
// fields with default values are omitted. This library is not used on any request path.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/reader.h"
#include "protocol/version_range.h"

namespace moldau::protocol {

struct ValueType;

enum class MessageKind : uint8_t { request, response, header, data, metadata, coordinator_key, coordinator_value };

struct MessageType {
  std::string_view name;
  VersionRange valid_versions;
  int16_t first_flexible_version;

  // Decodes and re-encodes a message.
  [[nodiscard]] result<Bytes, DecodeError> reencode(Reader& reader, int16_t version) const;
  [[nodiscard]] result<boost::json::value, DecodeError> decode_to_json(Reader& reader, int16_t version) const;
  // Encodes a message from its JSON form. On failure, the error identifies the invalid field.
  [[nodiscard]] result<Bytes, std::string> encode_from_json(const boost::json::value& json, int16_t version) const;

  // Type-erased access to the message struct, for the methods above; see value_type.h.
  const ValueType* type;
  void* (*create)();
  void (*destroy)(void* message);
  void (*read_fields)(Reader& reader, void* message, int16_t version);
  void (*write_fields)(Writer& writer, const void* message, int16_t version);
};

struct ListedMessageType {
  std::string_view group;  // the subdirectory of schema/
  MessageKind kind;
  int16_t key;  // API key or record type; -1 if none
  const MessageType* type;
};

// The types that are stored in logs: metadata, coordinator and control records.
[[nodiscard]] std::span<const ListedMessageType> record_types();
// All message types. Defined in the moldau_protocol_json library, which is slow to compile and therefore not linked
// into the main binary.
[[nodiscard]] std::span<const ListedMessageType> message_types();

// Look up a message type by name, or by kind and key. Both return null if there is no such type.
[[nodiscard]] const MessageType* find_message_type(std::string_view name,
                                                   std::span<const ListedMessageType> types = message_types());
[[nodiscard]] const MessageType* find_message_type(MessageKind kind, int16_t key,
                                                   std::span<const ListedMessageType> types = message_types());

}  // namespace moldau::protocol
