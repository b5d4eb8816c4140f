// Delegation tokens (KIP-48): turns requests into records and responses, like Kafka's DelegationTokenControlManager.
//
// Stateless free functions: the tokens are stored in the image. Principals are strings such as "User:alice", as in the
// records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "controller/controller.h"
#include "metadata/config/config_map.h"
#include "protocol/messages/create_delegation_token_request.h"
#include "protocol/messages/create_delegation_token_response.h"
#include "protocol/messages/expire_delegation_token_request.h"
#include "protocol/messages/expire_delegation_token_response.h"
#include "protocol/messages/renew_delegation_token_request.h"
#include "protocol/messages/renew_delegation_token_response.h"

namespace moldau::controller {

// The delegation.token.* configs.
struct TokenConfig {
  std::string secret_key;  // empty: tokens are disabled
  int64_t max_lifetime_ms = 604'800'000;
  int64_t expiry_time_ms = 86'400'000;
  // Limit on the total size of all tokens. Creating a token needs no ACL, so each owner may use only a quarter of this
  // limit. Exceeding the total or per-owner limit returns POLICY_VIOLATION.
  int64_t max_bytes = INT64_MAX;
};
[[nodiscard]] TokenConfig token_config(const metadata::ConfigMap& configs);

struct TokenCaller {
  std::string principal;
  int64_t now_ms = 0;  // wall-clock time
};

// Creates a token with the owner and renewers specified in the request. The owner defaults to the caller.
[[nodiscard]] ControllerResult<protocol::CreateDelegationTokenResponse> create_token(
    const metadata::MetadataImage& image, const protocol::CreateDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenConfig& config, const Uuid& new_id);
[[nodiscard]] ControllerResult<protocol::RenewDelegationTokenResponse> renew_token(
    const metadata::MetadataImage& image, const protocol::RenewDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenConfig& config);
[[nodiscard]] ControllerResult<protocol::ExpireDelegationTokenResponse> expire_token(
    const metadata::MetadataImage& image, const protocol::ExpireDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenConfig& config);

// Returns records that remove expired tokens, at most max_records_per_request per call.
[[nodiscard]] metadata::MetadataRecords remove_expired_tokens(const metadata::MetadataImage& image, int64_t now_ms);

}  // namespace moldau::controller
