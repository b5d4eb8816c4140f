// Peer certificate verification that accepts the same chains as Java.
//
// Without key identifiers (RFC 5280, section 4.2.1.1), OpenSSL finds a certificate's issuer by name alone. It then
// treats a certificate with the same subject as its issuer as self-signed, and tries only the first of two CAs with the
// same name. So when OpenSSL's verification fails, this code builds the certification path by checking signatures, and
// passes that path to OpenSSL for full validation. Thread-safe.
#pragma once

#include "security/tls/openssl.h"

namespace moldau::tls {

// Installs this verification in `context`. A peer that presents the `pinned` certificate is accepted without further
// checks.
void configure_chain_verification(SSL_CTX& context, X509* pinned = nullptr);

// Whether `issuer`'s subject matches the certificate's issuer name and its key verifies the signature.
[[nodiscard]] bool is_issuer_of(const X509& issuer, const X509& certificate);

}  // namespace moldau::tls
