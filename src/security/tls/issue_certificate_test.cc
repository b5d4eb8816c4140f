#include "security/tls/issue_certificate.h"

#include <gtest/gtest.h>

#include "security/tls/certificates_for_test.h"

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

// An empty identifier would be malformed.
TEST(IssueCertificate, names_the_key_of_a_ca_only_if_that_has_an_identifier) {
  const auto names_key_of = [](const IssuedCertificate& ca) {
    const std::string pem = issue_certificate({.common_name = "node", .hosts = {"node"}}, ca)->certificate;
    const CertificatePtr issued(
        PEM_read_bio_X509(BioPtr(BIO_new_mem_buf(pem.c_str(), -1)).get(), nullptr, nullptr, nullptr));
    return X509_get_ext_by_NID(issued.get(), NID_authority_key_identifier, -1) >= 0;
  };
  EXPECT_TRUE(names_key_of(issue_root_ca({.common_name = "ours"})));
  const TestCertificate foreign = make_certificate({.name = {{"CN", "foreign"}}, .is_ca = true});
  EXPECT_FALSE(names_key_of({.key = foreign.key_pem(), .certificate = foreign.certificate_pem()}));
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
