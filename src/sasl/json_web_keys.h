// The public keys with which an identity provider signs its tokens: a JSON Web Key Set (RFC 7517).
//
// Immutable, so that every shard may use it. Only RSA and elliptic curves: whoever verifies with a shared secret could
// also sign.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace moldau::sasl {

// How a token is signed: the `alg` of its header (RFC 7518).
enum class SignatureScheme { rsa_pkcs1, rsa_pss, ecdsa };
struct SignatureAlgorithm {
  std::string_view name;
  SignatureScheme scheme;
  const char* digest;
  std::string_view curve;  // for ecdsa
};
// Null for `none`, for shared secrets, and for what nobody knows.
[[nodiscard]] const SignatureAlgorithm* find_signature_algorithm(std::string_view name);

class JsonWebKey {
 public:
  [[nodiscard]] const std::optional<std::string>& id() const { return id_; }
  [[nodiscard]] bool suits(const SignatureAlgorithm& algorithm) const;
  // `algorithm` must suit the key.
  [[nodiscard]] bool verifies(const SignatureAlgorithm& algorithm, ByteView message, ByteView signature) const;

 private:
  friend class JsonWebKeyReader;
  std::optional<std::string> id_;
  std::string only_algorithm_;  // empty: any that fits its type
  std::string curve_;           // empty: an RSA key
  std::shared_ptr<void> key_;   // OpenSSL's EVP_PKEY
};

using JsonWebKeys = std::vector<JsonWebKey>;

// Leaves out keys that cannot verify tokens. The error is a sentence without a subject: "is not JSON".
[[nodiscard]] result<JsonWebKeys, std::string> parse_json_web_keys(std::string_view json);

}  // namespace moldau::sasl
