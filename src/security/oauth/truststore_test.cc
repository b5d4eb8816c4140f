#include "security/oauth/truststore.h"

#include <gtest/gtest.h>

#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"
#include "security/tls/certificates_for_test.h"

namespace moldau::oauth {
namespace {

using runtime::task;

task<void> load_in(runtime::Environment& environment, const std::string& store, std::string options,
                   result<std::string, std::string>& loaded) {
  EXPECT_TRUE(co_await write_file_atomically(environment.files(), "/store", to_bytes(store)));
  const auto login = sasl::parse_jaas_config("OAuthBearerLoginModule required " + options + ";");
  loaded = co_await load_truststore(environment.files(), read_truststore_config(*login));
}

// Loads the certificates that `options` specify, with `store` as the contents of /store.
result<std::string, std::string> load(const std::string& store, const std::string& options) {
  runtime::simulated::World world(7);
  runtime::simulated::Node& node = world.add_node("node");
  result<std::string, std::string> loaded;
  world.boot(node, [&](runtime::Environment& environment) { return load_in(environment, store, options, loaded); });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60'000'000));
  return loaded;
}

TEST(Truststore, loads_configured_file_or_defaults_to_system_cas) {
  const auto authority = tls::make_certificate({.name = {{"CN", "ca"}}, .is_ca = true});
  const std::string pem = authority.certificate_pem();
  EXPECT_EQ(load("", "unrelated=x"), "");
  EXPECT_EQ(load(pem, R"(ssl.truststore.location="/store")"), pem);
  EXPECT_EQ(load("no store", R"(ssl.truststore.location="/store")").error().find("ssl.truststore.location"), 0);
  EXPECT_FALSE(load("", R"(ssl.truststore.location="/missing")"));
}

}  // namespace
}  // namespace moldau::oauth
