#include "security/sasl/jaas.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "base/bytes.h"

namespace moldau::sasl {
namespace {

std::string jaas_of_hex(std::string_view hex) { return std::string(as_text(from_hex(hex))); }

TEST(Jaas, parses_module_flag_and_options) {
  const auto module = parse_jaas_config(
      "org.apache.kafka.common.security.plain.PlainLoginModule Requisite username=\"alice\" user_bob='b o b';");
  ASSERT_TRUE(module) << module.error();
  EXPECT_TRUE(module->is("PlainLoginModule"));
  EXPECT_FALSE(module->is("LoginModule"));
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
    const auto read = parse_jaas_config(jaas_of_hex(text));
    ASSERT_EQ(read.has_value(), module != "ERR") << jaas_of_hex(text);
    ++cases;
    if (!read) continue;
    EXPECT_EQ(read->name, jaas_of_hex(module));
    std::map<std::string, std::string, std::less<>> options;
    for (std::string word; words >> word;) {
      const auto equals = word.find('=');
      options[jaas_of_hex(word.substr(0, equals))] = jaas_of_hex(word.substr(equals + 1));
    }
    EXPECT_EQ(read->options, options) << jaas_of_hex(text);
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
  const auto read = parse_jaas_config("Module required password=half secret;");
  ASSERT_FALSE(read);
  EXPECT_TRUE(read.error().starts_with("expected `=` at character 37; syntax: ")) << read.error();
  EXPECT_EQ(read.error().find("secret"), std::string::npos);
}

}  // namespace
}  // namespace moldau::sasl
