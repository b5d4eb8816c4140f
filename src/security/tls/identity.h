// A TLS identity: a private key, its certificate, and the issuer chain.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "security/tls/store.h"

namespace moldau::tls {

struct Identity {
  KeyPtr key;
  CertificatePtr certificate;
  Certificates issuers;   // in chain order, excluding the self-signed root
  bool has_root = false;  // whether the store also contained the root
};

// Selects the certificate that matches the store's key, and builds its issuer chain. Fails if there is no key or no
// matching certificate, or if the certificate is outside its validity period. The caller prepends the store's location
// to the error.
[[nodiscard]] result<Identity, std::string> make_identity(KeyStore store);

}  // namespace moldau::tls
