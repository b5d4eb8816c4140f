#include "security/login/token_login.h"

#include <algorithm>

#include "security/sasl/delegation_token.h"

namespace moldau::security {

std::optional<sasl::ScramUser> find_token_user(const metadata::MetadataImage& image, const std::string& token_id,
                                               const std::string& secret_key, int64_t now_ms) {
  const metadata::DelegationToken* token = image.delegation_tokens.find(token_id);
  if (secret_key.empty() || token == nullptr) return std::nullopt;
  const int64_t expires_at_ms = std::min(token->expiration_timestamp_ms, token->max_timestamp_ms);
  if (expires_at_ms < now_ms) return std::nullopt;
  return sasl::ScramUser{.identity = {.user = token->owner.substr(token->owner.find(':') + 1),
                                      .expires_at_ms = expires_at_ms,
                                      .is_token_authenticated = true,
                                      .token_id = token_id},
                         .keys = {},
                         .password = sasl::token_password(secret_key, token_id)};
}

}  // namespace moldau::security
