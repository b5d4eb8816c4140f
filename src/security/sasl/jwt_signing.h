// Signs the JWT assertions that a client exchanges for access tokens at an identity provider (RFC 7523).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "security/sasl/json_web_keys.h"

namespace moldau::sasl {

// `header` and `claims` are JSON objects, and `header` must specify `algorithm`. The key is PEM, encrypted if there is
// a passphrase. The error is a message about the key, without its subject.
[[nodiscard]] result<std::string, std::string> sign_jwt(std::string_view header, std::string_view claims,
                                                        const SignatureAlgorithm& algorithm,
                                                        std::string_view private_key, const std::string& passphrase);

}  // namespace moldau::sasl
