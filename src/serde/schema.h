// A compiled Avro, Protobuf or JSON schema, which converts between a payload and JSON text. docs/schemas.md describes
// the mapping. Knows neither registries nor schema ids. Not thread-safe.
//
// Schemas and payloads are untrusted. The limits here give common excesses a clear error; inside a node, IsolatedCodec
// contains everything else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::serde {

inline constexpr size_t max_schema_text_bytes = 1 << 20;    // including all references
inline constexpr size_t max_schema_memory_bytes = 8 << 20;  // once compiled; an estimate
inline constexpr size_t max_references = 100;               // direct and indirect

enum class Format : uint8_t { avro, protobuf, json };

// "avro", "protobuf" or "json".
[[nodiscard]] std::string_view name_of(Format format);

struct SchemaSource {
  struct Reference {
    std::string name;  // a type name, an import path or a `$ref` URL
    std::string text;
  };
  Format format = Format::avro;
  std::string text;                   // for Protobuf, .proto text or a FileDescriptorProto in base64
  std::vector<Reference> references;  // direct and indirect ones; each comes after those that it uses
};

struct Payload {
  ByteView bytes;
  // Whether the writer also sent a schema id. Its Protobuf payload may then start with message indexes or a type name.
  bool is_framed = false;
  std::string_view type;  // Protobuf: the message type, unless the payload selects one; if empty, the first
};

struct Document {
  std::string json;  // on one line, without control characters
  std::string type;  // the full name of the Avro record or Protobuf message; may be empty
};

class Schema {
 public:
  virtual ~Schema() = default;

  // Fails with the reason if the payload does not fit the schema, or if its JSON text or its parsed form would exceed
  // `max_bytes`.
  [[nodiscard]] virtual result<Document, std::string> decode(const Payload& payload, size_t max_bytes) = 0;

  // The reverse. With `is_framed`, the result is what follows the schema id in Confluent's wire format. The error
  // names the field that does not fit.
  [[nodiscard]] virtual result<Bytes, std::string> encode(std::string_view json, std::string_view type, bool is_framed,
                                                          size_t max_bytes) = 0;

  // Fails if encode() would reject `type`.
  [[nodiscard]] virtual result<void, std::string> check_type(std::string_view type) const;

  // The Protobuf message type that is named like the topic, as Order is for `orders`; empty if there is none.
  [[nodiscard]] virtual std::string type_for_topic(std::string_view /*topic*/) const { return ""; }

  [[nodiscard]] virtual Format format() const = 0;
  [[nodiscard]] virtual size_t memory_bytes() const = 0;  // an estimate
};

using CompiledSchema = result<std::shared_ptr<Schema>, std::string>;

// Fails with the reason if the schema is invalid or exceeds a limit.
[[nodiscard]] CompiledSchema compile_schema(const SchemaSource& source);

// The formats behind compile_schema().
[[nodiscard]] CompiledSchema compile_avro(const SchemaSource& source);
[[nodiscard]] CompiledSchema compile_protobuf(const SchemaSource& source);
[[nodiscard]] CompiledSchema compile_json_schema(const SchemaSource& source);

// The errors for the limits, which all formats share.
[[nodiscard]] std::string expands_too_far(size_t max_bytes);
[[nodiscard]] std::string schema_too_large();

}  // namespace moldau::serde
