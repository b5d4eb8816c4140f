// Generates PEM keys and certificates for a node that has none.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace moldau::tls {

struct IssuedCertificate {
  std::string key;  // unencrypted PKCS#8
  std::string certificate;
};

struct CertificateOptions {
  std::string common_name;
  std::string organizational_unit;  // omitted from the subject if empty
  std::vector<std::string> hosts;   // subject alternative names: DNS names and IP addresses
  int32_t validity_days = 365;
};

// Generates a self-signed root CA.
[[nodiscard]] IssuedCertificate issue_root_ca(const CertificateOptions& options);
// Generates a certificate for both server and client authentication, signed by `ca`. Fails if the CA is malformed, or
// if the CA key is encrypted or does not match the CA certificate.
[[nodiscard]] result<IssuedCertificate, std::string> issue_certificate(const CertificateOptions& options,
                                                                       const IssuedCertificate& ca);
// Returns the DNS names and IP addresses in a PEM certificate's subject alternative names; empty if the certificate is
// malformed.
[[nodiscard]] std::vector<std::string> hosts_of(const std::string& certificate);

}  // namespace moldau::tls
