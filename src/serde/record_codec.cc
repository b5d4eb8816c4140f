#include "serde/record_codec.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "base/text.h"
#include "serde/connect_json.h"
#include "serde/json_node.h"
#include "serde/json_text.h"
#include "serde/kafka_types.h"
#include "serde/protobuf_json.h"
#include "serde/schema_files.h"

namespace moldau::serde {

namespace {

// A few bytes must not cost seconds. Real records grow by a factor of 2 to 50.
size_t expansion_limit(const CodecOptions& options, size_t input_bytes) {
  return std::min(options.max_bytes, (1 << 20) + 500 * input_bytes);
}

result<Document, std::string> decode_frame(Schema& schema, const Frame& frame, std::string_view type,
                                           size_t max_bytes) {
  Payload payload{.bytes = frame.payload, .is_framed = true, .type = frame.type.empty() ? type : frame.type};
  if (!frame.is_in_headers || schema.format() != Format::protobuf) return schema.decode(payload, max_bytes);
  if (!frame.message_indexes.empty()) {
    Bytes joined = to_bytes(frame.message_indexes);
    joined.insert(joined.end(), frame.payload.begin(), frame.payload.end());
    return schema.decode({.bytes = joined, .is_framed = true}, max_bytes);
  }
  // Some releases of Apicurio repeat the type name in the payload.
  ByteView rest = frame.payload;
  payload.is_framed = !take_type_name(rest).empty();
  return schema.decode(payload, max_bytes);
}

void accept(Document document, Decoded& decoded) {
  decoded.json = std::move(document.json);
  decoded.type = std::move(document.type);
  decoded.error.clear();
}

std::optional<int32_t> parse_positive(std::string_view text) { return parse_number<int32_t>(text, 1); }

}  // namespace

RecordCodec::RecordCodec(CodecOptions options, Dependencies dependencies)
    : options_(std::move(options)), cache_(options_.registry, std::move(dependencies)) {}

result<void, std::string> RecordCodec::check_files() {
  const std::scoped_lock lock(mutex_);
  for (const SchemaChoice& choice : {options_.key, options_.value}) {
    if (choice.schema.empty() && options_.directory.empty() && !choice.type.empty() &&
        find_kafka_type(choice.type).empty())
      return fail(fmt::format("the type '{}' is not {}, and a Protobuf message needs a schema file",
                              printable(choice.type), kafka_type_names));
    if (choice.schema.empty()) continue;
    MOLDAU_TRY(const auto schema, cache_.load_file(choice.schema));
    MOLDAU_CHECK(schema->check_type(choice.type));
  }
  return {};
}

Decoded decode_as(std::string_view type, ByteView bytes) {
  Decoded decoded{.format = find_kafka_type(type), .payload = bytes};
  if (auto json = decode_kafka_type(decoded.format, bytes))
    decoded.json = *std::move(json);
  else
    decoded.error = std::move(json).error();
  return decoded;
}

Decoded RecordCodec::decode(std::string_view topic, Side side, ByteView bytes, Headers headers, size_t omitted_bytes,
                            std::string_view chosen_type) {
  std::string type(chosen_type.empty() ? std::string_view(choice_for(side).type) : chosen_type);
  std::string path = choice_for(side).schema;
  if (path.empty() && !options_.directory.empty()) {
    const std::scoped_lock lock(mutex_);
    SchemaCache::TopicFiles files = cache_.find_files(options_.directory, topic, side);
    path = std::move(files.path);
    if (type.empty()) type = std::move(files.type);
  }
  if (choice_for(side).schema.empty() && !find_kafka_type(type).empty()) return decode_as(type, bytes);
  const std::optional<Frame> frame = read_frame(side, bytes, headers);
  Decoded decoded{.payload = frame ? frame->payload : bytes, .codec = this};
  if (frame) decoded.id = frame->id;
  const bool uses_registry = frame && !options_.registry.url.empty();
  if (!type.empty() && path.empty()) {
    decoded.error = fmt::format("the type '{}' is not {}, and the topic has no .proto file",
                                printable(type.substr(0, 100)), kafka_type_names);
    return decoded;
  }
  if (uses_registry || !path.empty()) {
    const std::scoped_lock lock(mutex_);
    if (omitted_bytes > 0) {
      decoded.error = fmt::format("it is larger than {}; moldau consume decodes it", format_size(bytes.size()));
      return decoded;
    }
    if (uses_registry)
      decode_by_registry(*frame, std::hash<std::string_view>()(topic) * 2 + static_cast<size_t>(side), decoded);
    if (decoded.json.empty() && !path.empty())
      decode_by_file(path, bytes, frame, choice_for(side).schema.empty() ? topic : "", std::move(type), decoded);
  }
  if (!frame && path.empty())
    if (auto payload = read_connect_json(bytes, options_.max_bytes)) {
      decoded.json = *std::move(payload);
      decoded.format = "connect";
    }
  return decoded;
}

void RecordCodec::decode_by_registry(const Frame& frame, size_t stream, Decoded& decoded) {
  const CompiledSchema schema = cache_.find(frame.id, stream);
  if (!schema) {
    decoded.error = schema.error();
    return;
  }
  decoded.format = name_of((*schema)->format());
  auto document = decode_frame(**schema, frame, {}, expansion_limit(options_, frame.payload.size()));
  if (document) return accept(*std::move(document), decoded);
  decoded.error =
      fmt::format("it does not fit the schema with {}: {}", frame.id.to_string(), printable(document.error()));
}

// A bare Avro payload often starts with a zero, so the bare reading comes first: it is what the file's writers send.
void RecordCodec::decode_by_file(const std::string& path, ByteView bytes, const std::optional<Frame>& frame,
                                 std::string_view topic, std::string type, Decoded& decoded) {
  const CompiledSchema schema = cache_.load_file(path);
  if (!schema) {
    decoded.error = schema.error();
    return;
  }
  if (type.empty() && !topic.empty()) type = (*schema)->type_for_topic(topic);
  const size_t max_bytes = expansion_limit(options_, bytes.size());
  result<Document, std::string> document = fail(std::string());
  if (!frame || !frame->is_in_headers) document = (*schema)->decode({.bytes = bytes, .type = type}, max_bytes);
  if (document)
    decoded.id.reset();
  else if (frame)
    document = decode_frame(**schema, *frame, type, max_bytes);
  if (!document && !decoded.error.empty()) return;  // the registry's reason is the better one
  decoded.file = to_utf8(path.substr(path.rfind('/') + 1));
  decoded.format = name_of((*schema)->format());
  if (document) return accept(*std::move(document), decoded);
  decoded.error = fmt::format("it does not fit {}: {}", decoded.file, printable(document.error()));
}

result<std::pair<std::shared_ptr<Schema>, int32_t>, std::string> RecordCodec::find_registered(std::string_view topic,
                                                                                              Side side,
                                                                                              std::string_view choice) {
  if (!cache_.has_registry())
    return fail(fmt::format("no schema registry is configured for the schema '{}'", printable(choice.substr(0, 200))));
  if (choice == "latest") return cache_.find_version(fmt::format("{}-{}", topic, name_of(side)), "latest");
  if (const auto id = parse_positive(choice)) {
    MOLDAU_TRY(auto schema, cache_.find({.number = *id}, 0));
    return std::pair(std::move(schema), *id);
  }
  const size_t colon = choice.rfind(':');  // a subject may contain colons too
  const std::string_view version = colon == std::string_view::npos ? "" : choice.substr(colon + 1);
  if (version == "latest" || parse_positive(version)) return cache_.find_version(choice.substr(0, colon), version);
  return cache_.find_version(choice, "latest");
}

result<Encoder, std::string> RecordCodec::make_encoder(std::string_view topic, Side side, const SchemaChoice& choice,
                                                       bool allows_files) {
  if (const std::string_view simple = find_kafka_type(choice.type); choice.schema.empty() && !simple.empty())
    return Encoder{[simple](std::string_view text) { return encode_kafka_type(simple, text); }};
  std::string type = choice.type;
  const std::scoped_lock lock(mutex_);
  std::string path = allows_files && format_of_file(choice.schema) ? choice.schema : "";
  if (choice.schema == "latest" && !cache_.has_registry() && !options_.directory.empty()) {
    path = find_schema_file(options_.directory, topic, side).value_or("");
    if (path.empty())
      return fail(fmt::format("{} has no file {}-{}.avsc, .proto or .json", options_.directory, topic, name_of(side)));
  }
  std::shared_ptr<Schema> schema;
  std::optional<int32_t> id;
  if (path.empty()) {
    MOLDAU_TRY(std::tie(schema, id), find_registered(topic, side, choice.schema));
  } else {
    MOLDAU_TRY(schema, cache_.load_file(path));
  }
  if (type.empty() && !path.empty() && choice.schema == "latest") {  // as decode() chooses it
    type = read_type_file(options_.directory, topic, side);
    if (type.empty()) type = schema->type_for_topic(topic);
  }
  MOLDAU_CHECK(schema->check_type(type));
  const auto encode = [this, schema, id, type](std::string_view json) -> result<Bytes, std::string> {
    const std::scoped_lock encoding_lock(mutex_);
    MOLDAU_TRY(Bytes payload, schema->encode(json, type, id.has_value(), expansion_limit(options_, json.size())));
    return id ? write_frame(*id, payload) : payload;
  };
  return Encoder{encode, id};
}

bool RecordCodec::may_be_guessed(const Decoded& decoded) {
  const std::string_view text = as_text(decoded.payload);
  const auto is_control = [](char c) {
    return c >= 0 && c < ' ' && c != '\n' && c != '\r' && c != '\t' && c != '\x1b';
  };
  return decoded.id || !is_utf8(text) || std::ranges::any_of(text, is_control);
}

std::optional<std::string> RecordCodec::guess(const Decoded& decoded) {
  if (!may_be_guessed(decoded)) return std::nullopt;
  if (!decoded.id && decoded.payload.size() == 8 && decoded.payload.front() == std::byte{0})
    return *decode_kafka_type("long", decoded.payload);
  constexpr size_t max_tree_bytes = 1 << 20;
  const std::string_view text = as_text(decoded.payload);
  if (decoded.id && (text.starts_with('{') || text.starts_with('[')))
    if (const auto tree = parse_json(text, max_tree_bytes)) {
      std::string json;
      append_json(json, *tree);
      return json;
    }
  if (decoded.format == "avro") return std::nullopt;
  if (ByteView rest = decoded.payload; decoded.id && (!take_type_name(rest).empty() || take_message_indexes(rest)))
    if (auto fields = protobuf_field_numbers(rest)) return fields;
  return protobuf_field_numbers(decoded.payload);
}

std::string describe_schema(const Decoded& decoded) {
  std::string json;
  const auto add = [&json](std::string_view name, std::string_view text) {
    if (text.empty()) return;
    json += fmt::format(",\"{}\":", name);
    append_json_string(json, text);
  };
  add("format", decoded.format);
  if (decoded.id && decoded.id->kind != SchemaId::Kind::guid)
    json += fmt::format(",\"{}\":{}", decoded.id->kind == SchemaId::Kind::id ? "id" : "global_id", decoded.id->number);
  if (decoded.id) add("guid", decoded.id->guid);
  add("type", decoded.type);
  add("file", decoded.file);
  return json.empty() ? json : fmt::format("{{{}}}", std::string_view(json).substr(1));
}

}  // namespace moldau::serde
