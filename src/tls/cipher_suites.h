// ssl.cipher.suites: Java's names, which are those of the standards, for OpenSSL.
#pragma once

#include "base/result.h"
#include "tls/openssl.h"
#include "tls/settings.h"

namespace moldau::tls {

// To be called after the versions of the protocol are set. The error names the key.
[[nodiscard]] result<void, std::string> use_cipher_suites(SSL_CTX& context, const Settings& settings);

}  // namespace moldau::tls
