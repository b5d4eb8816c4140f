#include "security/tls/config_warnings.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "security/tls/distinguished_name.h"
#include "security/tls/verify_chain.h"

namespace moldau::tls {

// Returns the chain's last certificate if its issuer is in neither the keystore nor the truststore; otherwise null.
static const X509* find_certificate_with_missing_issuer(const Identity& identity, const Certificates& trusted) {
  if (identity.has_root || trusted.empty()) return nullptr;
  X509* last = identity.issuers.empty() ? identity.certificate.get() : identity.issuers.back().get();
  const auto is_trust_anchor = [&](const CertificatePtr& candidate) {
    return X509_cmp(candidate.get(), last) == 0 || is_issuer_of(*candidate, *last);
  };
  return std::ranges::any_of(trusted, is_trust_anchor) ? nullptr : last;
}

std::vector<std::string> config_warnings(const Settings& settings, const Identity& identity,
                                         const Certificates& trusted) {
  std::vector<std::string> warnings;
  const std::string* client_auth = settings.find("ssl.client.auth");
  const std::string truststore_key = settings.configured_key("ssl.truststore.location");
  if (client_auth != nullptr && *client_auth != "none" && trusted.empty())
    warnings.push_back(
        fmt::format("{}={}, but {} is not set: clients can authenticate with a certificate from any CA that this "
                    "machine trusts, including public CAs. Set it to a truststore that contains your own CA",
                    settings.configured_key("ssl.client.auth"), *client_auth, truststore_key));
  if (const X509* last = find_certificate_with_missing_issuer(identity, trusted))
    warnings.push_back(
        fmt::format("{}: the issuer of {} is neither in the keystore nor in {}. If it is an intermediate CA, append "
                    "its certificate; otherwise clients that trust only the root CA cannot connect",
                    settings.configured_key("ssl.keystore.location"), subject_of(*last), truststore_key));
  return warnings;
}

}  // namespace moldau::tls
