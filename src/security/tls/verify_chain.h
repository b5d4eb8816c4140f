// Peer certificate verification that accepts the same chains as Java.
//
// Without key identifiers (RFC 5280, 4.2.1.1), OpenSSL finds a certificate's issuer by name alone. It then mistakes a
// certificate that has its issuer's subject for self-signed, and tries only the first of two CAs with the same name.
// When OpenSSL fails, the path is therefore built from signatures and passed to OpenSSL for full validation.
// Thread-safe.
#pragma once

#include "security/tls/openssl.h"

namespace moldau::tls {

// Installs this verification in `context`. A peer that presents the `pinned` certificate is accepted without further
// checks.
void use_chain_verification(SSL_CTX& context, X509* pinned = nullptr);

// Whether `issuer`'s subject matches the certificate's issuer name and its key verifies the signature.
[[nodiscard]] bool has_signed(const X509& issuer, const X509& certificate);

}  // namespace moldau::tls
