// Shorthands for tests of the schema formats. A failure is returned as text that starts with "error: ".
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "serde/schema.h"

namespace moldau::serde {

using testing::HasSubstr;

inline constexpr size_t test_max_bytes = 1 << 20;

[[nodiscard]] inline std::string repeated(std::string_view text, size_t count) {
  std::string all;
  while (count-- > 0) all += text;
  return all;
}

// Decodes a payload that is given in hexadecimal.
[[nodiscard]] inline std::string decoded(const SchemaSource& source, std::string_view hex, bool is_framed = false) {
  const CompiledSchema schema = compile_schema(source);
  if (!schema) return "error: " + schema.error();
  const auto document = (*schema)->decode({.bytes = from_hex(hex), .is_framed = is_framed}, test_max_bytes);
  return document ? document->json : "error: " + document.error();
}

// Returns the payload in hexadecimal.
[[nodiscard]] inline std::string encoded(const SchemaSource& source, std::string_view json, bool is_framed = false,
                                         std::string_view type = {}) {
  const CompiledSchema schema = compile_schema(source);
  if (!schema) return "error: " + schema.error();
  const auto bytes = (*schema)->encode(json, type, is_framed, test_max_bytes);
  return bytes ? to_hex(*bytes) : "error: " + bytes.error();
}

// Checks both directions.
inline void expect_pair(const SchemaSource& source, std::string_view hex, std::string_view json) {
  EXPECT_EQ(decoded(source, hex), json) << source.text;
  EXPECT_EQ(encoded(source, json), hex) << source.text;
}

}  // namespace moldau::serde
