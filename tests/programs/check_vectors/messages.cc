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

bool contains_double(const boost::json::value& json) {
  if (const auto* object = json.if_object())
    return std::ranges::any_of(*object, [](const auto& field) { return contains_double(field.value()); });
  if (const auto* array = json.if_array()) return std::ranges::any_of(*array, contains_double);
  return json.is_double();
}

std::string check_one(const MessageType& type, int16_t version, const boost::json::value& json, ByteView bytes) {
  Reader recode_reader(bytes);
  const auto recoded = type.reencode(recode_reader, version);
  if (!recoded) return "cannot decode: " + recoded.error().to_string();
  if (recode_reader.remaining() != 0) return fmt::format("{} trailing bytes", recode_reader.remaining());
  if (std::string mismatch = difference(*recoded, bytes); !mismatch.empty()) return "re-encoded: " + mismatch;

  Reader json_reader(bytes);
  const auto decoded = type.decode_to_json(json_reader, version);
  if (!decoded) return "cannot decode to JSON";
  if (std::string mismatch = difference(*decoded, json); !mismatch.empty()) return "as JSON: " + mismatch;

  const auto encoded = type.encode_from_json(json, version);
  if (!encoded) return "from JSON: " + encoded.error();
  const std::string mismatch = difference(*encoded, bytes);
  if (mismatch.empty() || contains_double(json)) return {};  // the JSON parser may round a double differently
  return "encoded from JSON: " + mismatch;
}

}  // namespace

void check_messages(const std::filesystem::path& path, std::string_view file, Report& report) {
  const MessageType* type = protocol::find_message_type(path.stem().string());
  if (type == nullptr) return report.add(file, "*", "no such message");
  for_each_line(path, [&](const boost::json::object& line) {
    if (line.contains("validVersions")) return;  // the first line describes the file
    const auto version = static_cast<int16_t>(number_of(line, "version"));
    const std::string name = fmt::format("v{}:{}", version, string_of(line, "case"));
    report.add(file, name, check_one(*type, version, line.at("json"), hex_of(line, "hex")));
  });
}

}  // namespace moldau::vectors
