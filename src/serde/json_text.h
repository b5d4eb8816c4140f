// Appends JSON values to a string. The output contains no control characters, so a terminal may receive it.
#pragma once

#include <charconv>
#include <concepts>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/json_string.h"

namespace moldau::serde {

// Appends a string with the bytes in base64.
void append_base64(std::string& json, ByteView bytes);

template <std::integral Integer>
void append_number(std::string& json, Integer number) {
  char digits[24];
  json.append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
}

// Appends the shortest number that reads back exactly, or one of the strings "NaN", "Infinity" and "-Infinity".
void append_number(std::string& json, float number);
void append_number(std::string& json, double number);

}  // namespace moldau::serde
