// Verification of a peer's certificates that accepts what Java accepts.
//
// Without key identifiers (RFC 5280, 4.2.1.1), OpenSSL finds a certificate's issuer by name alone. So it takes a
// certificate with the subject of its issuer for self-signed, and of two authorities with one name it tries only the
// first. Where OpenSSL fails, the path is therefore built by signatures, and OpenSSL validates that one in full. Any
// thread.
#pragma once

#include "tls/openssl.h"

namespace moldau::tls {

// Has `context` verify peers in this way. A peer that has the `pinned` certificate needs nothing else.
void use_chain_verification(SSL_CTX& context, X509* pinned = nullptr);

// Whether `issuer` has the name of the certificate's issuer, and its key has signed the certificate.
[[nodiscard]] bool has_signed(const X509& issuer, const X509& certificate);

}  // namespace moldau::tls
