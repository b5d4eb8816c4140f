#include "cli/client_keys.h"

#include <gtest/gtest.h>

namespace moldau::cli {
namespace {

TEST(ClientKeys, detects_misspelled_and_librdkafka_keys) {
  EXPECT_EQ(check_client_key("sasl.mechanisms"), "unknown setting 'sasl.mechanisms'; did you mean 'sasl.mechanism'?");
  EXPECT_EQ(check_client_key("ssl.trustore.location"),
            "unknown setting 'ssl.trustore.location'; did you mean 'ssl.truststore.location'?");
  EXPECT_EQ(check_client_key("sasl.username"), "unknown setting 'sasl.username'; did you mean 'sasl.jaas.config'?");
  EXPECT_EQ(check_client_key("favourite.colour"), "unknown setting 'favourite.colour'");
}

TEST(ClientKeys, accepts_kafka_client_keys_that_the_cli_ignores) {
  for (const char* key : {"acks", "linger.ms", "security.protocol", "sasl.oauthbearer.scope", "value.serializer"})
    EXPECT_EQ(check_client_key(key), std::nullopt) << key;
}

}  // namespace
}  // namespace moldau::cli
