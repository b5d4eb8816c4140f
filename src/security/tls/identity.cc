#include "security/tls/identity.h"

#include <fmt/format.h>
#include <openssl/asn1.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "security/tls/verify_chain.h"

namespace moldau::tls {

static std::string format_asn1_time(const ASN1_TIME* time) {
  tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02} UTC", parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday,
                     parts.tm_hour, parts.tm_min);
}

static bool is_self_signed(const X509* certificate) { return is_issuer_of(*certificate, *certificate); }

result<Identity, std::string> make_identity(KeyStore store) {
  if (!store.key)
    return fail(std::string(
        "the keystore contains no private key; append the key, or use a file with both key and certificate"));
  if (store.certificates.empty())
    return fail(std::string("the keystore contains a private key but no certificate; append the certificate chain"));
  auto& certificates = store.certificates;
  const auto leaf = std::ranges::find_if(certificates, [&](const CertificatePtr& candidate) {
    return X509_check_private_key(candidate.get(), store.key.get()) == 1;
  });
  ERR_clear_error();
  if (leaf == certificates.end())
    return fail(
        std::string("the private key does not match the certificate; use the key that the certificate was issued for"));
  Identity identity{.key = std::move(store.key), .certificate = std::move(*leaf)};
  certificates.erase(leaf);
  const ASN1_TIME* not_after = X509_get0_notAfter(identity.certificate.get());
  if (X509_cmp_current_time(not_after) < 0)
    return fail(
        fmt::format("the certificate expired on {}; get a new one from its issuer", format_asn1_time(not_after)));
  const ASN1_TIME* not_before = X509_get0_notBefore(identity.certificate.get());
  if (X509_cmp_current_time(not_before) > 0)
    return fail(fmt::format("the certificate is not valid before {}; check this machine's clock",
                            format_asn1_time(not_before)));
  identity.has_root = is_self_signed(identity.certificate.get());
  for (const X509* last = identity.certificate.get(); !identity.has_root;) {
    const auto issuer = std::ranges::find_if(
        certificates, [&](const CertificatePtr& candidate) { return is_issuer_of(*candidate, *last); });
    if (issuer == certificates.end()) break;
    identity.has_root = is_self_signed(issuer->get());
    if (identity.has_root) break;
    identity.issuers.push_back(std::move(*issuer));
    certificates.erase(issuer);
    last = identity.issuers.back().get();
  }
  return identity;
}

}  // namespace moldau::tls
