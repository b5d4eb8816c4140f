// Signs JSON Web Tokens, with which a client asks an identity provider for an access token (RFC 7523).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "sasl/json_web_keys.h"

namespace moldau::sasl {

// `header` and `claims` are JSON objects, and `header` must name `algorithm`. The key is in PEM, encrypted if there is
// a passphrase. The error is a sentence without a subject, about the key.
[[nodiscard]] result<std::string, std::string> sign_jwt(std::string_view header, std::string_view claims,
                                                        const SignatureAlgorithm& algorithm,
                                                        std::string_view private_key, const std::string& passphrase);

}  // namespace moldau::sasl
