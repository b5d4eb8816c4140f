// Records of __consumer_offsets for groups whose state has many of them: of KIP-848, share and streams groups.
//
// Such a record's type is the number of its value's schema. Its key has the group's id, and in some types the part of
// the group that it is about: a member or a regular expression. A struct for the records of one kind of group has
//
//   using Value = std::variant<...>;                  the values of all types
//   static constexpr std::array types_with_part{...};
//   int16_t type;
//   std::string part;                                 empty if the record is about the whole group
//   std::optional<Value> value;                       null: tombstone
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "groups/coordinator_types.h"
#include "protocol/reader.h"
#include "protocol/record_codec.h"
#include "protocol/writer.h"

namespace moldau::groups {

// Calls `visit.operator()<Value>()` with the alternative of `Values`, a std::variant, that belongs to this record type.
// Returns false if there is none.
template <class Values, std::size_t at = 0, class Visit>
bool with_value_of_type(int16_t type, const Visit& visit) {
  if constexpr (at < std::variant_size_v<Values>) {
    using Value = std::variant_alternative_t<at, Values>;
    if (Value::record_type != type) return with_value_of_type<Values, at + 1>(type, visit);
    visit.template operator()<Value>();
    return true;
  } else {
    return false;
  }
}

template <class Record>
[[nodiscard]] bool is_record_of(int16_t type) {
  return with_value_of_type<typename Record::Value>(type, []<class Value> {});
}

// Reads what follows the group id in the key, and the value.
template <class Record>
[[nodiscard]] result<Record, std::string> parse_typed_record(int16_t type, protocol::Reader& key,
                                                             std::optional<ByteView> value) {
  Record record{.type = type, .part = {}, .value = {}};
  if (std::ranges::find(Record::types_with_part, type) != Record::types_with_part.end())
    record.part = key.string(false);
  if (key.failed()) return fail(fmt::format("key of record type {}: {}", type, key.error().to_string()));
  std::optional<std::string> problem;
  with_value_of_type<typename Record::Value>(type, [&]<class Value> {
    if (!value) return;
    if (auto decoded = protocol::decode_value<Value>(*value))
      record.value = std::move(*decoded);
    else
      problem = std::move(decoded).error();
  });
  if (problem) return fail(std::move(*problem));
  return record;
}

template <class Record>
[[nodiscard]] CoordinatorRecord encode_typed_record(const std::string& group_id, const Record& record) {
  protocol::Writer key;
  key.int16(record.type);
  key.string(group_id, false);
  if (std::ranges::find(Record::types_with_part, record.type) != Record::types_with_part.end())
    key.string(record.part, false);
  CoordinatorRecord encoded{key.take(), std::nullopt};
  if (record.value)
    encoded.value = std::visit([](const auto& value) { return protocol::with_prefix(0, value, 0); }, *record.value);
  return encoded;
}

}  // namespace moldau::groups
