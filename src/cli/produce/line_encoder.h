// Encodes the JSON of an input line by the schemas that `moldau produce` was given.
#pragma once

#include <optional>

#include "cli/schema_options.h"
#include "client/producer.h"

namespace moldau::cli {

class LineEncoder {
 public:
  // Finds the schemas, which may block on the registry.
  [[nodiscard]] static client::client_result<LineEncoder> make(const Context& context, const SchemaArgs& args,
                                                               const std::string& topic);

  // Replaces the key and the value, unless they are null or have no schema. The error names the line and the field.
  [[nodiscard]] client::client_result<> encode(client::OutgoingRecord& record, int64_t line_number) const;

  // Returns where `separator` ends the key of `line`, or npos. A key with a schema is JSON, and may contain it.
  [[nodiscard]] size_t find_separator(std::string_view line, std::string_view separator) const;

 private:
  std::unique_ptr<serde::RecordCodec> codec_;
  std::optional<serde::Encoder> key_;
  std::optional<serde::Encoder> value_;
};

}  // namespace moldau::cli
