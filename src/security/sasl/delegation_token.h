// A delegation token's HMAC (KIP-48). The HMAC is derived from the token id and delegation.token.secret.key, so nodes
// do not need to store it.
#pragma once

#include <string>
#include <string_view>

#include "base/base64.h"
#include "security/sasl/crypto.h"

namespace moldau::sasl {

[[nodiscard]] inline Bytes token_hmac(std::string_view secret_key, std::string_view token_id) {
  return hmac(Digest::sha512, as_bytes(secret_key), as_bytes(token_id));
}

// The token's SCRAM password. The username is the token id.
[[nodiscard]] inline std::string token_password(std::string_view secret_key, std::string_view token_id) {
  return to_base64(token_hmac(secret_key, token_id));
}

}  // namespace moldau::sasl
