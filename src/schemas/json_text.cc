#include "schemas/json_text.h"

#include <cmath>

#include "base/base64.h"

namespace moldau::schemas {

namespace {

void append_escaped(std::string& json, unsigned char code) {
  constexpr std::string_view plain = "\"\\\n\r\t";
  constexpr std::string_view letters = "\"\\nrt";
  constexpr std::string_view hex_digits = "0123456789abcdef";
  json += '\\';
  if (const size_t index = plain.find(static_cast<char>(code)); index != std::string_view::npos)
    json += letters[index];
  else
    json += {'u', '0', '0', hex_digits[code >> 4], hex_digits[code & 15]};
}

template <std::floating_point Number>
void append_floating_point(std::string& json, Number number) {
  char digits[32];
  if (std::isnan(number))
    json += "\"NaN\"";
  else if (std::isinf(number))
    json += number > 0 ? "\"Infinity\"" : "\"-Infinity\"";
  else
    json.append(digits, std::to_chars(digits, digits + sizeof digits, number).ptr);
}

}  // namespace

void append_string(std::string& json, std::string_view text) {
  json += '"';
  size_t copied = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto code = static_cast<unsigned char>(text[i]);
    const bool is_c1_control = code == 0xC2 && i + 1 < text.size() && static_cast<unsigned char>(text[i + 1]) < 0xA0;
    if (code >= 0x20 && code != '"' && code != '\\' && code != 0x7F && !is_c1_control) continue;
    json.append(text, copied, i - copied);
    if (is_c1_control) ++i;  // its second byte equals its code point
    append_escaped(json, static_cast<unsigned char>(text[i]));
    copied = i + 1;
  }
  json.append(text, copied);
  json += '"';
}

void append_base64(std::string& json, ByteView bytes) {
  json += '"';
  json += to_base64(bytes);
  json += '"';
}

void append_number(std::string& json, float number) { append_floating_point(json, number); }
void append_number(std::string& json, double number) { append_floating_point(json, number); }

}  // namespace moldau::schemas
