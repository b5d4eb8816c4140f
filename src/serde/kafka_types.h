// The types of Kafka's own serializers (org.apache.kafka.common.serialization): big-endian numbers, and UUIDs and
// strings as text. Nothing in a record says which was used.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::serde {

inline constexpr std::string_view kafka_type_names = "long, integer, short, double, float, uuid or string";

// Returns the name as a view that is always valid, or an empty one if there is no such type.
[[nodiscard]] std::string_view find_kafka_type(std::string_view name);

// Returns JSON: a number, or a string. The error gives the reason and the first bytes. `type` must exist.
[[nodiscard]] result<std::string, std::string> decode_kafka_type(std::string_view type, ByteView bytes);
// The reverse. A UUID needs no quotes, and a string has none.
[[nodiscard]] result<Bytes, std::string> encode_kafka_type(std::string_view type, std::string_view text);

// The type of a header that Spring for Apache Kafka adds to dead letters and retries; empty for any other.
[[nodiscard]] std::string_view type_of_known_header(std::string_view name);

}  // namespace moldau::serde
