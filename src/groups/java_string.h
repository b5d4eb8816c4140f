// Java string semantics, based on UTF-16 code units. Kafka hashes, measures and sorts ids and metadata this way. Each
// invalid UTF-8 byte counts as U+FFFD.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace moldau::groups {

[[nodiscard]] std::u16string java_string(std::string_view utf8);
// String.hashCode().
[[nodiscard]] int32_t java_hash(std::string_view utf8);
// String.length().
[[nodiscard]] int32_t java_length(std::string_view utf8);

}  // namespace moldau::groups
