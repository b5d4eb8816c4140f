// Signs the JWT assertions that a client exchanges for access tokens at an identity provider (RFC 7523).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "security/sasl/json_web_keys.h"

namespace moldau::sasl {

// Returns the signed JWT. `header` and `claims` are JSON objects, and `header` must specify `algorithm`. `private_key`
// is PEM, encrypted if there is a passphrase. The error is a fragment such as "cannot be used for signing", to which
// the caller prepends the key's file name.
[[nodiscard]] result<std::string, std::string> sign_jwt(std::string_view header, std::string_view claims,
                                                        const SignatureAlgorithm& algorithm,
                                                        std::string_view private_key, const std::string& passphrase);

}  // namespace moldau::sasl
