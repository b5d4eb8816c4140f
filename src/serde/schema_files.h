// Schemas in local files. The extension tells the format: .avsc, .proto or .json. These functions block.
#pragma once

#include <optional>

#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::serde {

[[nodiscard]] std::optional<Format> format_of_file(std::string_view path);

// Reads a schema, and the files that it refers to. Those are searched relative to its directory and, for Protobuf,
// the directories above. An Avro type `shop.Address` is in shop.Address.avsc or Address.avsc.
[[nodiscard]] result<SchemaSource, std::string> read_schema_file(const std::string& path);

// Returns the path of TOPIC-key.EXTENSION or TOPIC-value.EXTENSION in `directory`, if there is such a file.
[[nodiscard]] std::optional<std::string> find_schema_file(const std::string& directory, std::string_view topic,
                                                          Side side);

// Returns the content of TOPIC-key.type or TOPIC-value.type: one of Kafka's types or a Protobuf message. Empty if there
// is none.
[[nodiscard]] std::string read_type_file(const std::string& directory, std::string_view topic, Side side);

// Reads the PEM certificates for RegistryOptions::trusted_certificates.
[[nodiscard]] result<std::string, std::string> read_trusted_certificates(const std::string& path);

}  // namespace moldau::serde
