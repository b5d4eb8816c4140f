// Delegation token authentication (KIP-48): SCRAM with the `tokenauth=true` extension, the token id as the username and
// its HMAC as the password. The client acts as the token's owner until the token expires.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metadata/image.h"
#include "security/sasl/scram.h"

namespace moldau::security {

// Returns the token's SCRAM user, or nullopt if the token does not exist or has expired, or if `secret_key`
// (delegation.token.secret.key) is empty.
[[nodiscard]] std::optional<sasl::ScramUser> find_token_user(const metadata::MetadataImage& image,
                                                             const std::string& token_id, const std::string& secret_key,
                                                             int64_t now_ms);

}  // namespace moldau::security
