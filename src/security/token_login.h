// Lets clients log in with a delegation token (KIP-48): by SCRAM with `tokenauth=true`, the token's id as their name
// and its secret as their password. They are then its owner, until it expires.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "metadata/image.h"
#include "sasl/scram.h"

namespace moldau::security {

// Null if there is no such token, if it has expired, or if `secret_key` (delegation.token.secret.key) is empty.
[[nodiscard]] std::optional<sasl::ScramUser> find_token_user(const metadata::MetadataImage& image,
                                                             const std::string& token_id, const std::string& secret_key,
                                                             int64_t now_ms);

}  // namespace moldau::security
