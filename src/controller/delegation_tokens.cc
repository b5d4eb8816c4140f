#include "controller/delegation_tokens.h"

#include <algorithm>
#include <utility>

#include "metadata/section_sizes.h"
#include "sasl/delegation_token.h"

namespace moldau::controller {

using metadata::DelegationToken;
using metadata::MetadataImage;
using protocol::ErrorCode;

namespace {

constexpr int16_t first_level_with_tokens = 14;  // 3.6-IV2
constexpr size_t longest_name = 1000;            // of a principal name
constexpr size_t most_renewers = 100;

// Both arguments must be non-negative.
int64_t later_by(int64_t now_ms, int64_t duration_ms) {
  return duration_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + duration_ms;
}

bool has_expired(const DelegationToken& token, int64_t now_ms) {
  return token.max_timestamp_ms < now_ms || token.expiration_timestamp_ms < now_ms;
}

ErrorCode reason_against_tokens(const MetadataImage& image, const TokenRules& rules) {
  if (rules.secret_key.empty()) return ErrorCode::delegation_token_auth_disabled;
  if (image.metadata_version().level < first_level_with_tokens) return ErrorCode::unsupported_version;
  return ErrorCode::none;
}

protocol::DelegationTokenRecord record_of(const DelegationToken& token, int64_t expiration_ms) {
  return {.owner = token.owner,
          .requester = token.requester,
          .renewers = token.renewers,
          .issue_timestamp = token.issue_timestamp_ms,
          .max_timestamp = token.max_timestamp_ms,
          .expiration_timestamp = expiration_ms,
          .token_id = token.token_id,
          .unknown_tagged_fields = {}};
}

// Renew and expire requests identify a token by its HMAC. Only its owner and its renewers may send them.
result<const DelegationToken*, ErrorCode> find_token(const MetadataImage& image, ByteView hmac,
                                                     const TokenCaller& caller, const TokenRules& rules) {
  if (const ErrorCode error = reason_against_tokens(image, rules); error != ErrorCode::none) return fail(error);
  for (const auto& [id, token] : image.delegation_tokens) {
    if (!sasl::equal_in_constant_time(sasl::token_hmac(rules.secret_key, id), hmac)) continue;
    if (token.owner != caller.principal && std::ranges::find(token.renewers, caller.principal) == token.renewers.end())
      return fail(ErrorCode::delegation_token_owner_mismatch);
    return &token;
  }
  return fail(ErrorCode::delegation_token_not_found);
}

bool has_room_for(const DelegationToken& token, const MetadataImage& image, const TokenRules& rules) {
  int64_t bytes = metadata::stored_bytes(token);
  if (image.section_bytes[metadata::Section::tokens] + bytes > rules.max_bytes) return false;
  for (const auto& [id, other] : image.delegation_tokens)
    if (other.owner == token.owner) bytes += metadata::stored_bytes(other);
  return bytes <= rules.max_bytes / 4;
}

template <class Response>
Answer<Response> refuse_token(ErrorCode error) {
  Answer<Response> answer;
  answer.response.error_code = error;
  return answer;
}

}  // namespace

TokenRules token_rules(const metadata::ConfigMap& given) {
  return {.secret_key = metadata::node_text(given, "delegation.token.secret.key"),
          .max_lifetime_ms = metadata::node_integer(given, "delegation.token.max.lifetime.ms"),
          .expiry_time_ms = metadata::node_integer(given, "delegation.token.expiry.time.ms")};
}

Answer<protocol::CreateDelegationTokenResponse> create_token(const MetadataImage& image,
                                                             const protocol::CreateDelegationTokenRequest& request,
                                                             const TokenCaller& caller, const TokenRules& rules,
                                                             const Uuid& new_id) {
  auto refused = refuse_token<protocol::CreateDelegationTokenResponse>(reason_against_tokens(image, rules));
  if (refused.response.error_code != ErrorCode::none) return refused;

  // Tokens are metadata records, which every node keeps in memory, so their size is limited.
  const auto is_too_long = [](const std::string& name) { return name.size() > longest_name; };
  if (request.renewers.size() > most_renewers || is_too_long(request.owner_principal_name.value_or("")) ||
      std::ranges::any_of(request.renewers, is_too_long,
                          &protocol::CreateDelegationTokenRequest::CreatableRenewers::principal_name)) {
    refused.response.error_code = ErrorCode::invalid_request;
    return refused;
  }

  DelegationToken token{.owner = caller.principal,
                        .requester = caller.principal,
                        .renewers = {},
                        .issue_timestamp_ms = caller.now_ms,
                        .max_timestamp_ms = 0,
                        .expiration_timestamp_ms = 0,
                        .token_id = new_id.to_string()};
  if (request.owner_principal_name && !request.owner_principal_name->empty()) {
    // Token authentication always yields a User principal, so the owner must be one.
    if (request.owner_principal_type != "User") {
      refused.response.error_code = ErrorCode::invalid_principal_type;
      return refused;
    }
    token.owner = "User:" + *request.owner_principal_name;
  }
  for (const auto& renewer : request.renewers) {
    if (renewer.principal_type != "User") {
      refused.response.error_code = ErrorCode::invalid_principal_type;
      return refused;
    }
    token.renewers.push_back(renewer.principal_type + ":" + renewer.principal_name);
  }
  if (!has_room_for(token, image, rules))
    return refuse_token<protocol::CreateDelegationTokenResponse>(ErrorCode::policy_violation);
  const int64_t lifetime_ms =
      request.max_lifetime_ms > 0 ? std::min(request.max_lifetime_ms, rules.max_lifetime_ms) : rules.max_lifetime_ms;
  token.max_timestamp_ms = later_by(caller.now_ms, lifetime_ms);
  token.expiration_timestamp_ms = std::min(token.max_timestamp_ms, later_by(caller.now_ms, rules.expiry_time_ms));

  Answer<protocol::CreateDelegationTokenResponse> answer;
  answer.response.issue_timestamp_ms = token.issue_timestamp_ms;
  answer.response.expiry_timestamp_ms = token.expiration_timestamp_ms;
  answer.response.max_timestamp_ms = token.max_timestamp_ms;
  answer.response.token_id = token.token_id;
  answer.response.hmac = sasl::token_hmac(rules.secret_key, token.token_id);
  answer.records.push_back({record_of(token, token.expiration_timestamp_ms), 0});
  return answer;
}

Answer<protocol::RenewDelegationTokenResponse> renew_token(const MetadataImage& image,
                                                           const protocol::RenewDelegationTokenRequest& request,
                                                           const TokenCaller& caller, const TokenRules& rules) {
  using Response = protocol::RenewDelegationTokenResponse;
  const auto token = find_token(image, request.hmac, caller, rules);
  if (!token) return refuse_token<Response>(token.error());
  if (has_expired(**token, caller.now_ms)) return refuse_token<Response>(ErrorCode::delegation_token_expired);
  const int64_t period_ms =
      request.renew_period_ms > 0 ? std::min(request.renew_period_ms, rules.expiry_time_ms) : rules.expiry_time_ms;
  Answer<Response> answer;
  answer.response.expiry_timestamp_ms = std::min((*token)->max_timestamp_ms, later_by(caller.now_ms, period_ms));
  answer.records.push_back({record_of(**token, answer.response.expiry_timestamp_ms), 0});
  return answer;
}

Answer<protocol::ExpireDelegationTokenResponse> expire_token(const MetadataImage& image,
                                                             const protocol::ExpireDelegationTokenRequest& request,
                                                             const TokenCaller& caller, const TokenRules& rules) {
  using Response = protocol::ExpireDelegationTokenResponse;
  const auto token = find_token(image, request.hmac, caller, rules);
  if (!token) return refuse_token<Response>(token.error());
  Answer<Response> answer;
  if (request.expiry_time_period_ms < 0) {  // expire immediately
    answer.response.expiry_timestamp_ms = caller.now_ms;
    answer.records.push_back({protocol::RemoveDelegationTokenRecord{(*token)->token_id, {}}, 0});
    return answer;
  }
  if (has_expired(**token, caller.now_ms)) return refuse_token<Response>(ErrorCode::delegation_token_expired);
  answer.response.expiry_timestamp_ms =
      std::min((*token)->max_timestamp_ms, later_by(caller.now_ms, request.expiry_time_period_ms));
  answer.records.push_back({record_of(**token, answer.response.expiry_timestamp_ms), 0});
  return answer;
}

metadata::MetadataRecords remove_expired_tokens(const MetadataImage& image, int64_t now_ms) {
  metadata::MetadataRecords records;
  for (const auto& [id, token] : image.delegation_tokens)
    if (has_expired(token, now_ms) && records.size() < max_records_per_request)
      records.push_back({protocol::RemoveDelegationTokenRecord{id, {}}, 0});
  return records;
}

}  // namespace moldau::controller
