#include "cli/produce/saved_record.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/base64.h"
#include "base/human_readable.h"
#include "serde/json_node.h"
#include "serde/kafka_types.h"

namespace moldau::cli {

namespace {

using serde::JsonNode;
using SavedField = result<std::optional<Bytes>, std::string>;
using FieldEncoder = std::function<result<Bytes, std::string>(std::string_view)>;

// `encode` is null if the user has chosen no schema or type.
SavedField parse_saved_field(const JsonNode& holder, const std::string& name, const FieldEncoder& encode) {
  if (const JsonNode* base64 = holder.find(name + "_base64")) {
    auto bytes = base64->kind == JsonNode::Kind::string ? from_base64(base64->text) : std::nullopt;
    if (!bytes) return fail(fmt::format("'{}_base64' is not base64", name));
    return bytes;
  }
  const JsonNode* content = holder.find(name);
  if (content == nullptr) return std::optional<Bytes>();
  const JsonNode* schema = holder.find(name + "_schema");
  const std::string_view format =
      schema == nullptr || holder.find(name + "_error") != nullptr ? "" : schema->text_of("format");
  const bool is_decoded = !format.empty();
  if (content->kind == JsonNode::Kind::null && !is_decoded) return std::optional<Bytes>();
  if (content->kind == JsonNode::Kind::string &&
      (format == "string" || (!is_decoded && (!encode || schema != nullptr))))
    return to_bytes(content->text);
  std::string json;
  append_json(json, *content);
  if (encode) return encode(json);
  if (format == "long" || format == "integer" || format == "short") return serde::encode_kafka_type(format, json);
  if (!is_decoded) return to_bytes(json);
  return fail(fmt::format(
      "the {0} was saved decoded, not as its bytes. Save it with consume --raw, or add --{0}-schema or --{0}-type",
      name));
}

result<void, std::string> check_saved_members(const JsonNode& record) {
  constexpr std::string_view known[] = {"topic", "partition", "offset", "timestamp", "timestamp_type", "headers"};
  constexpr std::string_view suffixes[] = {"", "_base64", "_schema", "_error", "_guess"};
  if (record.kind != JsonNode::Kind::object) return fail(std::string("it is not a JSON object"));
  for (const JsonNode& member : record.children) {
    const auto is_part = [&](std::string_view suffix) {
      return member.name == fmt::format("key{}", suffix) || member.name == fmt::format("value{}", suffix);
    };
    if (std::ranges::find(known, member.name) == std::end(known) && std::ranges::none_of(suffixes, is_part))
      return fail(fmt::format("'{}' is not a member of a record", printable(member.name.substr(0, 60))));
  }
  // A forgotten value must not become a tombstone.
  if (record.find("value") == nullptr && record.find("value_base64") == nullptr)
    return fail(std::string("it has no 'value'"));
  return {};
}

}  // namespace

result<client::OutgoingRecord, std::string> parse_saved_record(std::string_view line, const LineEncoder& encoder) {
  constexpr size_t max_tree_bytes = 256 << 20;
  MOLDAU_TRY(const JsonNode json, serde::parse_json(line, max_tree_bytes));
  MOLDAU_CHECK(check_saved_members(json));
  client::OutgoingRecord record;
  if (const JsonNode* partition = json.find("partition")) {
    const int64_t index = partition->integer().value_or(-1);
    if (index < 0 || index > INT32_MAX) return fail(std::string("'partition' is not a partition number"));
    record.partition = static_cast<int32_t>(index);
  }
  if (const JsonNode* timestamp = json.find("timestamp")) {
    record.timestamp_ms = timestamp->integer();
    if (record.timestamp_ms.value_or(-2) < -1)
      return fail(std::string("'timestamp' is not a Unix time in milliseconds"));
  }
  for (const serde::Side side : {serde::Side::key, serde::Side::value}) {
    FieldEncoder encode;
    if (encoder.encodes(side)) encode = [&encoder, side](std::string_view text) { return encoder.encode(side, text); };
    MOLDAU_TRY((side == serde::Side::key ? record.key : record.value),
               parse_saved_field(json, std::string(name_of(side)), encode));
  }
  const JsonNode* headers = json.find("headers");
  if (headers == nullptr) return record;
  if (headers->kind != JsonNode::Kind::array) return fail(std::string("'headers' is not an array"));
  for (const JsonNode& header : headers->children) {
    MOLDAU_TRY(const std::optional<Bytes> name, parse_saved_field(header, "name", nullptr));
    if (!name) return fail(std::string("a header has no 'name'"));
    FieldEncoder encode;
    if (encoder.encodes_header(as_text(*name)))
      encode = [&](std::string_view text) { return encoder.encode_header(as_text(*name), text); };
    MOLDAU_TRY(std::optional<Bytes> value, parse_saved_field(header, "value", encode));
    record.headers.emplace_back(std::string(as_text(*name)), std::move(value));
  }
  return record;
}

}  // namespace moldau::cli
