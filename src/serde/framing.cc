#include "serde/framing.h"

#include <fmt/format.h>

#include "serde/logical_values.h"
#include "serde/zigzag.h"

namespace moldau::serde {

namespace {

constexpr size_t guid_bytes = 16;

ByteView last_header(Headers headers, std::string_view name) {
  ByteView last;
  for (const auto& [key, value] : headers)
    if (key == name && value) last = *value;
  return last;
}

// A magic byte of 0 precedes an id, and 1 a GUID.
std::optional<Frame> read_prefix(ByteView bytes, bool allows_guid) {
  if (allows_guid && bytes.size() > guid_bytes && bytes[0] == std::byte{1})
    return Frame{.id = {.kind = SchemaId::Kind::guid, .guid = format_uuid(bytes.subspan(1, guid_bytes))},
                 .payload = bytes.subspan(1 + guid_bytes)};
  if (bytes.size() < 5 || bytes[0] != std::byte{0}) return std::nullopt;
  if (const auto id = load_be<int32_t>(&bytes[1]); id > 0)
    return Frame{.id = {.number = id}, .payload = bytes.subspan(5)};
  // No registry hands out the id 0, so these are the upper half of an 8-byte id.
  const int64_t long_id = bytes.size() < 9 ? 0 : load_be<int64_t>(&bytes[1]);
  if (long_id <= 0 || long_id > INT32_MAX) return std::nullopt;
  return Frame{.id = {.kind = SchemaId::Kind::global_id, .number = long_id}, .payload = bytes.subspan(9)};
}

std::optional<Frame> read_headers(Side side, ByteView bytes, Headers headers) {
  const auto header = [&](std::string_view for_key, std::string_view for_value) {
    return last_header(headers, side == Side::key ? for_key : for_value);
  };
  if (auto frame = read_prefix(header("__key_schema_id", "__value_schema_id"), true)) {
    frame->message_indexes = std::exchange(frame->payload, bytes);
    frame->is_in_headers = true;
    return frame;
  }
  const ByteView content_id = header("apicurio.key.contentId", "apicurio.value.contentId");
  const ByteView id = content_id.empty() ? header("apicurio.key.globalId", "apicurio.value.globalId") : content_id;
  // Avro's JSON encoding is readable as it is.
  if (id.size() != 8 || as_text(header("apicurio.key.encoding", "apicurio.value.encoding")) == "JSON")
    return std::nullopt;
  return Frame{.id = {.kind = content_id.empty() ? SchemaId::Kind::global_id : SchemaId::Kind::id,
                      .number = load_be<int64_t>(id.data())},
               .payload = bytes,
               .is_in_headers = true,
               .type = as_text(header("apicurio.protobuf.type.key", "apicurio.protobuf.type"))};
}

}  // namespace

std::string SchemaId::to_string() const {
  if (kind == Kind::guid) return "GUID " + guid;
  return fmt::format("{} {}", kind == Kind::id ? "id" : "global id", number);
}

std::optional<Frame> read_frame(Side side, ByteView bytes, Headers headers) {
  if (!headers.empty())
    if (auto frame = read_headers(side, bytes, headers)) return frame;
  return read_prefix(bytes, false);
}

Bytes write_frame(int32_t id, ByteView payload) {
  Bytes bytes(5);
  store_be(&bytes[1], id);
  bytes.insert(bytes.end(), payload.begin(), payload.end());
  return bytes;
}

std::optional<std::vector<int>> take_message_indexes(ByteView& bytes) {
  constexpr int64_t max_path_length = 32;
  const auto count = take_zigzag(bytes);
  if (!count || *count < 0 || *count > max_path_length) return std::nullopt;
  std::vector<int> path;
  while (std::ssize(path) < *count) {
    const auto index = take_zigzag(bytes);
    if (!index || *index < 0 || *index > INT32_MAX) return std::nullopt;
    path.push_back(static_cast<int>(*index));
  }
  if (path.empty()) path.push_back(0);
  return path;
}

Bytes write_message_indexes(std::span<const int> path) {
  if (path.size() == 1 && path.front() == 0) path = {};
  Bytes bytes;
  append_zigzag(bytes, std::ssize(path));
  for (const int index : path) append_zigzag(bytes, index);
  return bytes;
}

std::string_view take_type_name(ByteView& bytes) {
  if (bytes.size() < 4 || bytes[1] != std::byte{0x0A}) return {};
  const auto length = std::to_integer<size_t>(bytes[2]);
  if (length > 125 || std::to_integer<size_t>(bytes[0]) != length + 2 || bytes.size() < length + 3) return {};
  return as_text(std::exchange(bytes, bytes.subspan(length + 3)).subspan(3, length));
}

}  // namespace moldau::serde
