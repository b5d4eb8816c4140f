#include "tls/issue_certificate.h"

#include <gtest/gtest.h>

namespace moldau::tls {
namespace {

TEST(IssueCertificate, a_certificate_names_the_hosts_that_it_is_valid_for) {
  const IssuedCertificate authority = issue_authority({.common_name = "authority"});
  const auto issued = issue_certificate(
      {.common_name = "node", .unit = "nodes", .hosts = {"a.example", "10.0.0.7", "fe80::1"}}, authority);
  ASSERT_TRUE(issued) << issued.error();
  EXPECT_EQ(hosts_of(issued->certificate), (std::vector<std::string>{"a.example", "10.0.0.7", "fe80:0:0:0:0:0:0:1"}));
  EXPECT_TRUE(hosts_of(authority.certificate).empty());
  EXPECT_TRUE(hosts_of("no certificate").empty());
}

TEST(IssueCertificate, an_authority_must_have_its_own_key) {
  const IssuedCertificate one = issue_authority({.common_name = "one"});
  const IssuedCertificate other = issue_authority({.common_name = "other"});
  const auto problem = [](const IssuedCertificate& authority) {
    const auto issued = issue_certificate({.common_name = "node", .hosts = {"node"}}, authority);
    return issued ? std::string("issued") : issued.error();
  };
  EXPECT_EQ(problem(one), "issued");
  EXPECT_EQ(problem({.key = other.key, .certificate = one.certificate}),
            "the authority's key does not belong to its certificate");
  EXPECT_EQ(problem({.key = "none", .certificate = one.certificate}),
            "the authority's key is not PEM, or has a password");
  EXPECT_EQ(problem({.key = one.key, .certificate = "none"}), "the authority's certificate is not PEM");
}

}  // namespace
}  // namespace moldau::tls
