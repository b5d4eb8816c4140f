// Encodes and decodes the __consumer_offsets records of groups whose state spans multiple records: consumer (KIP-848),
// share and streams groups.
//
// The record type identifies the value schema. The key contains the group id and, for some types, a `subkey`: a member
// id or a regular expression. The record struct of each group type must provide:
//
//   using Value = std::variant<...>;                  one alternative per record type
//   static constexpr std::array types_with_subkey{...};
//   int16_t type;
//   std::string subkey;                               empty for group-level records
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

// Calls `visit.operator()<Value>()` with the alternative of the std::variant `Values` that matches the record type.
// Returns false if there is none.
template <class Values, std::size_t index = 0, class Visit>
bool with_value_of_type(int16_t type, const Visit& visit) {
  if constexpr (index < std::variant_size_v<Values>) {
    using Value = std::variant_alternative_t<index, Values>;
    if (Value::record_type != type) return with_value_of_type<Values, index + 1>(type, visit);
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

// Parses the rest of the key, after the group id, and the value.
template <class Record>
[[nodiscard]] result<Record, std::string> parse_typed_record(int16_t type, protocol::Reader& key,
                                                             std::optional<ByteView> value) {
  Record record{.type = type, .subkey = {}, .value = {}};
  if (std::ranges::find(Record::types_with_subkey, type) != Record::types_with_subkey.end())
    record.subkey = key.string(false);
  if (key.failed()) return fail(fmt::format("key of record type {}: {}", type, key.error().to_string()));
  std::optional<std::string> error;
  with_value_of_type<typename Record::Value>(type, [&]<class Value> {
    if (!value) return;
    if (auto decoded = protocol::decode_value<Value>(*value))
      record.value = std::move(*decoded);
    else
      error = std::move(decoded).error();
  });
  if (error) return fail(std::move(*error));
  return record;
}

template <class Record>
[[nodiscard]] CoordinatorRecord encode_typed_record(const std::string& group_id, const Record& record) {
  protocol::Writer key;
  key.int16(record.type);
  key.string(group_id, false);
  if (std::ranges::find(Record::types_with_subkey, record.type) != Record::types_with_subkey.end())
    key.string(record.subkey, false);
  CoordinatorRecord encoded{key.take(), std::nullopt};
  if (record.value)
    encoded.value = std::visit([](const auto& value) { return protocol::with_prefix(0, value, 0); }, *record.value);
  return encoded;
}

}  // namespace moldau::groups
