#include "security/sasl/jaas.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "base/bytes.h"

namespace moldau::sasl {
namespace {

std::string hex_to_string(std::string_view hex) { return std::string(as_text(from_hex(hex))); }

TEST(Jaas, parses_module_flag_and_options) {
  const auto module = parse_jaas_config(
      "org.apache.kafka.common.security.plain.PlainLoginModule Requisite username=\"alice\" user_bob='b o b';");
  ASSERT_TRUE(module) << module.error();
  EXPECT_TRUE(module->has_class_name("PlainLoginModule"));
  EXPECT_FALSE(module->has_class_name("LoginModule"));
  EXPECT_EQ(module->control_flag, ControlFlag::requisite);
  EXPECT_EQ(module->options.size(), 2);
  EXPECT_EQ(module->option("username"), "alice");
  EXPECT_EQ(module->option("user_bob"), "b o b");
  EXPECT_EQ(module->option("password"), std::nullopt);
}

TEST(Jaas, parsing_matches_kafka) {
  std::ifstream file(MOLDAU_SOURCE_DIR "/src/security/sasl/testdata/jaas.txt");
  ASSERT_TRUE(file);
  int cases = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    std::istringstream words(line);
    std::string text;
    std::string module;
    words >> text >> module;
    const auto parsed = parse_jaas_config(hex_to_string(text));
    ASSERT_EQ(parsed.has_value(), module != "ERR") << hex_to_string(text);
    ++cases;
    if (!parsed) continue;
    EXPECT_EQ(parsed->name, hex_to_string(module));
    std::map<std::string, std::string, std::less<>> options;
    for (std::string word; words >> word;) {
      const auto equals = word.find('=');
      options[hex_to_string(word.substr(0, equals))] = hex_to_string(word.substr(equals + 1));
    }
    EXPECT_EQ(parsed->options, options) << hex_to_string(text);
  }
  EXPECT_EQ(cases, 400);
}

TEST(Jaas, may_list_several_modules) {
  const auto modules = parse_login_modules("A required a=b; B optional;");
  ASSERT_TRUE(modules) << modules.error();
  ASSERT_EQ(modules->size(), 2);
  EXPECT_EQ(modules->back().name, "B");
  EXPECT_EQ(modules->back().control_flag, ControlFlag::optional);
}

TEST(Jaas, error_has_position_but_does_not_quote_input) {
  const auto parsed = parse_jaas_config("Module required password=half secret;");
  ASSERT_FALSE(parsed);
  EXPECT_TRUE(parsed.error().starts_with("expected `=` at character 37; syntax: ")) << parsed.error();
  EXPECT_EQ(parsed.error().find("secret"), std::string::npos);
}

}  // namespace
}  // namespace moldau::sasl
