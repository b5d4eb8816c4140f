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
  std::string unit;                // the organizational unit; empty: none
  std::vector<std::string> hosts;  // subject alternative names: DNS names and IP addresses
  int32_t days = 365;
};

// Generates a self-signed root CA.
[[nodiscard]] IssuedCertificate issue_authority(const CertificateOptions& options);
// Generates a certificate for both server and client authentication, signed by `authority`. The error is a message
// fragment: the CA is malformed, or its key is encrypted or does not match its certificate.
[[nodiscard]] result<IssuedCertificate, std::string> issue_certificate(const CertificateOptions& options,
                                                                       const IssuedCertificate& authority);
// The DNS names and IP addresses in a PEM certificate's subject alternative names; empty if it is malformed.
[[nodiscard]] std::vector<std::string> hosts_of(const std::string& certificate);

}  // namespace moldau::tls
