// Protobuf messages as JSON, in the canonical mapping (protobuf.dev/programming-guides/json) with the field names of
// the schema. Unlike libprotobuf's printer, this one shows unknown fields, by number, and bounds its output.
#pragma once

#include <optional>

#include "schemas/schema.h"

namespace google::protobuf {
class Descriptor;
class MessageFactory;
}  // namespace google::protobuf

namespace moldau::schemas {

// Parses `bytes` as a `type`. See Schema::decode().
[[nodiscard]] result<std::string, std::string> read_protobuf(const google::protobuf::Descriptor& type,
                                                             google::protobuf::MessageFactory& factory, ByteView bytes,
                                                             size_t max_bytes);

// Shows a message without its schema, as in {"1":"fig","2":3}. The wire format does not tell strings from messages,
// or integers from floating-point numbers, so this is a guess. Returns nullopt if `bytes` is empty, larger than
// 64 KiB, or not a message. Thread-safe.
[[nodiscard]] std::optional<std::string> protobuf_field_numbers(ByteView bytes);

}  // namespace moldau::schemas
