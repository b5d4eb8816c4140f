#include "cli/produce/line_encoder.h"

#include <fmt/format.h>

namespace moldau::cli {

using client::Error;
using serde::Side;

client::client_result<LineEncoder> LineEncoder::make(const Context& context, const SchemaArgs& args,
                                                     const std::string& topic) {
  LineEncoder encoder;
  const bool has_choice = !args.key.schema.empty() || !args.value.schema.empty();
  if (!has_choice && args.key.type.empty() && args.value.type.empty() && args.directory.empty()) return encoder;
  MOLDAU_TRY(encoder.codec_, make_codec(context, {.registry = args.registry, .directory = args.directory}));
  for (const Side side : {Side::key, Side::value}) {
    const serde::SchemaChoice& choice = side == Side::key ? args.key : args.value;
    const std::string advice = fmt::format(
        "Use --{}-schema with a file, or with latest, an id or SUBJECT[:VERSION] and --schema-registry", name_of(side));
    if (choice.schema.empty() && (!choice.type.empty() || (side == Side::value && !has_choice)))
      return fail(Error{.kind = Error::Kind::invalid,
                        .message = fmt::format("no schema is chosen for the {}s", name_of(side)),
                        .advice = advice});
    if (choice.schema.empty()) continue;
    auto made = encoder.codec_->make_encoder(topic, side, choice, true);
    if (!made) return fail(Error{.kind = Error::Kind::server, .message = made.error(), .advice = advice});
    if (!made->id && !encoder.codec_->options().registry.url.empty())
      warn(context, fmt::format("the {}s get no schema id, because their schema is a file; a consumer that uses the "
                                "registry cannot read them",
                                name_of(side)));
    (side == Side::key ? encoder.key_ : encoder.value_) = *std::move(made);
  }
  return encoder;
}

client::client_result<> LineEncoder::encode(client::OutgoingRecord& record, int64_t line_number) const {
  for (const Side side : {Side::key, Side::value}) {
    const std::optional<serde::Encoder>& encoder = side == Side::key ? key_ : value_;
    std::optional<Bytes>& field = side == Side::key ? record.key : record.value;
    if (!encoder || !field) continue;
    auto encoded = encoder->encode(as_text(*field));
    if (!encoded)
      return fail(Error{
          .kind = Error::Kind::server,
          .message =
              fmt::format("line {}: the {} does not fit its schema: {}", line_number, name_of(side), encoded.error()),
          .advice = line_number == 1 ? "Nothing was sent" : "The lines before it were sent; continue from this one"});
    field = *std::move(encoded);
  }
  return {};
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
