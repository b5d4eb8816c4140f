#include "controller/delegation_tokens.h"

#include <algorithm>
#include <utility>

#include "metadata/section_sizes.h"
#include "security/sasl/delegation_token.h"

namespace moldau::controller {

using metadata::DelegationToken;
using metadata::MetadataImage;
using protocol::ErrorCode;

namespace {

constexpr int16_t first_level_with_tokens = 14;  // 3.6-IV2
constexpr size_t max_principal_name_bytes = 1000;
constexpr size_t max_renewers = 100;

// Both arguments must be non-negative.
int64_t saturating_add_ms(int64_t now_ms, int64_t duration_ms) {
  return duration_ms > INT64_MAX - now_ms ? INT64_MAX : now_ms + duration_ms;
}

bool has_expired(const DelegationToken& token, int64_t now_ms) {
  return token.max_timestamp_ms < now_ms || token.expiration_timestamp_ms < now_ms;
}

ErrorCode check_tokens_enabled(const MetadataImage& image, const TokenConfig& config) {
  if (config.secret_key.empty()) return ErrorCode::delegation_token_auth_disabled;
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

// Renew and expire requests identify a token by its HMAC. Only the token's owner and renewers may send these requests.
result<const DelegationToken*, ErrorCode> find_token(const MetadataImage& image, ByteView hmac,
                                                     const TokenCaller& caller, const TokenConfig& config) {
  if (const ErrorCode error = check_tokens_enabled(image, config); error != ErrorCode::none) return fail(error);
  for (const auto& [id, token] : image.delegation_tokens) {
    if (!sasl::equal_in_constant_time(sasl::token_hmac(config.secret_key, id), hmac)) continue;
    if (token.owner != caller.principal && std::ranges::find(token.renewers, caller.principal) == token.renewers.end())
      return fail(ErrorCode::delegation_token_owner_mismatch);
    return &token;
  }
  return fail(ErrorCode::delegation_token_not_found);
}

bool has_room_for(const DelegationToken& token, const MetadataImage& image, const TokenConfig& config) {
  int64_t bytes = metadata::stored_bytes(token);
  if (image.section_bytes[metadata::Section::tokens] + bytes > config.max_bytes) return false;
  for (const auto& [id, other] : image.delegation_tokens)
    if (other.owner == token.owner) bytes += metadata::stored_bytes(other);
  return bytes <= config.max_bytes / 4;
}

template <class Response>
ControllerResult<Response> token_error(ErrorCode error) {
  ControllerResult<Response> outcome;
  outcome.response.error_code = error;
  return outcome;
}

}  // namespace

TokenConfig token_config(const metadata::ConfigMap& configs) {
  return {.secret_key = metadata::node_value<"delegation.token.secret.key">(configs),
          .max_lifetime_ms = metadata::node_value<"delegation.token.max.lifetime.ms">(configs),
          .expiry_time_ms = metadata::node_value<"delegation.token.expiry.time.ms">(configs)};
}

ControllerResult<protocol::CreateDelegationTokenResponse> create_token(
    const MetadataImage& image, const protocol::CreateDelegationTokenRequest& request, const TokenCaller& caller,
    const TokenConfig& config, const Uuid& new_id) {
  auto rejected = token_error<protocol::CreateDelegationTokenResponse>(check_tokens_enabled(image, config));
  if (rejected.response.error_code != ErrorCode::none) return rejected;

  // Tokens are metadata records, which every node keeps in memory, so their size is limited.
  const auto is_too_long = [](const std::string& name) { return name.size() > max_principal_name_bytes; };
  if (request.renewers.size() > max_renewers || is_too_long(request.owner_principal_name.value_or("")) ||
      std::ranges::any_of(request.renewers, is_too_long,
                          &protocol::CreateDelegationTokenRequest::CreatableRenewers::principal_name)) {
    rejected.response.error_code = ErrorCode::invalid_request;
    return rejected;
  }

  DelegationToken token{.owner = caller.principal,
                        .requester = caller.principal,
                        .renewers = {},
                        .issue_timestamp_ms = caller.now_ms,
                        .max_timestamp_ms = 0,
                        .expiration_timestamp_ms = 0,
                        .token_id = new_id.to_string()};
  if (request.owner_principal_name && !request.owner_principal_name->empty()) {
    // Token authentication always yields a User principal, so the owner must have the principal type User.
    if (request.owner_principal_type != "User") {
      rejected.response.error_code = ErrorCode::invalid_principal_type;
      return rejected;
    }
    token.owner = "User:" + *request.owner_principal_name;
  }
  for (const auto& renewer : request.renewers) {
    if (renewer.principal_type != "User") {
      rejected.response.error_code = ErrorCode::invalid_principal_type;
      return rejected;
    }
    token.renewers.push_back(renewer.principal_type + ":" + renewer.principal_name);
  }
  if (!has_room_for(token, image, config))
    return token_error<protocol::CreateDelegationTokenResponse>(ErrorCode::policy_violation);
  const int64_t lifetime_ms =
      request.max_lifetime_ms > 0 ? std::min(request.max_lifetime_ms, config.max_lifetime_ms) : config.max_lifetime_ms;
  token.max_timestamp_ms = saturating_add_ms(caller.now_ms, lifetime_ms);
  token.expiration_timestamp_ms =
      std::min(token.max_timestamp_ms, saturating_add_ms(caller.now_ms, config.expiry_time_ms));

  ControllerResult<protocol::CreateDelegationTokenResponse> outcome;
  outcome.response.issue_timestamp_ms = token.issue_timestamp_ms;
  outcome.response.expiry_timestamp_ms = token.expiration_timestamp_ms;
  outcome.response.max_timestamp_ms = token.max_timestamp_ms;
  outcome.response.token_id = token.token_id;
  outcome.response.hmac = sasl::token_hmac(config.secret_key, token.token_id);
  outcome.records.push_back({record_of(token, token.expiration_timestamp_ms), 0});
  return outcome;
}

ControllerResult<protocol::RenewDelegationTokenResponse> renew_token(
    const MetadataImage& image, const protocol::RenewDelegationTokenRequest& request, const TokenCaller& caller,
    const TokenConfig& config) {
  using Response = protocol::RenewDelegationTokenResponse;
  const auto token = find_token(image, request.hmac, caller, config);
  if (!token) return token_error<Response>(token.error());
  if (has_expired(**token, caller.now_ms)) return token_error<Response>(ErrorCode::delegation_token_expired);
  const int64_t period_ms =
      request.renew_period_ms > 0 ? std::min(request.renew_period_ms, config.expiry_time_ms) : config.expiry_time_ms;
  ControllerResult<Response> outcome;
  outcome.response.expiry_timestamp_ms =
      std::min((*token)->max_timestamp_ms, saturating_add_ms(caller.now_ms, period_ms));
  outcome.records.push_back({record_of(**token, outcome.response.expiry_timestamp_ms), 0});
  return outcome;
}

ControllerResult<protocol::ExpireDelegationTokenResponse> expire_token(
    const MetadataImage& image, const protocol::ExpireDelegationTokenRequest& request, const TokenCaller& caller,
    const TokenConfig& config) {
  using Response = protocol::ExpireDelegationTokenResponse;
  const auto token = find_token(image, request.hmac, caller, config);
  if (!token) return token_error<Response>(token.error());
  ControllerResult<Response> outcome;
  if (request.expiry_time_period_ms < 0) {  // expire immediately
    outcome.response.expiry_timestamp_ms = caller.now_ms;
    outcome.records.push_back({protocol::RemoveDelegationTokenRecord{(*token)->token_id, {}}, 0});
    return outcome;
  }
  if (has_expired(**token, caller.now_ms)) return token_error<Response>(ErrorCode::delegation_token_expired);
  outcome.response.expiry_timestamp_ms =
      std::min((*token)->max_timestamp_ms, saturating_add_ms(caller.now_ms, request.expiry_time_period_ms));
  outcome.records.push_back({record_of(**token, outcome.response.expiry_timestamp_ms), 0});
  return outcome;
}

metadata::MetadataRecords remove_expired_tokens(const MetadataImage& image, int64_t now_ms) {
  metadata::MetadataRecords records;
  for (const auto& [id, token] : image.delegation_tokens)
    if (has_expired(token, now_ms) && records.size() < max_records_per_request)
      records.push_back({protocol::RemoveDelegationTokenRecord{id, {}}, 0});
  return records;
}

}  // namespace moldau::controller
