// Translates ssl.cipher.suites from the IANA names that Java uses to OpenSSL's configuration.
#pragma once

#include "base/result.h"
#include "security/tls/openssl.h"
#include "security/tls/settings.h"

namespace moldau::tls {

// Must be called after the TLS protocol versions have been set on `context`. Errors include the config key.
[[nodiscard]] result<void, std::string> configure_cipher_suites(SSL_CTX& context, const Settings& settings);

}  // namespace moldau::tls
