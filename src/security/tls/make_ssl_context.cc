#include "security/tls/make_ssl_context.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <set>

#include "base/log.h"
#include "security/tls/cipher_suites.h"
#include "security/tls/config_warnings.h"
#include "security/tls/load_stores.h"
#include "security/tls/verify_chain.h"

namespace moldau::tls {

using runtime::task;
using ConfigureResult = result<void, std::string>;

namespace {

constexpr size_t max_client_certificate_bytes = 64 << 10;
// Java rejects handshake messages larger than 32 KiB (jdk.tls.maxHandshakeMessageSize).
constexpr size_t max_ca_names_bytes = 31 << 10;

// Completes the chain from the truststore if the keystore lacks the intermediate CA. OpenSSL's automatic chain building
// is disabled because it matches by name and might present a CA that did not sign the certificate; Java rejects such a
// chain.
void add_trusted_issuer(SSL_CTX& context, const Identity& identity, const Certificates& trusted) {
  SSL_CTX_set_mode(&context, SSL_MODE_NO_AUTO_CHAIN);
  if (identity.has_root || !identity.issuers.empty()) return;
  const auto issuer = std::ranges::find_if(trusted, [&](const CertificatePtr& certificate) {
    return X509_cmp_current_time(X509_get0_notAfter(certificate.get())) > 0 &&
           is_issuer_of(*certificate, *identity.certificate);
  });
  if (issuer != trusted.end() && !is_issuer_of(**issuer, **issuer)) SSL_CTX_add1_chain_cert(&context, issuer->get());
}

ConfigureResult configure_identity(SSL_CTX& context, const Settings& settings, const std::optional<Identity>& identity,
                                   Side side) {
  const std::string key = settings.configured_key("ssl.keystore.location");
  if (!identity) {
    if (side == Side::client) return {};
    return fail(fmt::format(
        "{}: a TLS listener needs a certificate and its private key; set this to a PEM, PKCS#12 or JKS file", key));
  }
  ERR_clear_error();
  if (SSL_CTX_use_certificate(&context, identity->certificate.get()) != 1 ||
      SSL_CTX_use_PrivateKey(&context, identity->key.get()) != 1)
    return fail(fmt::format("{}: OpenSSL rejected the certificate: {}", key, take_openssl_error()));
  for (const CertificatePtr& issuer : identity->issuers) SSL_CTX_add1_chain_cert(&context, issuer.get());
  return {};
}

void configure_truststore(SSL_CTX& context, const Certificates& trusted) {
  if (trusted.empty()) {
    SSL_CTX_set_default_verify_paths(&context);
    return;
  }
  X509_STORE* store = SSL_CTX_get_cert_store(&context);
  for (const CertificatePtr& certificate : trusted) X509_STORE_add_cert(store, certificate.get());
  // As in Java, every certificate in the truststore is a trust anchor, not only self-signed ones.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
}

ConfigureResult configure_protocols(SSL_CTX& context, const Settings& settings) {
  const std::string_view key = "ssl.enabled.protocols";
  std::vector<std::string> names = settings.list(key);
  if (names.empty()) names = {"TLSv1.2", "TLSv1.3"};
  const bool has_tls12 = std::ranges::find(names, "TLSv1.2") != names.end();
  const bool has_tls13 = std::ranges::find(names, "TLSv1.3") != names.end();
  if (!has_tls12 && !has_tls13)
    return fail(fmt::format("{}: Moldau supports only TLSv1.2 and TLSv1.3; older versions are insecure",
                            settings.configured_key(key)));
  SSL_CTX_set_min_proto_version(&context, has_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(&context, has_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  return configure_cipher_suites(context, settings);
}

// Lists the trusted CA names in the CertificateRequest, so that a client with several certificates can select one (RFC
// 8446, section 4.2.4). If the names do not all fit, none are sent: a partial list would stop clients of the omitted
// CAs from presenting a certificate.
void advertise_cas(SSL_CTX& context, const Settings& settings, const Certificates& trusted) {
  const auto is_less = [](X509* a, X509* b) { return X509_subject_name_cmp(a, b) < 0; };
  std::set<X509*, decltype(is_less)> by_subject;
  size_t size_bytes = 0;
  for (const CertificatePtr& certificate : trusted)
    if (by_subject.insert(certificate.get()).second)
      size_bytes +=
          sizeof(uint16_t) + static_cast<size_t>(i2d_X509_NAME(X509_get_subject_name(certificate.get()), nullptr));
  if (size_bytes > max_ca_names_bytes)
    return log_warning(
        "{}: the subjects of its {} certificates do not fit in a TLS CertificateRequest, so none are sent. A client "
        "with several certificates may present the wrong one: trust CAs instead of individual client certificates",
        settings.configured_key("ssl.truststore.location"), trusted.size());
  for (X509* certificate : by_subject) SSL_CTX_add_client_CA(&context, certificate);
}

ConfigureResult configure_client_auth(SSL_CTX& context, const Settings& settings, const Certificates& trusted) {
  const std::string* mode = settings.find("ssl.client.auth");
  if (mode == nullptr || *mode == "none") return {};
  if (*mode != "required" && *mode != "requested")
    return fail(fmt::format("{}: {} is invalid; must be required, requested or none",
                            settings.configured_key("ssl.client.auth"), *mode));
  SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | (*mode == "required" ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), nullptr);
  SSL_CTX_set_max_cert_list(&context, max_client_certificate_bytes);
  advertise_cas(context, settings, trusted);
  return {};
}

}  // namespace

task<result<SslContextPtr, std::string>> make_ssl_context(runtime::Environment& environment, const Settings& settings,
                                                          Side side) {
  MOLDAU_CO_TRY(const std::optional<Identity> identity, co_await load_identity(environment, settings));
  MOLDAU_CO_TRY(const Certificates trusted, co_await load_truststore(environment, settings));
  ERR_clear_error();
  SslContextPtr context(SSL_CTX_new(side == Side::server ? TLS_server_method() : TLS_client_method()), SSL_CTX_free);
  if (!context) co_return fail("cannot initialize OpenSSL: " + take_openssl_error());
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                         SSL_OP_PRIORITIZE_CHACHA | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  MOLDAU_CO_CHECK(configure_protocols(*context, settings));
  MOLDAU_CO_CHECK(configure_identity(*context, settings, identity, side));
  if (identity) add_trusted_issuer(*context, *identity, trusted);
  configure_truststore(*context, trusted);
  configure_chain_verification(*context);
  if (side == Side::client) {
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
    co_return context;
  }
  MOLDAU_CO_CHECK(configure_client_auth(*context, settings, trusted));
  for (const std::string& warning : config_warnings(settings, *identity, trusted)) log_warning("{}", warning);
  // Session resumption uses stateless tickets, so no server-side cache is needed.
  constexpr unsigned char session_context[] = "moldau";
  SSL_CTX_set_session_id_context(context.get(), session_context, sizeof session_context - 1);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context.get(), 1);
  co_return context;
}

}  // namespace moldau::tls
