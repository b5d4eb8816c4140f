#include "tls/cipher_suites.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <string_view>

namespace moldau::tls {

// Both AES key sizes are secure, and AES-128 is faster. Clients without AES hardware get ChaCha20
// (SSL_OP_PRIORITIZE_CHACHA).
static constexpr const char* preferred_suites =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

static bool is_of_tls_1_3(std::string_view name) { return name.starts_with("TLS_") && !name.contains("_WITH_"); }

result<void, std::string> use_cipher_suites(SSL_CTX& context, const Settings& settings) {
  const std::string_view key = "ssl.cipher.suites";
  const std::vector<std::string> names = settings.list(key);
  if (names.empty()) {
    SSL_CTX_set_ciphersuites(&context, preferred_suites);
    return {};
  }
  std::string newer;
  std::string older;
  for (const std::string& name : names) {
    const bool is_newer = is_of_tls_1_3(name);
    const std::string_view ours = is_newer ? name : std::string_view(OPENSSL_cipher_name(name.c_str()));
    if (ours == "(NONE)")
      return fail(
          fmt::format("{}: unknown cipher suite {}; use IANA names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                      settings.name(key), name));
    std::string& list = is_newer ? newer : older;
    if (!list.empty()) list += ':';
    list += ours;
  }
  ERR_clear_error();
  if (!newer.empty() && SSL_CTX_set_ciphersuites(&context, newer.c_str()) != 1)
    return fail(fmt::format("{}: OpenSSL does not support all of {}", settings.name(key), newer));
  if (!older.empty() && SSL_CTX_set_cipher_list(&context, older.c_str()) != 1)
    return fail(fmt::format("{}: OpenSSL supports none of {}, or they are insecure", settings.name(key), older));
  // Disable any version without a cipher suite. Otherwise it would be negotiated and the handshake would then fail.
  if (newer.empty()) SSL_CTX_set_max_proto_version(&context, TLS1_2_VERSION);
  if (older.empty()) SSL_CTX_set_min_proto_version(&context, TLS1_3_VERSION);
  if (SSL_CTX_get_min_proto_version(&context) > SSL_CTX_get_max_proto_version(&context))
    return fail(
        fmt::format("{}: none of the cipher suites can be used with ssl.enabled.protocols", settings.name(key)));
  return {};
}

}  // namespace moldau::tls
