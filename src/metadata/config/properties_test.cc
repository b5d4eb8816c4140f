#include "metadata/config/properties.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <sstream>

#include "base/bytes.h"

namespace moldau::metadata {
namespace {

std::string decode_hex(std::string_view hex) { return std::string(as_text(from_hex(hex))); }

TEST(Properties, parse_like_java) {
  std::ifstream file(MOLDAU_SOURCE_DIR "/src/metadata/config/testdata/properties.txt");
  ASSERT_TRUE(file);
  int cases = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    std::istringstream tokens(line);
    std::string hex;
    if (line.starts_with(' '))
      hex.clear();
    else
      tokens >> hex;
    bool expect_error = false;
    std::map<std::string, std::string> expected;
    for (std::string token; tokens >> token;) {
      if (token == "ERR") {
        expect_error = true;
        continue;
      }
      const auto equals = token.find('=');
      expected[decode_hex(token.substr(0, equals))] = decode_hex(token.substr(equals + 1));
    }
    const auto parsed = parse_properties(decode_hex(hex));
    ASSERT_EQ(parsed.has_value(), !expect_error) << hex;
    ++cases;
    if (expect_error) continue;
    std::map<std::string, std::string> actual;
    for (const auto& property : *parsed) actual[property.key] = property.value;
    EXPECT_EQ(actual, expected) << hex;
  }
  EXPECT_GT(cases, 400);
}

TEST(Properties, record_starting_line_numbers) {
  const auto parsed = parse_properties("# comment\r\n\r\na=1\\\n  2\nb=3\n");
  ASSERT_TRUE(parsed);
  EXPECT_EQ(*parsed, (std::vector<Property>{{"a", "12", 3}, {"b", "3", 5}}));
  EXPECT_EQ(parse_properties("a=1\nb=\\u12").error().line, 2);
}

}  // namespace
}  // namespace moldau::metadata
