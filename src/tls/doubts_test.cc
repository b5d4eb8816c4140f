#include "tls/doubts.h"

#include <gmock/gmock.h>

#include "tls/certificates_for_test.h"

namespace moldau::tls {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

const TestCertificate top = make_certificate({.name = {{"CN", "top"}}, .is_authority = true});
const TestCertificate between = make_certificate({.name = {{"CN", "between"}}, .is_authority = true}, &top);
const TestCertificate node = make_certificate({.name = {{"CN", "node"}}}, &between);

std::vector<std::string> doubts(const Settings::Given& given, const std::string& keystore,
                                const std::string& truststore) {
  auto store = read_pem_keys(keystore, "");
  EXPECT_TRUE(store);
  const auto identity = make_identity(std::move(*store));
  EXPECT_TRUE(identity);
  Certificates trusted;
  if (!truststore.empty()) trusted = *read_pem_trust(truststore);
  return doubts_about(Settings(given), *identity, trusted);
}

TEST(TlsConfigWarnings, client_auth_without_a_truststore) {
  const std::string keystore = node.key_pem() + node.certificate_pem() + between.certificate_pem();
  EXPECT_THAT(doubts({{"ssl.client.auth", "required"}}, keystore, ""),
              ElementsAre(AllOf(HasSubstr("ssl.client.auth=required"), HasSubstr("ssl.truststore.location"))));
  EXPECT_THAT(doubts({{"ssl.client.auth", "none"}}, keystore, ""), IsEmpty());
  EXPECT_THAT(doubts({{"ssl.client.auth", "required"}}, keystore, top.certificate_pem()), IsEmpty());
}

TEST(TlsConfigWarnings, an_intermediate_certificate_is_missing) {
  const std::string own = node.key_pem() + node.certificate_pem();
  EXPECT_THAT(doubts({}, own, top.certificate_pem()), ElementsAre(HasSubstr("the issuer of CN=node is neither")));
  EXPECT_THAT(doubts({}, own, top.certificate_pem() + between.certificate_pem()), IsEmpty());
  EXPECT_THAT(doubts({}, own + between.certificate_pem(), top.certificate_pem()), IsEmpty());
  EXPECT_THAT(doubts({}, own + between.certificate_pem() + top.certificate_pem(), node.certificate_pem()), IsEmpty());
  EXPECT_THAT(doubts({}, own, ""), IsEmpty()) << "the trusted CAs are unknown";
}

}  // namespace
}  // namespace moldau::tls
