#include "security/tls/distinguished_name.h"

#include <gtest/gtest.h>

#include "security/tls/certificates_for_test.h"
#include "security/tls/store.h"

namespace moldau::tls {
namespace {

std::string subject(const CertificateRequest& request) {
  const auto store = read_pem_trust_store(make_certificate(request).certificate_pem());  // as if received from a peer
  return store ? subject_of(*store->front()) : "";
}

// The expected values come from Java 17's X500Principal.getName().
TEST(DistinguishedName, matches_java) {
  EXPECT_EQ(subject({.name = {{"C", "DE"},
                              {"ST", "Berlin"},
                              {"L", "Berlin"},
                              {"O", "Ex, ample"},
                              {"+OU", "x=y"},
                              {"CN", "Jöns \"J\" <n>;\\#1"}}}),
            "CN=Jöns \\\"J\\\" \\<n\\>\\;\\\\\\#1,OU=x\\=y+O=Ex\\, ample,L=Berlin,ST=Berlin,C=DE");
  EXPECT_EQ(
      subject({.name = {{"DC", "org"}, {"DC", "example"}, {"UID", "u1"}, {"CN", "#x "}, {"emailAddress", "a@b.c"}}}),
      "1.2.840.113549.1.9.1=#16056140622e63,CN=\\#x\\ ,UID=u1,DC=example,DC=org");
  EXPECT_EQ(
      subject({.name = {{"O", "Ex"}, {"+OU", "Dept"}, {"title", "boss"}, {"serialNumber", "7"}, {"CN", " lead"}}}),
      "CN=\\ lead,2.5.4.5=#130137,2.5.4.12=#0c04626f7373,O=Ex+OU=Dept");
  EXPECT_EQ(subject({.name = {{"CN", "first"}, {"CN", "se  cond"}}}), "CN=se  cond,CN=first");
}

}  // namespace
}  // namespace moldau::tls
