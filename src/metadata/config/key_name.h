// KeyName: a config key as a template argument, so that the compiler knows its type from schema/configs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::metadata {

template <size_t size>
struct KeyName {
  consteval KeyName(const char (&literal)[size]) {
    std::copy_n(literal, size, text);
  }  // NOLINT(*-explicit-constructor)
  [[nodiscard]] constexpr std::string_view view() const { return {text, size - 1}; }
  char text[size]{};
};

// Specialized for each key in generated_types.h. If it is incomplete, the schema has no such key.
template <KeyName name>
struct KeyType;

}  // namespace moldau::metadata
