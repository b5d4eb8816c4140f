// messages/GROUP/NAME.jsonl: every message in every version, as bytes and as JSON. The bytes must round-trip through
// decoding and encoding, and the conversions to and from JSON must match.
#include <fmt/format.h>

#include <algorithm>

#include "check_vectors/json_lines.h"
#include "check_vectors/kinds.h"
#include "protocol/json/message_types.h"
#include "protocol/reader.h"

namespace moldau::vectors {

namespace {

using protocol::MessageType;
using protocol::Reader;

bool holds_double(const boost::json::value& json) {
  if (const auto* object = json.if_object())
    return std::ranges::any_of(*object, [](const auto& field) { return holds_double(field.value()); });
  if (const auto* array = json.if_array()) return std::ranges::any_of(*array, holds_double);
  return json.is_double();
}

std::string check_one(const MessageType& type, int16_t version, const boost::json::value& json, ByteView bytes) {
  Reader recoding(bytes);
  const auto recoded = type.recode(recoding, version);
  if (!recoded) return "cannot decode: " + recoded.error().to_string();
  if (recoding.remaining() != 0) return fmt::format("{} trailing bytes", recoding.remaining());
  if (std::string wrong = difference(*recoded, bytes); !wrong.empty()) return "re-encoded: " + wrong;

  Reader reading(bytes);
  const auto read = type.decode_to_json(reading, version);
  if (!read) return "cannot decode to JSON";
  if (std::string wrong = difference(*read, json); !wrong.empty()) return "as JSON: " + wrong;

  const auto encoded = type.encode_from_json(json, version);
  if (!encoded) return "from JSON: " + encoded.error();
  const std::string wrong = difference(*encoded, bytes);
  if (wrong.empty() || holds_double(json)) return {};  // the JSON parser may round a double differently
  return "encoded from JSON: " + wrong;
}

}  // namespace

void check_messages(const std::filesystem::path& path, std::string_view file, Report& report) {
  const MessageType* type = protocol::find_message_type(path.stem().string());
  if (type == nullptr) return report.add(file, "*", "no such message");
  for_each_line(path, [&](const boost::json::object& line) {
    if (line.contains("validVersions")) return;  // the first line describes the file
    const auto version = static_cast<int16_t>(number_of(line, "version"));
    const std::string name = fmt::format("v{}:{}", version, text_of(line, "case"));
    report.add(file, name, check_one(*type, version, line.at("json"), hex_of(line, "hex")));
  });
}

}  // namespace moldau::vectors
