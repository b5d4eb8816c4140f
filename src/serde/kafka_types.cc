#include "serde/kafka_types.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <charconv>

#include "base/human_readable.h"
#include "base/text.h"
#include "serde/json_text.h"
#include "serde/logical_values.h"

namespace moldau::serde {

namespace {

std::string wrong_type(std::string_view reason, ByteView bytes) {
  constexpr size_t max_shown_bytes = 16;
  std::string text = fmt::format("{}, but it has {} bytes:", reason, bytes.size());
  for (const std::byte byte : bytes.first(std::min(bytes.size(), max_shown_bytes)))
    text += fmt::format(" {:02x}", std::to_integer<int>(byte));
  return text + (bytes.size() > max_shown_bytes ? " ..." : "");
}

// `Bits` is the integer of the same size.
template <class Number, class Bits = Number>
result<std::string, std::string> decode_kafka_number(std::string_view type, ByteView bytes) {
  if (bytes.size() != sizeof(Number))
    return fail(wrong_type(fmt::format("the type {} needs {} bytes", type, sizeof(Number)), bytes));
  std::string json;
  append_number(json, std::bit_cast<Number>(load_be<Bits>(bytes.data())));
  return json;
}

template <class Number, class Bits = Number>
result<Bytes, std::string> encode_kafka_number(std::string_view type, std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size())
    return fail(fmt::format("'{}' is {} the type {}", printable(text.substr(0, 60)),
                            error == std::errc::result_out_of_range ? "out of range for" : "not a number of", type));
  Bytes bytes(sizeof number);
  store_be(bytes.data(), std::bit_cast<Bits>(number));
  return bytes;
}

}  // namespace

std::string_view find_kafka_type(std::string_view name) {
  for (const std::string_view type : {"long", "integer", "short", "double", "float", "uuid", "string"})
    if (type == name) return type;
  return name == "UUID" ? "uuid" : name == "int" ? "integer" : "";
}

result<std::string, std::string> decode_kafka_type(std::string_view type, ByteView bytes) {
  if (type == "long") return decode_kafka_number<int64_t>(type, bytes);
  if (type == "integer") return decode_kafka_number<int32_t>(type, bytes);
  if (type == "short") return decode_kafka_number<int16_t>(type, bytes);
  if (type == "double") return decode_kafka_number<double, int64_t>(type, bytes);
  if (type == "float") return decode_kafka_number<float, int32_t>(type, bytes);
  std::string json;
  if (type == "uuid" && bytes.size() == 16)
    append_json_string(json, format_uuid(bytes));
  else if (type == "uuid" ? parse_uuid(as_text(bytes)).has_value() : is_utf8(as_text(bytes)))
    append_json_string(json, as_text(bytes));
  else
    return fail(wrong_type(type == "uuid" ? "a UUID is 36 characters or 16 bytes" : "a string is UTF-8", bytes));
  return json;
}

result<Bytes, std::string> encode_kafka_type(std::string_view type, std::string_view text) {
  if (type == "string") return to_bytes(text);
  text = trimmed(text);
  if (text.size() > 1 && text.starts_with('"') && text.ends_with('"')) text = text.substr(1, text.size() - 2);
  if (type == "long") return encode_kafka_number<int64_t>(type, text);
  if (type == "integer") return encode_kafka_number<int32_t>(type, text);
  if (type == "short") return encode_kafka_number<int16_t>(type, text);
  if (type == "double") return encode_kafka_number<double, int64_t>(type, text);
  if (type == "float") return encode_kafka_number<float, int32_t>(type, text);
  if (!parse_uuid(text)) return fail(fmt::format("'{}' is not a UUID", printable(text.substr(0, 60))));
  return to_bytes(text);
}

std::string_view type_of_known_header(std::string_view name) {
  if (name == "retry_topic-attempts" || name == "kafka_deliveryAttempt") return "integer";
  if (!name.starts_with("kafka_original-") && !name.starts_with("kafka_dlt-original-")) return "";
  if (name.ends_with("-offset") || name.ends_with("-timestamp")) return "long";
  return name.ends_with("-partition") ? "integer" : "";
}

}  // namespace moldau::serde
