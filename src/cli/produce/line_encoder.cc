#include "cli/produce/line_encoder.h"

#include <fmt/format.h>

#include "serde/kafka_types.h"

namespace moldau::cli {

using client::Error;
using serde::Side;

client::client_result<LineEncoder> LineEncoder::make(const Context& context, const SchemaArgs& args,
                                                     const std::string& topic) {
  LineEncoder encoder;
  MOLDAU_TRY(encoder.types_, header_types_of(args));
  const auto is_chosen = [](const serde::SchemaChoice& choice) {
    return !choice.schema.empty() || !serde::find_kafka_type(choice.type).empty();
  };
  const bool has_choice = is_chosen(args.key) || is_chosen(args.value);
  if (!has_choice && args.key.type.empty() && args.value.type.empty() && args.directory.empty()) return encoder;
  MOLDAU_TRY(encoder.codec_, make_codec(context, {.registry = args.registry, .directory = args.directory}));
  for (const Side side : {Side::key, Side::value}) {
    const serde::SchemaChoice& choice = side == Side::key ? args.key : args.value;
    const std::string advice = fmt::format(
        "Use --{}-schema with a file, or with latest, an id or SUBJECT[:VERSION] and --schema-registry", name_of(side));
    if (!is_chosen(choice) && (!choice.type.empty() || (side == Side::value && !has_choice)))
      return fail(Error{.kind = Error::Kind::invalid,
                        .message = fmt::format("no schema is chosen for the {}s", name_of(side)),
                        .advice = choice.type.empty() ? advice
                                                      : fmt::format("{}. Without one, the type is {}", advice,
                                                                    serde::kafka_type_names)});
    if (!is_chosen(choice)) continue;
    auto made = encoder.codec_->make_encoder(topic, side, choice, true);
    if (!made) return fail(Error{.kind = Error::Kind::server, .message = made.error(), .advice = advice});
    if (!made->id && !choice.schema.empty() && !encoder.codec_->options().registry.url.empty())
      warn(context, fmt::format("the {}s get no schema id, because their schema is a file; a consumer that uses the "
                                "registry cannot read them",
                                name_of(side)));
    (side == Side::key ? encoder.key_ : encoder.value_) = *std::move(made);
  }
  return encoder;
}

result<Bytes, std::string> LineEncoder::encode(Side side, std::string_view text) const {
  const std::optional<serde::Encoder>& encoder = side == Side::key ? key_ : value_;
  if (!encoder) return to_bytes(text);
  auto encoded = encoder->encode(text);
  if (!encoded) return fail(fmt::format("the {} does not fit its schema: {}", name_of(side), encoded.error()));
  return encoded;
}

result<Bytes, std::string> LineEncoder::encode_header(std::string_view name, std::string_view text) const {
  const auto type = types_.headers.find(name);
  if (type == types_.headers.end()) return to_bytes(text);
  auto encoded = serde::encode_kafka_type(serde::find_kafka_type(type->second), text);
  if (!encoded) return fail(fmt::format("the header {}: {}", printable(name), encoded.error()));
  return encoded;
}

size_t LineEncoder::find_separator(std::string_view line, std::string_view separator) const {
  if (!key_) return line.find(separator);
  int depth = 0;
  bool is_in_string = false;
  for (size_t i = 0; i < line.size(); ++i) {
    if (!is_in_string && depth == 0 && line.substr(i).starts_with(separator)) return i;
    if (line[i] == '"') is_in_string = !is_in_string;
    if (is_in_string)
      i += line[i] == '\\' ? 1 : 0;
    else
      depth += (line[i] == '{' || line[i] == '[') - (line[i] == '}' || line[i] == ']');
  }
  return line.find(separator);
}

}  // namespace moldau::cli
