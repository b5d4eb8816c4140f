#include "tls/doubts.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "tls/distinguished_name.h"
#include "tls/verify_chain.h"

namespace moldau::tls {

// The issuer that neither the node nor those who trust the same authorities could know. Null if there is none.
static const X509* last_without_issuer(const Identity& identity, const Certificates& trusted) {
  if (identity.has_root || trusted.empty()) return nullptr;
  X509* last = identity.issuers.empty() ? identity.certificate.get() : identity.issuers.back().get();
  const auto explains = [&](const CertificatePtr& each) {
    return X509_cmp(each.get(), last) == 0 || has_signed(*each, *last);
  };
  return std::ranges::any_of(trusted, explains) ? nullptr : last;
}

std::vector<std::string> doubts_about(const Settings& settings, const Identity& identity, const Certificates& trusted) {
  std::vector<std::string> doubts;
  const std::string* client_auth = settings.find("ssl.client.auth");
  const std::string trust_key = settings.name("ssl.truststore.location");
  if (client_auth != nullptr && *client_auth != "none" && trusted.empty())
    doubts.push_back(
        fmt::format("{}={}, but {} is not set: clients get in with a certificate of any authority that this machine "
                    "trusts, such as those of web sites. Set it to a file with your own authority",
                    settings.name("ssl.client.auth"), *client_auth, trust_key));
  if (const X509* last = last_without_issuer(identity, trusted))
    doubts.push_back(fmt::format(
        "{}: the issuer of {} is neither there nor in {}. If it is an intermediate authority, append its certificate, "
        "or clients that trust only the root cannot connect",
        settings.name("ssl.keystore.location"), subject_of(*last), trust_key));
  return doubts;
}

}  // namespace moldau::tls
