// Parses arbitrary bytes as a properties file; escaping and reparsing the result must yield the same properties.
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "metadata/config/properties.h"

namespace {

std::string escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '\n':
        out += "\\n";
        break;
      case '\r':
        out += "\\r";
        break;
      case '\t':
        out += "\\t";
        break;
      case '\f':
        out += "\\f";
        break;
      case ' ':
      case '=':
      case ':':
      case '#':
      case '!':
      case '\\':
        out += '\\';
        [[fallthrough]];
      default:
        out += c;
    }
  }
  return out;
}

bool is_ascii(std::string_view text) {
  for (const char c : text)
    if (static_cast<unsigned char>(c) >= 0x80) return false;
  return true;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace moldau::metadata;
  const auto parsed = parse_properties({reinterpret_cast<const char*>(data), size});
  if (!parsed) {
    MOLDAU_ASSERT(parsed.error().line > 0);
    return 0;
  }
  std::string serialized;
  int line = 0;
  for (const auto& property : *parsed) {
    MOLDAU_ASSERT(property.line > line);
    line = property.line;
    MOLDAU_ASSERT(property.key.size() + property.value.size() <= 2 * size);
    if (!is_ascii(property.key) || !is_ascii(property.value)) return 0;  // input is ISO 8859-1, but output is UTF-8
    serialized += escaped(property.key) + "=" + escaped(property.value) + "\n";
  }
  const auto reparsed = parse_properties(serialized);
  MOLDAU_ASSERT(reparsed && reparsed->size() == parsed->size());
  for (size_t i = 0; i < parsed->size(); ++i)
    MOLDAU_ASSERT((*reparsed)[i].key == (*parsed)[i].key && (*reparsed)[i].value == (*parsed)[i].value);
  return 0;
}
