// What one side of a connection proves who it is with: a private key, its certificate, and those of the issuers.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "tls/store.h"

namespace moldau::tls {

struct Identity {
  KeyPtr key;
  CertificatePtr certificate;
  Certificates issuers;   // in order, without the one that signed itself
  bool has_root = false;  // whether the store had that one too
};

// Picks the certificate that belongs to the store's key, and the chain of its issuers. The error is the end of a
// sentence: no key, no certificate that fits it, expired.
[[nodiscard]] result<Identity, std::string> make_identity(KeyStore store);

}  // namespace moldau::tls
