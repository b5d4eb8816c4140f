// The options that tell a command where schemas are: a registry, a directory or files.
#pragma once

#include <memory>

#include "cli/arguments.h"
#include "cli/context.h"
#include "serde/record_codec.h"
#include "tooling/decoded_records.h"

namespace moldau::cli {

struct SchemaArgs {
  std::string registry;
  std::string directory;
  serde::SchemaChoice key;
  serde::SchemaChoice value;
  std::vector<std::string> header_types{};
};

// Adds --schema-registry and --schema-dir.
void add_schema_sources(Command command, SchemaArgs& args);

// Adds --key-schema, --value-schema, --key-type, --value-type and --header-type. `kinds` says what a schema may be.
void add_schema_choices(Command command, SchemaArgs& args, std::string_view kinds);

// The types of headers in `args`; the codec has those of keys and values.
[[nodiscard]] client::client_result<tooling::RecordTypes> header_types_of(const SchemaArgs& args);

// Combines `args` with the schema.registry.* client properties. Fails if an option, a property or a schema file is
// invalid. Does not contact the registry.
[[nodiscard]] client::client_result<std::unique_ptr<serde::RecordCodec>> make_codec(const Context& context,
                                                                                    const SchemaArgs& args);

}  // namespace moldau::cli
