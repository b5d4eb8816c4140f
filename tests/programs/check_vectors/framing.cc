// values/framing.jsonl: the framing of requests and responses with their headers, metadata records, coordinator
// records, and embedded messages.
#include <fmt/format.h>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "protocol/api_table.h"
#include "protocol/json/message_types.h"
#include "protocol/messages/request_header.h"
#include "protocol/messages/response_header.h"
#include "protocol/reader.h"
#include "protocol/record_frame.h"
#include "protocol/writer.h"

namespace moldau::vectors {

namespace json = boost::json;
using namespace moldau::protocol;

namespace {

// Checks that the rest of `in` is a message body that decodes to `expected`.
std::string check_body(Reader& in, const MessageType& type, int16_t version, const json::value& expected) {
  const auto body = type.decode_to_json(in, version);
  if (!body) return "cannot decode: " + body.error().to_string();
  if (in.remaining() != 0) return fmt::format("{} trailing bytes", in.remaining());
  return difference(*body, expected);
}

// Appends the body that the JSON describes.
void append_body(Writer& out, const MessageType& type, int16_t version, const json::value& body) {
  const auto encoded = type.encode_from_json(body, version);
  if (encoded) out.raw(*encoded);
}

template <class Header>
std::string check_frame(const json::object& line, const MessageType& type, const Header& header,
                        int16_t header_version) {
  const Bytes frame = hex_of(line, "hex");
  const auto version = static_cast<int16_t>(number_of(line, "version"));
  Reader in(frame);
  if (in.int32() != static_cast<int32_t>(frame.size()) - 4) return "wrong size field";
  const auto read_header = decode<Header>(in, header_version);
  if (!read_header) return "cannot decode the header";
  if (!(*read_header == header)) return "decoded header mismatch";
  if (std::string mismatch = check_body(in, type, version, line.at("json")); !mismatch.empty()) return mismatch;

  Writer out;
  const size_t size_position = out.skip(4);
  encode(out, header, header_version);
  append_body(out, type, version, line.at("json"));
  out.patch_int32(size_position, static_cast<int32_t>(out.size() - 4));
  return difference(out.view(), frame);
}

std::string check_request_frame(const json::object& line, const MessageType& type) {
  const ApiInfo* api = find_api(static_cast<int16_t>(number_of(line, "apiKey")));
  const auto version = static_cast<int16_t>(number_of(line, "version"));
  if (api == nullptr) return "no such API";
  if (api->request_header_version(version) != number_of(line, "headerVersion")) return "header version mismatch";
  RequestHeader header;
  header.request_api_key = static_cast<int16_t>(api->key);
  header.request_api_version = version;
  header.correlation_id = static_cast<int32_t>(number_of(line, "correlationId"));
  const json::value* client_id = find(line, "clientId");
  header.client_id = client_id ? std::optional<std::string>(client_id->get_string()) : std::nullopt;
  return check_frame(line, type, header, api->request_header_version(version));
}

std::string check_response_frame(const json::object& line, const MessageType& type) {
  const ApiInfo* api = find_api(static_cast<int16_t>(number_of(line, "apiKey")));
  const auto version = static_cast<int16_t>(number_of(line, "version"));
  if (api == nullptr) return "no such API";
  if (api->response_header_version(version) != number_of(line, "headerVersion")) return "header version mismatch";
  ResponseHeader header;
  header.correlation_id = static_cast<int32_t>(number_of(line, "correlationId"));
  return check_frame(line, type, header, api->response_header_version(version));
}

std::string check_metadata_record(const json::object& line, const MessageType& type) {
  const Bytes value = hex_of(line, "hex");
  Reader in(value);
  const auto frame = read_metadata_frame(in);
  if (!frame) return "cannot decode the frame: " + frame.error().to_string();
  if (frame->type != number_of(line, "apiKey") || frame->version != number_of(line, "version"))
    return fmt::format("unexpected frame type {} version {}", frame->type, frame->version);
  if (find_message_type(MessageKind::metadata, frame->type) != &type) return "record type maps to a different message";
  if (std::string mismatch = check_body(in, type, frame->version, line.at("json")); !mismatch.empty()) return mismatch;
  Writer out;
  write_metadata_frame(out, *frame);
  append_body(out, type, frame->version, line.at("json"));
  return difference(out.view(), value);
}

// Checks a body with an int16 prefix: the record type for a key, or the version for a value.
std::string check_prefixed(const Bytes& bytes, int16_t prefix, const MessageType& type, int16_t version,
                           const json::value& expected) {
  Reader in(bytes);
  if (in.int16() != prefix) return "int16 prefix mismatch";
  if (std::string mismatch = check_body(in, type, version, expected); !mismatch.empty()) return mismatch;
  Writer out;
  out.int16(prefix);
  append_body(out, type, version, expected);
  return difference(out.view(), bytes);
}

std::string check_coordinator_record(const json::object& line, const MessageType& key_type) {
  const auto type = static_cast<int16_t>(number_of(line, "apiKey"));
  const auto value_version = static_cast<int16_t>(number_of(line, "valueVersion"));
  const MessageType* value_type = find_message_type(string_of(line, "valueName"));
  if (value_type == nullptr) return "no such value type";
  // Each key type has a single valid version, which is not always 0.
  if (std::string mismatch =
          check_prefixed(hex_of(line, "keyHex"), type, key_type, key_type.valid_versions.max, line.at("keyJson"));
      !mismatch.empty())
    return "key: " + mismatch;
  const std::string mismatch =
      check_prefixed(hex_of(line, "valueHex"), value_version, *value_type, value_version, line.at("valueJson"));
  return mismatch.empty() ? "" : "value: " + mismatch;
}

// Checks a version-prefixed message. The vector has no JSON for it, so this only verifies that it round-trips.
std::string check_versioned(const Bytes& bytes, const MessageType& type) {
  Reader in(bytes);
  const int16_t version = in.int16();
  const auto recoded = type.reencode(in, version);
  if (!recoded) return "cannot decode: " + recoded.error().to_string();
  if (in.remaining() != 0) return fmt::format("{} trailing bytes", in.remaining());
  Writer out;
  out.int16(version);
  out.raw(*recoded);
  return difference(out.view(), bytes);
}

std::string check_principal(const json::object& line) {
  const Bytes bytes = hex_of(line, "hex");
  const MessageType* type = find_message_type("DefaultPrincipalData");
  if (std::string mismatch = check_versioned(bytes, *type); !mismatch.empty()) return mismatch;
  Reader in(ByteView(bytes).subspan(2));
  const json::object expected{{"type", string_of(line, "type")},
                              {"name", string_of(line, "name")},
                              {"tokenAuthenticated", bool_of(line, "tokenAuthenticated")}};
  return check_body(in, *type, 0, expected);
}

std::string check_remote_log_metadata(const json::object& line, const MessageType& type) {
  const Bytes bytes = hex_of(line, "hex");
  Reader in(bytes);
  const auto frame = read_metadata_frame(in);
  if (!frame) return "cannot decode the frame: " + frame.error().to_string();
  const auto recoded = type.reencode(in, frame->version);
  if (!recoded) return "cannot decode: " + recoded.error().to_string();
  if (in.remaining() != 0) return fmt::format("{} trailing bytes", in.remaining());
  Writer out;
  write_metadata_frame(out, *frame);
  out.raw(*recoded);
  return difference(out.view(), bytes);
}

std::string check_line(const json::object& line) {
  const std::string kind = string_of(line, "kind");
  if (kind == "principal") return check_principal(line);
  if (kind == "consumer-subscription")
    return check_versioned(hex_of(line, "hex"), *find_message_type("ConsumerProtocolSubscription"));
  if (kind == "consumer-assignment")
    return check_versioned(hex_of(line, "hex"), *find_message_type("ConsumerProtocolAssignment"));
  const MessageType* type = find_message_type(string_of(line, "name"));
  if (type == nullptr) return "no such message";
  if (kind == "request-frame") return check_request_frame(line, *type);
  if (kind == "response-frame") return check_response_frame(line, *type);
  if (kind == "metadata-record") return check_metadata_record(line, *type);
  if (kind == "remote-log-metadata") return check_remote_log_metadata(line, *type);
  if (kind.ends_with("-coordinator-record")) return check_coordinator_record(line, *type);
  return "unknown kind: " + kind;
}

}  // namespace

void check_framing(const std::filesystem::path& path, std::string_view file, Report& report) {
  int number = 0;
  for_each_line(path, [&](const json::object& line) {
    const json::value* name = find(line, "name");
    const std::string message_name = name != nullptr ? std::string(name->get_string()) : std::string();
    report.add(file, fmt::format("line-{}:{}:{}", ++number, string_of(line, "kind"), message_name), check_line(line));
  });
}

}  // namespace moldau::vectors
