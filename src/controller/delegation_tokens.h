// Delegation tokens (KIP-48): requests become records and responses, as in Kafka's DelegationTokenControlManager.
//
// Free functions without state: the tokens are in the image. Principals are texts such as "User:alice", as in the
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

// From the keys delegation.token.*.
struct TokenRules {
  std::string secret_key;  // empty: there are no tokens
  int64_t max_lifetime_ms = 604'800'000;
  int64_t expiry_time_ms = 86'400'000;
  // Of all tokens. Creating one needs no ACL, so an owner gets only a quarter. Beyond either: POLICY_VIOLATION.
  int64_t max_bytes = INT64_MAX;
};
[[nodiscard]] TokenRules token_rules(const metadata::ConfigMap& given);

struct TokenCaller {
  std::string principal;
  int64_t now_ms = 0;  // by the wall clock
};

// The request names the owner and the renewers; the caller is the owner if it names none.
[[nodiscard]] Answer<protocol::CreateDelegationTokenResponse> create_token(
    const metadata::MetadataImage& image, const protocol::CreateDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenRules& rules, const Uuid& new_id);
[[nodiscard]] Answer<protocol::RenewDelegationTokenResponse> renew_token(
    const metadata::MetadataImage& image, const protocol::RenewDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenRules& rules);
[[nodiscard]] Answer<protocol::ExpireDelegationTokenResponse> expire_token(
    const metadata::MetadataImage& image, const protocol::ExpireDelegationTokenRequest& request,
    const TokenCaller& caller, const TokenRules& rules);

// Removes what has expired.
[[nodiscard]] metadata::MetadataRecords remove_expired_tokens(const metadata::MetadataImage& image, int64_t now_ms);

}  // namespace moldau::controller
