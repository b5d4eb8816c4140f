#include "security/tls/verify_chain.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

namespace moldau::tls {
namespace {

// How many of the peer's certificates are considered; matches Java's jdk.tls.maxCertificateChainLength.
constexpr int max_searched_certificates = 10;

// A certification path, ordered from a certificate up to a trust anchor.
using CertificatePath = std::vector<std::shared_ptr<X509>>;

std::shared_ptr<X509> share_certificate(X509* certificate) {
  X509_up_ref(certificate);
  return {certificate, X509_free};
}

bool is_valid_now(const X509& certificate) {
  return X509_cmp_current_time(X509_get0_notBefore(&certificate)) < 0 &&
         X509_cmp_current_time(X509_get0_notAfter(&certificate)) > 0;
}

// Returns a currently valid truststore certificate that signed `certificate`, or null if there is none.
std::shared_ptr<X509> find_trusted_issuer(X509_STORE_CTX& context, const X509& certificate) {
  STACK_OF(X509)* const candidates = X509_STORE_CTX_get1_certs(&context, X509_get_issuer_name(&certificate));
  std::shared_ptr<X509> found;
  for (int i = 0; i < sk_X509_num(candidates) && found == nullptr; ++i)
    if (X509* candidate = sk_X509_value(candidates, i);
        is_valid_now(*candidate) && is_issuer_of(*candidate, certificate))
      found = share_certificate(candidate);
  sk_X509_pop_free(candidates, X509_free);
  return found;
}

// Returns a path from the peer's certificate to a trust anchor; empty if there is none. Searches downward from the
// trust anchors, so that signatures are verified only with trusted keys: a peer could otherwise supply a key that makes
// verification very slow.
CertificatePath find_certificate_path(X509_STORE_CTX& context) {
  X509* const leaf = X509_STORE_CTX_get0_cert(&context);
  std::vector<X509*> pending{leaf};
  const STACK_OF(X509)* const presented = X509_STORE_CTX_get0_untrusted(&context);
  for (int i = 0; i < std::min(sk_X509_num(presented), max_searched_certificates); ++i)
    if (X509* candidate = sk_X509_value(presented, i);
        candidate != leaf && X509_check_ca(candidate) == 1 && is_valid_now(*candidate))
      pending.push_back(candidate);
  std::vector<CertificatePath> paths;
  std::erase_if(pending, [&](X509* certificate) {
    std::shared_ptr<X509> issuer = find_trusted_issuer(context, *certificate);
    if (issuer == nullptr) return false;
    paths.push_back({share_certificate(certificate), std::move(issuer)});
    return true;
  });
  for (size_t i = 0; i < paths.size(); ++i) {
    const CertificatePath issuer_path = paths[i];
    if (issuer_path.front().get() == leaf) return issuer_path;
    std::erase_if(pending, [&](X509* certificate) {
      if (!is_issuer_of(*issuer_path.front(), *certificate)) return false;
      CertificatePath& path = paths.emplace_back(issuer_path);
      path.insert(path.begin(), share_certificate(certificate));
      return true;
    });
  }
  return {};
}

// OpenSSL has no API to validate a given path. However, if OpenSSL has no certificates from which to build a path, it
// reports the missing issuer to this callback and then validates whatever chain the callback supplies. The callback
// does not override any later errors.
int supply_certificate_path(int is_ok, X509_STORE_CTX* context) {
  const auto& path = *static_cast<const CertificatePath*>(X509_STORE_CTX_get_app_data(context));
  STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(context);
  const int error = X509_STORE_CTX_get_error(context);
  const bool lacks_issuer =
      error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT || error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY;
  if (is_ok == 1 || !lacks_issuer || sk_X509_num(chain) != 1) return is_ok;
  for (size_t i = 1; i < path.size(); ++i)
    if (X509_add_cert(chain, path[i].get(), X509_ADD_FLAG_UP_REF) != 1) return 0;
  X509_STORE_CTX_set_error(context, X509_V_OK);
  return 1;
}

// Returns X509_V_OK or the verification error. `original` supplies the purpose, host name and security level to check.
int validate_certificate_path(X509_STORE_CTX& original, CertificatePath& path) {
  const std::unique_ptr<X509_STORE_CTX, Free<X509_STORE_CTX_free>> context(X509_STORE_CTX_new());
  if (context == nullptr || X509_STORE_CTX_init(context.get(), nullptr, path.front().get(), nullptr) != 1 ||
      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(context.get()), X509_STORE_CTX_get0_param(&original)) != 1 ||
      X509_STORE_CTX_set_app_data(context.get(), &path) != 1)
    return X509_V_ERR_OUT_OF_MEM;
  X509_STORE_CTX_set_verify_cb(context.get(), supply_certificate_path);
  if (X509_verify_cert(context.get()) == 1) return X509_V_OK;
  const int error = X509_STORE_CTX_get_error(context.get());
  return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
}

int verify_peer_chain(X509_STORE_CTX* context, void* pinned) {
  if (pinned != nullptr && X509_cmp(X509_STORE_CTX_get0_cert(context), static_cast<X509*>(pinned)) == 0) return 1;
  ERR_set_mark();
  bool is_valid = X509_verify_cert(context) == 1;
  if (CertificatePath path = is_valid ? CertificatePath{} : find_certificate_path(*context); !path.empty()) {
    const int error = validate_certificate_path(*context, path);
    X509_STORE_CTX_set_error(context, error);
    is_valid = error == X509_V_OK;
  }
  ERR_pop_to_mark();  // otherwise SSL_get_error() would report the failed attempts as a connection error
  return is_valid ? 1 : 0;
}

}  // namespace

void configure_chain_verification(SSL_CTX& context, X509* pinned) {
  SSL_CTX_set_cert_verify_callback(&context, verify_peer_chain, pinned);
}

bool is_issuer_of(const X509& issuer, const X509& certificate) {
  if (X509_NAME_cmp(X509_get_subject_name(&issuer), X509_get_issuer_name(&certificate)) != 0) return false;
  EVP_PKEY* const key = X509_get0_pubkey(&issuer);
  ERR_set_mark();
  const bool is_signed = key != nullptr && X509_verify(const_cast<X509*>(&certificate), key) == 1;
  ERR_pop_to_mark();
  return is_signed;
}

}  // namespace moldau::tls
