#include "base/json_string.h"

namespace moldau {

static void append_escaped(std::string& json, unsigned char code) {
  constexpr std::string_view plain = "\"\\\n\r\t";
  constexpr std::string_view letters = "\"\\nrt";
  constexpr std::string_view hex_digits = "0123456789abcdef";
  json += '\\';
  if (const size_t index = plain.find(static_cast<char>(code)); index != std::string_view::npos)
    json += letters[index];
  else
    json += {'u', '0', '0', hex_digits[code >> 4], hex_digits[code & 15]};
}

void append_json_string(std::string& json, std::string_view text) {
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

}  // namespace moldau
