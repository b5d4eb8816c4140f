// Protobuf messages as JSON, in the canonical mapping (protobuf.dev/programming-guides/json) with the field names of
// the schema. libprotobuf's printer hides unknown fields and does not bound its output, and its DynamicMessage can take
// kilobytes for two bytes of input. So this prints straight from the wire format, by libprotobuf's descriptors.
#pragma once

#include <optional>

#include "serde/json_node.h"
#include "serde/schema.h"

namespace google::protobuf {
class Descriptor;
}  // namespace google::protobuf

namespace moldau::serde {

// Reads `bytes` as a `type`. See Schema::decode().
[[nodiscard]] result<std::string, std::string> read_protobuf(const google::protobuf::Descriptor& type, ByteView bytes,
                                                             size_t max_bytes);

// The reverse. See Schema::encode().
[[nodiscard]] result<Bytes, std::string> write_protobuf(const google::protobuf::Descriptor& type, const JsonNode& value,
                                                        size_t max_bytes);

// Appends fields by number to the object that is open in `json`. Returns false if `bytes` is malformed.
[[nodiscard]] bool append_unknown_fields(std::string& json, std::string_view bytes);

// Shows a message without its schema, as in {"1":"fig","2":3}. The wire format does not tell strings from messages,
// or integers from floating-point numbers, so this is a guess. Returns nullopt if `bytes` is empty, larger than
// 64 KiB, or not a message. Thread-safe.
[[nodiscard]] std::optional<std::string> protobuf_field_numbers(ByteView bytes);

}  // namespace moldau::serde
