// How serializers say which schema wrote a key or value: a prefix or record headers, in Confluent's or Apicurio's
// form. docs/schemas.md lists them. A frame does not tell the format; only the registry does.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"

namespace moldau::serde {

enum class Side : uint8_t { key, value };

[[nodiscard]] constexpr std::string_view name_of(Side side) { return side == Side::key ? "key" : "value"; }

using Headers = std::span<const std::pair<std::string, std::optional<Bytes>>>;

struct SchemaId {
  enum class Kind : uint8_t {
    id,         // Confluent's id, which is Apicurio's content id
    global_id,  // Apicurio's id of an artifact version
    guid,
  };
  Kind kind = Kind::id;
  int64_t number = 0;
  std::string guid;

  // As in "id 7", "global id 7" or "GUID 123e4567-...".
  [[nodiscard]] std::string to_string() const;
  friend auto operator<=>(const SchemaId&, const SchemaId&) = default;
};

struct Frame {
  SchemaId id;
  ByteView payload;
  bool is_in_headers = false;
  ByteView message_indexes;  // from Confluent's header; otherwise they start the payload
  std::string_view type;     // from Apicurio's header
};

// Returns the frame of a key or value, or nullopt if it has none. The views point into the arguments. Any binary data
// that starts with a zero can look like a frame.
[[nodiscard]] std::optional<Frame> read_frame(Side side, ByteView bytes, Headers headers);

// Prepends Confluent's prefix.
[[nodiscard]] Bytes write_frame(int32_t id, ByteView payload);

// Message indexes are the path to a Protobuf type within its file. take_message_indexes() removes them from the front
// of `bytes`, and returns a path of at least one index, or nullopt.
[[nodiscard]] std::optional<std::vector<int>> take_message_indexes(ByteView& bytes);
[[nodiscard]] Bytes write_message_indexes(std::span<const int> path);

// Removes the short type name that Apicurio writes instead: a delimited message with the name in field 1. Returns an
// empty name if `bytes` does not start with one.
[[nodiscard]] std::string_view take_type_name(ByteView& bytes);

}  // namespace moldau::serde
