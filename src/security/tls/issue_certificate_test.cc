#include "security/tls/issue_certificate.h"

#include <gtest/gtest.h>

namespace moldau::tls {
namespace {

TEST(IssueCertificate, hosts_become_subject_alternative_names) {
  const IssuedCertificate authority = issue_authority({.common_name = "authority"});
  const auto issued = issue_certificate(
      {.common_name = "node", .unit = "nodes", .hosts = {"a.example", "10.0.0.7", "fe80::1"}}, authority);
  ASSERT_TRUE(issued) << issued.error();
  EXPECT_EQ(hosts_of(issued->certificate), (std::vector<std::string>{"a.example", "10.0.0.7", "fe80:0:0:0:0:0:0:1"}));
  EXPECT_TRUE(hosts_of(authority.certificate).empty());
  EXPECT_TRUE(hosts_of("no certificate").empty());
}

TEST(IssueCertificate, rejects_an_invalid_or_mismatched_ca) {
  const IssuedCertificate one = issue_authority({.common_name = "one"});
  const IssuedCertificate other = issue_authority({.common_name = "other"});
  const auto problem = [](const IssuedCertificate& authority) {
    const auto issued = issue_certificate({.common_name = "node", .hosts = {"node"}}, authority);
    return issued ? std::string("issued") : issued.error();
  };
  EXPECT_EQ(problem(one), "issued");
  EXPECT_EQ(problem({.key = other.key, .certificate = one.certificate}),
            "the CA key does not match the CA certificate");
  EXPECT_EQ(problem({.key = "none", .certificate = one.certificate}), "the CA key is not valid PEM, or is encrypted");
  EXPECT_EQ(problem({.key = one.key, .certificate = "none"}), "the CA certificate is not valid PEM");
}

}  // namespace
}  // namespace moldau::tls
