#include "cli/client_settings.h"

#include <gmock/gmock.h>

#include "security/sasl/jaas.h"

namespace moldau::cli {
namespace {

metadata::ConfigMap with_settings(metadata::ConfigMap properties, const std::vector<std::string>& settings) {
  EXPECT_TRUE(apply_client_settings(properties, settings));
  return properties;
}

std::string settings_error(const std::vector<std::string>& settings) {
  metadata::ConfigMap properties;
  const auto applied = apply_client_settings(properties, settings);
  return applied ? "" : applied.error().to_string();
}

TEST(ClientSettings, translates_the_keys_of_librdkafka_and_rpk) {
  const auto kcat =
      with_settings({}, {"metadata.broker.list=a:1", "security.protocol=sasl_ssl", "sasl.mechanisms=SCRAM-SHA-512",
                         "sasl.username=ann", "sasl.password=x", "ssl.ca.location=/ca.pem"});
  auto rpk = with_settings({}, {"brokers=a:1", "user=ann", "pass=x", "tls.ca=/ca.pem"});
  EXPECT_EQ(rpk["security.protocol"], "SASL_SSL");
  EXPECT_EQ(rpk["ssl.truststore.location"], "/ca.pem");
  rpk["security.protocol"] = "sasl_ssl";
  EXPECT_EQ(kcat, rpk);
}

TEST(ClientSettings, a_login_keeps_the_tls_and_mechanism_of_the_file) {
  auto properties =
      with_settings({{"security.protocol", "SSL"}, {"sasl.mechanism", "PLAIN"}}, {"user=ann", R"(pass=a"b\c=)"});
  EXPECT_EQ(properties["security.protocol"], "SASL_SSL");
  const auto login = sasl::parse_jaas_config(properties["sasl.jaas.config"]);
  ASSERT_TRUE(login);
  EXPECT_TRUE(login->has_class_name("PlainLoginModule"));
  EXPECT_EQ(login->option("password"), R"(a"b\c=)");
}

TEST(ClientSettings, rejects_what_would_have_no_effect_without_quoting_values) {
  using ::testing::HasSubstr;
  EXPECT_THAT(settings_error({"acks=1"}), HasSubstr("Use --acks"));
  EXPECT_THAT(settings_error({"fetch.min.bytes=1"}), HasSubstr("is not supported"));
  EXPECT_THAT(settings_error({"sasl.mechansim=PLAIN"}), HasSubstr("did you mean 'sasl.mechanism'"));
  EXPECT_THAT(settings_error({"tls.enabled=ture"}), HasSubstr("true or false"));
  for (const char* setting : {"s3cret", "pass=s3cret", "pasword=s3cret"})
    EXPECT_THAT(settings_error({setting}), ::testing::AllOf(HasSubstr("-X"), ::testing::Not(HasSubstr("s3cret"))));
}

}  // namespace
}  // namespace moldau::cli
