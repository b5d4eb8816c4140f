#include "cli/schema_options.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>

#include "cli/session.h"
#include "serde/kafka_types.h"
#include "serde/schema_files.h"

namespace moldau::cli {

void add_schema_sources(Command command, SchemaArgs& args) {
  command.add_option("-r,--schema-registry URL", args.registry,
                     "A schema registry with Confluent's API (default: that of the profile, MOLDAU_SCHEMA_REGISTRY, or "
                     "the property schema.registry.url)");
  command.add_option("--schema-dir DIRECTORY", args.directory,
                     "Directory with schema files named TOPIC-key or TOPIC-value, ending in .avsc, .proto or .json");
}

void add_schema_choices(Command command, SchemaArgs& args, std::string_view kinds) {
  command.add_option("--key-schema SCHEMA", args.key.schema, fmt::format("Schema of the keys: {}", kinds));
  command.add_option("--value-schema SCHEMA", args.value.schema, fmt::format("Schema of the values: {}", kinds));
  command.add_option(
      "--key-type TYPE", args.key.type,
      fmt::format("Type of the keys: {}; or a message of their Protobuf schema", serde::kafka_type_names));
  command.add_option("--value-type TYPE", args.value.type, "Type of the values, likewise");
  command
      .add_option("--header-type NAME=TYPE", args.header_types,
                  "Type of a header, such as attempt=integer; may be repeated")
      .one_value_each();
}

client::client_result<tooling::RecordTypes> header_types_of(const SchemaArgs& args) {
  tooling::RecordTypes types;
  for (const std::string& text : args.header_types)
    if (const auto added = types.add_header(text); !added)
      return fail(client::Error{
          .kind = client::Error::Kind::invalid, .message = added.error(), .advice = "Correct --header-type"});
  return types;
}

client::client_result<std::unique_ptr<serde::RecordCodec>> make_codec(const Context& context, const SchemaArgs& args) {
  const auto invalid = [](std::string message, std::string advice) {
    return fail(client::Error{
        .kind = client::Error::Kind::invalid, .message = std::move(message), .advice = std::move(advice)});
  };
  MOLDAU_TRY(const ClientProperties properties, client_properties(context));
  const auto property = [&properties](std::string_view key) {
    const std::string* value = properties.find(fmt::format("schema.registry.{}", key));
    if (value == nullptr && key.contains(".auth.")) value = properties.find(key);
    return value == nullptr ? std::string() : *value;
  };
  serde::CodecOptions options{.directory = args.directory, .key = args.key, .value = args.value};
  serde::RegistryOptions& registry = options.registry;
  registry.url = property("url");
  // Schema ids mean something else in another registry, so the environment does not override a profile's.
  const char* from_environment = std::getenv("MOLDAU_SCHEMA_REGISTRY");
  if (from_environment != nullptr && *from_environment != '\0' && (context.profile.empty() || registry.url.empty()))
    registry.url = from_environment;
  if (!args.registry.empty()) registry.url = args.registry;
  // The credentials of one registry must not reach another.
  if (property("url").empty() || property("url") == registry.url) {
    registry.user_info = property("basic.auth.user.info");
    registry.bearer_token = property("bearer.auth.token");
  }
  if (const std::string path = property("ssl.truststore.location"); !path.empty()) {
    auto certificates = serde::read_trusted_certificates(path);
    if (!certificates) return invalid(certificates.error(), "Correct schema.registry.ssl.truststore.location");
    registry.trusted_certificates = *std::move(certificates);
  }
  if (const auto checked = serde::check_registry_url(registry.url); !checked)
    return invalid(checked.error(), "Correct --schema-registry or the property schema.registry.url");
  if (std::error_code error; !args.directory.empty() && !std::filesystem::is_directory(args.directory, error))
    return invalid(fmt::format("{} is not a directory", args.directory), "Correct --schema-dir");
  auto codec = std::make_unique<serde::RecordCodec>(std::move(options));
  if (const auto checked = codec->check_files(); !checked)
    return invalid(checked.error(), "Correct --key-schema, --value-schema, --key-type or --value-type");
  return codec;
}

}  // namespace moldau::cli
