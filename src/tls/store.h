// Key and trust stores: PEM, PKCS#12 and JKS, told apart by their content, because Java writes PKCS#12 into .jks files
// too.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "tls/openssl.h"

namespace moldau::tls {

struct StoreError {
  enum class Kind : uint8_t { malformed, wrong_store_password, wrong_key_password };
  Kind kind = Kind::malformed;
  std::string detail;  // the end of a sentence, such as "the password is wrong"; no secret
};

using Certificates = std::vector<CertificatePtr>;

// The first private key of a store, and the certificates that stand with it. Without a key: null and what there is.
struct KeyStore {
  KeyPtr key;
  Certificates certificates;
};

struct StorePasswords {
  std::string_view store;
  std::string_view key;  // empty: that of the store
};

using KeyStoreResult = result<KeyStore, StoreError>;
[[nodiscard]] KeyStoreResult read_key_store(ByteView bytes, const StorePasswords& passwords);
// PEM may stand on one line, as in a properties file.
[[nodiscard]] KeyStoreResult read_pem_keys(std::string_view text, std::string_view key_password);
[[nodiscard]] KeyStoreResult read_pkcs12_keys(ByteView bytes, const StorePasswords& passwords);
[[nodiscard]] KeyStoreResult read_jks_keys(ByteView bytes, const StorePasswords& passwords);

// Those that Java takes for trusted: of a private key's certificates only the first, not its issuers.
using TrustResult = result<Certificates, StoreError>;
[[nodiscard]] TrustResult read_trust_store(ByteView bytes, std::string_view password);
[[nodiscard]] TrustResult read_pem_trust(std::string_view text);
[[nodiscard]] TrustResult read_pkcs12_trust(ByteView bytes, std::string_view password);
[[nodiscard]] TrustResult read_jks_trust(ByteView bytes, std::string_view password);

}  // namespace moldau::tls
