// Keystores and truststores in PEM, PKCS#12 and JKS format. The format is detected from the content, because Java also
// writes PKCS#12 to .jks files.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/openssl.h"

namespace moldau::tls {

struct StoreError {
  enum class Kind : uint8_t { malformed, wrong_store_password, wrong_key_password };
  Kind kind = Kind::malformed;
  std::string detail;  // a message fragment such as "the password is wrong"; never contains a secret
};

using Certificates = std::vector<CertificatePtr>;

// A store's first private key and its certificates. If the store has no key, `key` is null and all certificates are
// included.
struct KeyStore {
  KeyPtr key;
  Certificates certificates;
};

struct StorePasswords {
  std::string_view store;
  std::string_view key;  // empty: use the store password
};

using KeyStoreResult = result<KeyStore, StoreError>;
[[nodiscard]] KeyStoreResult read_key_store(ByteView bytes, const StorePasswords& passwords);
// The PEM may be on a single line, as in a properties file.
[[nodiscard]] KeyStoreResult read_pem_key_store(std::string_view text, std::string_view key_password);
[[nodiscard]] KeyStoreResult read_pkcs12_key_store(ByteView bytes, const StorePasswords& passwords);
[[nodiscard]] KeyStoreResult read_jks_key_store(ByteView bytes, const StorePasswords& passwords);

// The certificates that Java would trust. For a private key entry, that is only the leaf certificate, not its issuers.
using TrustStoreResult = result<Certificates, StoreError>;
[[nodiscard]] TrustStoreResult read_trust_store(ByteView bytes, std::string_view password);
[[nodiscard]] TrustStoreResult read_pem_trust_store(std::string_view text);
[[nodiscard]] TrustStoreResult read_pkcs12_trust_store(ByteView bytes, std::string_view password);
[[nodiscard]] TrustStoreResult read_jks_trust_store(ByteView bytes, std::string_view password);

}  // namespace moldau::tls
