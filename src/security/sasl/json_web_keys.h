// A JSON Web Key Set (JWKS, RFC 7517): the public keys that verify an identity provider's tokens.
//
// A key set is immutable, so any shard may use it. Only RSA and elliptic curve keys are supported, because a verifier
// with a symmetric key could also forge tokens.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::sasl {

// A token's signature algorithm: its `alg` header (RFC 7518).
enum class SignatureScheme { rsa_pkcs1, rsa_pss, ecdsa };
struct SignatureAlgorithm {
  std::string_view name;
  SignatureScheme scheme;
  const char* digest;
  std::string_view curve;  // for ecdsa
};
// Returns null for `none`, HMAC algorithms and unknown names.
[[nodiscard]] const SignatureAlgorithm* find_signature_algorithm(std::string_view name);

class JsonWebKey {
 public:
  [[nodiscard]] const std::optional<std::string>& id() const { return id_; }
  [[nodiscard]] bool supports(const SignatureAlgorithm& algorithm) const;
  // Returns whether `signature` is valid for `message`. The key must support `algorithm`.
  [[nodiscard]] bool verify(const SignatureAlgorithm& algorithm, ByteView message, ByteView signature) const;

 private:
  friend class JsonWebKeyReader;
  std::optional<std::string> id_;
  std::string required_algorithm_;  // the key's `alg`; if empty, any algorithm for this key type
  std::string curve_;               // empty for an RSA key
  std::shared_ptr<void> key_;       // OpenSSL's EVP_PKEY
};

using JsonWebKeys = std::vector<JsonWebKey>;

// Parses a JWKS, skipping keys that cannot verify tokens. The error is a fragment such as "is not JSON", to which the
// caller prepends the JWKS URL.
[[nodiscard]] result<JsonWebKeys, std::string> parse_json_web_keys(std::string_view json);

}  // namespace moldau::sasl
