#include "security/tls/cipher_suites.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <string_view>

namespace moldau::tls {

// Both AES key sizes are secure, and AES-128 is faster. Clients without AES hardware get ChaCha20
// (SSL_OP_PRIORITIZE_CHACHA).
static constexpr const char* preferred_suites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

static bool is_tls13_suite(std::string_view name) { return name.starts_with("TLS_") && !name.contains("_WITH_"); }

result<void, std::string> configure_cipher_suites(SSL_CTX& context, const Settings& settings) {
  const std::string_view key = "ssl.cipher.suites";
  const std::vector<std::string> names = settings.list(key);
  if (names.empty()) {
    SSL_CTX_set_ciphersuites(&context, preferred_suites);
    return {};
  }
  std::string tls13_suites;
  std::string tls12_suites;
  for (const std::string& name : names) {
    const bool is_tls13 = is_tls13_suite(name);
    const std::string_view openssl_name = is_tls13 ? name : std::string_view(OPENSSL_cipher_name(name.c_str()));
    if (openssl_name == "(NONE)")
      return fail(
          fmt::format("{}: unknown cipher suite {}; use IANA names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                      settings.configured_key(key), name));
    std::string& list = is_tls13 ? tls13_suites : tls12_suites;
    if (!list.empty()) list += ':';
    list += openssl_name;
  }
  ERR_clear_error();
  if (!tls13_suites.empty() && SSL_CTX_set_ciphersuites(&context, tls13_suites.c_str()) != 1)
    return fail(fmt::format("{}: OpenSSL does not support all of {}", settings.configured_key(key), tls13_suites));
  if (!tls12_suites.empty() && SSL_CTX_set_cipher_list(&context, tls12_suites.c_str()) != 1)
    return fail(fmt::format("{}: OpenSSL supports none of {}, or they are insecure", settings.configured_key(key),
                            tls12_suites));
  // Disable any TLS version for which no cipher suite is configured. Otherwise that version could be negotiated, and
  // the handshake would then fail.
  if (tls13_suites.empty()) SSL_CTX_set_max_proto_version(&context, TLS1_2_VERSION);
  if (tls12_suites.empty()) SSL_CTX_set_min_proto_version(&context, TLS1_3_VERSION);
  if (SSL_CTX_get_min_proto_version(&context) > SSL_CTX_get_max_proto_version(&context))
    return fail(fmt::format("{}: none of the cipher suites can be used with ssl.enabled.protocols",
                            settings.configured_key(key)));
  return {};
}

}  // namespace moldau::tls
