#include "security/sasl/kerberos_short_namer.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

namespace moldau::sasl {
namespace {

std::vector<std::string> split_rules(const std::string& list) {
  std::istringstream text(list);
  std::vector<std::string> rules;
  for (std::string rule; std::getline(text, rule, ',');) rules.push_back(rule);
  return rules;
}

TEST(KerberosShortNamer, mappings_match_kafka) {
  const std::vector<std::string> principals{
      "alice@REALM", "Bob@OTHER.ORG", "kafka/host@REALM", "johndoe/x@OTHER.ORG", "joe/admin@REALM",
      "x/root@R2",   "plain",         "banana@REALM",     "a/b/c@REALM",         "a@b@c"};
  std::ifstream file(MOLDAU_SOURCE_DIR "/src/security/sasl/testdata/kerberos_names.txt");
  int rule_list_count = 0;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with('#')) continue;
    std::istringstream words(line);
    std::string rules;
    std::string expected;
    words >> rules >> expected;
    const auto short_namer = KerberosShortNamer::parse(split_rules(rules), "REALM");
    ASSERT_EQ(short_namer.has_value(), expected != "ERR") << rules;
    ++rule_list_count;
    if (!short_namer) continue;
    for (const std::string& principal : principals) {
      const auto name = short_namer->short_name(principal);
      // Kafka accepts a mapping to an empty name, whereas Moldau rejects it.
      EXPECT_EQ(name.value_or("-"), expected == "\"\"" ? "-" : expected) << principal << " with rules " << rules;
      words >> expected;
    }
  }
  EXPECT_EQ(rule_list_count, 120);
}

TEST(KerberosShortNamer, errors_begin_with_the_rule) {
  for (const std::string rule :
       {"RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1](()", "RULE:[1:$1]s/a/$1/", "RULE:[1:$1](?=a)"})
    EXPECT_TRUE(KerberosShortNamer::parse({rule}, "").error().starts_with("'" + rule + "'")) << rule;
}

}  // namespace
}  // namespace moldau::sasl
