#include "security/tls/config_warnings.h"

#include <gmock/gmock.h>

#include "security/tls/certificates_for_test.h"

namespace moldau::tls {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

const TestCertificate root_ca = make_certificate({.name = {{"CN", "top"}}, .is_ca = true});
const TestCertificate intermediate_ca = make_certificate({.name = {{"CN", "between"}}, .is_ca = true}, &root_ca);
const TestCertificate node = make_certificate({.name = {{"CN", "node"}}}, &intermediate_ca);

std::vector<std::string> warnings_for(const Settings::Map& configs, const std::string& keystore,
                                      const std::string& truststore) {
  auto store = read_pem_key_store(keystore, "");
  EXPECT_TRUE(store);
  const auto identity = make_identity(std::move(*store));
  EXPECT_TRUE(identity);
  Certificates trusted;
  if (!truststore.empty()) trusted = *read_pem_trust_store(truststore);
  return config_warnings(Settings(configs), *identity, trusted);
}

TEST(TlsConfigWarnings, warns_about_client_auth_without_a_truststore) {
  const std::string keystore = node.key_pem() + node.certificate_pem() + intermediate_ca.certificate_pem();
  EXPECT_THAT(warnings_for({{"ssl.client.auth", "required"}}, keystore, ""),
              ElementsAre(AllOf(HasSubstr("ssl.client.auth=required"), HasSubstr("ssl.truststore.location"))));
  EXPECT_THAT(warnings_for({{"ssl.client.auth", "none"}}, keystore, ""), IsEmpty());
  EXPECT_THAT(warnings_for({{"ssl.client.auth", "required"}}, keystore, root_ca.certificate_pem()), IsEmpty());
}

TEST(TlsConfigWarnings, warns_about_a_missing_intermediate_certificate) {
  const std::string leaf_pem = node.key_pem() + node.certificate_pem();
  EXPECT_THAT(warnings_for({}, leaf_pem, root_ca.certificate_pem()),
              ElementsAre(HasSubstr("the issuer of CN=node is neither")));
  EXPECT_THAT(warnings_for({}, leaf_pem, root_ca.certificate_pem() + intermediate_ca.certificate_pem()), IsEmpty());
  EXPECT_THAT(warnings_for({}, leaf_pem + intermediate_ca.certificate_pem(), root_ca.certificate_pem()), IsEmpty());
  EXPECT_THAT(warnings_for({}, leaf_pem + intermediate_ca.certificate_pem() + root_ca.certificate_pem(),
                           node.certificate_pem()),
              IsEmpty());
  EXPECT_THAT(warnings_for({}, leaf_pem, ""), IsEmpty()) << "without a truststore, the chain cannot be checked";
}

}  // namespace
}  // namespace moldau::tls
