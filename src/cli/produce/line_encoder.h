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

  [[nodiscard]] bool encodes(serde::Side side) const { return (side == serde::Side::key ? key_ : value_).has_value(); }
  [[nodiscard]] bool encodes_header(std::string_view name) const { return types_.headers.contains(name); }
  // These return the text itself where there is no schema or type. The error names the field.
  [[nodiscard]] result<Bytes, std::string> encode(serde::Side side, std::string_view text) const;
  [[nodiscard]] result<Bytes, std::string> encode_header(std::string_view name, std::string_view text) const;
  // Returns where `separator` ends the key of `line`, or npos. A key with a schema is JSON, and may contain it.
  [[nodiscard]] size_t find_separator(std::string_view line, std::string_view separator) const;

 private:
  std::unique_ptr<serde::RecordCodec> codec_;
  tooling::RecordTypes types_;
  std::optional<serde::Encoder> key_;
  std::optional<serde::Encoder> value_;
};

}  // namespace moldau::cli
