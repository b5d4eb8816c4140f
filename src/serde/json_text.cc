#include "serde/json_text.h"

#include <cmath>

#include "base/base64.h"

namespace moldau::serde {

namespace {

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

void append_base64(std::string& json, ByteView bytes) {
  json += '"';
  json += to_base64(bytes);
  json += '"';
}

void append_number(std::string& json, float number) { append_floating_point(json, number); }
void append_number(std::string& json, double number) { append_floating_point(json, number); }

}  // namespace moldau::serde
