#include "cli/profile/profile_file.h"

#include <gtest/gtest.h>

#include "metadata/config/properties.h"

namespace moldau::cli {
namespace {

TEST(ProfileFile, any_text_is_read_back_unchanged) {
  const metadata::ConfigMap properties{{"a", " pä\\ss €😀\n\t\r=# "}, {"#b =:", ""}, {"c", "ends with \\"}};
  const auto parsed = metadata::parse_properties(properties_text(properties));
  ASSERT_TRUE(parsed);
  metadata::ConfigMap read_back;
  for (const metadata::Property& property : *parsed) read_back[property.key] = property.value;
  EXPECT_EQ(read_back, properties);
}

TEST(ProfileFile, shows_only_values_that_are_no_secret) {
  EXPECT_EQ(displayed_value("bootstrap.servers", "a:1"), "a:1");
  for (const char* key : {"sasl.jaas.config", "ssl.keystore.key", "basic.auth.user.info", "bearer.auth.token", "other"})
    EXPECT_EQ(displayed_value(key, "secret"), "(hidden)") << key;
  EXPECT_EQ(displayed_value("schema.registry.url", "https://r/path?token=secret"), "https://r/path");
  EXPECT_EQ(displayed_value("schema.registry.url", "https://ann:se@/c,ret@r:8081"), "https://(hidden)@r:8081");
  EXPECT_EQ(displayed_value("schema.registry.url", "https://ann:sec?ret@r"), "(hidden)");
}

}  // namespace
}  // namespace moldau::cli
