// Makes keys and certificates for a node that has none, as PEM text.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace moldau::tls {

struct IssuedCertificate {
  std::string key;  // PKCS#8, without a password
  std::string certificate;
};

struct CertificateOptions {
  std::string common_name;
  std::string unit;                // the organizational unit; empty: none
  std::vector<std::string> hosts;  // names and addresses that it is valid for
  int32_t days = 365;
};

// The root of trust for clients. It signs itself.
[[nodiscard]] IssuedCertificate issue_authority(const CertificateOptions& options);
// For a server that also connects to others, signed by `authority`. The error is the end of a sentence: the authority
// is malformed, or its key has a password or does not belong to its certificate.
[[nodiscard]] result<IssuedCertificate, std::string> issue_certificate(const CertificateOptions& options,
                                                                       const IssuedCertificate& authority);
// The names and addresses that a PEM certificate is valid for; none if it is malformed.
[[nodiscard]] std::vector<std::string> hosts_of(const std::string& certificate);

}  // namespace moldau::tls
