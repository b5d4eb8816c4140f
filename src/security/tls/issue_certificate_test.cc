#include "security/tls/issue_certificate.h"

#include <gtest/gtest.h>

namespace moldau::tls {
namespace {

TEST(IssueCertificate, hosts_become_subject_alternative_names) {
  const IssuedCertificate ca = issue_root_ca({.common_name = "authority"});
  const auto issued = issue_certificate(
      {.common_name = "node", .organizational_unit = "nodes", .hosts = {"a.example", "10.0.0.7", "fe80::1"}}, ca);
  ASSERT_TRUE(issued) << issued.error();
  EXPECT_EQ(hosts_of(issued->certificate), (std::vector<std::string>{"a.example", "10.0.0.7", "fe80:0:0:0:0:0:0:1"}));
  EXPECT_TRUE(hosts_of(ca.certificate).empty());
  EXPECT_TRUE(hosts_of("no certificate").empty());
}

TEST(IssueCertificate, rejects_an_invalid_or_mismatched_ca) {
  const IssuedCertificate first_ca = issue_root_ca({.common_name = "one"});
  const IssuedCertificate second_ca = issue_root_ca({.common_name = "other"});
  const auto error_for = [](const IssuedCertificate& ca) {
    const auto issued = issue_certificate({.common_name = "node", .hosts = {"node"}}, ca);
    return issued ? std::string("issued") : issued.error();
  };
  EXPECT_EQ(error_for(first_ca), "issued");
  EXPECT_EQ(error_for({.key = second_ca.key, .certificate = first_ca.certificate}),
            "the CA key does not match the CA certificate");
  EXPECT_EQ(error_for({.key = "none", .certificate = first_ca.certificate}),
            "the CA key is not valid PEM, or is encrypted");
  EXPECT_EQ(error_for({.key = first_ca.key, .certificate = "none"}), "the CA certificate is not valid PEM");
}

}  // namespace
}  // namespace moldau::tls
