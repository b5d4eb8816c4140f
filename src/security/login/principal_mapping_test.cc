#include "security/login/principal_mapping.h"

#include <gtest/gtest.h>

namespace moldau::security {
namespace {

std::string map(std::string_view rules, const std::string& name) {
  const auto mapping = PrincipalMapping::parse(rules);
  EXPECT_TRUE(mapping.has_value()) << (mapping ? "" : mapping.error());
  return mapping ? mapping->map(name).value_or("(rejected)") : "(invalid)";
}

TEST(PrincipalMapping, first_matching_rule_wins) {
  constexpr std::string_view rules =
      "RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=.*$/$1@$2/U,RULE:^uid=([a-z]*)$/$1/, DEFAULT";
  EXPECT_EQ(map(rules, "CN=Billing,OU=Services,O=Example"), "billing");
  EXPECT_EQ(map(rules, "CN=ann,OU=sales,O=Example"), "ANN@SALES");
  EXPECT_EQ(map(rules, "uid=bob"), "bob");
  EXPECT_EQ(map(rules, "O=Example"), "O=Example");
  EXPECT_EQ(map("RULE:^uid=(.*)$/$1/", "CN=ann"), "(rejected)");
  EXPECT_EQ(map("", "CN=ann"), "(rejected)");
}

TEST(PrincipalMapping, replaces_as_java_does) {
  EXPECT_EQ(map("RULE:(.*)/x$1/", "abc"), "xabcx");  // the empty string at the end matches too
  EXPECT_EQ(map("RULE:^(a)(b).*$/$2$12$3\\$1/", "abc"), "ba2$3$1");
  EXPECT_EQ(map("RULE:^CN=((\\\\, *|\\w)+)(,.*|$)/$1/", "CN=Lee\\, Ann,OU=x"), "Lee\\, Ann");
}

TEST(PrincipalMapping, rejects_the_same_rules_as_kafka) {
  for (const char* rules : {"default", "DEFAUL", "DEFAULT/L", "RULE:CN=(.*?)/$1", "rule:^CN=(.*?)$/$1/",
                            "RULE:^CN=(.*?)$/$1/L/U", "RULE:^CN=(.*?)$/L", "RULE:^CN=(.*?)$/$1/LU", "RULE:(/x/"})
    EXPECT_FALSE(PrincipalMapping::parse(rules).has_value()) << rules;
  for (const char* rules :
       {" , ,DEFAULT,, ", "  RULE:([A-Z]*)/$1/U   ,RULE:([a-z]+)/$1/,   DEFAULT  ", "RULE:\\/+/*/L"})
    EXPECT_TRUE(PrincipalMapping::parse(rules).has_value()) << rules;
}

}  // namespace
}  // namespace moldau::security
