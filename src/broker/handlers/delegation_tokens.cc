// Delegation tokens (KIP-48): time-limited shared secrets that let other processes authenticate as the token owner.
//
// As in Kafka, token requests are not allowed from unauthenticated clients or from clients that authenticated with a
// token. Permission to renew or expire a token comes from the principals listed in the token, not from ACLs.
#include "controller/delegation_tokens.h"

#include <algorithm>
#include <set>

#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "protocol/messages/describe_delegation_token_request.h"
#include "protocol/messages/describe_delegation_token_response.h"
#include "security/sasl/delegation_token.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;

static constexpr int64_t no_token_timestamp = -1;

static std::string principal_string(std::string_view type, std::string_view name) {
  return std::string(type) + ":" + std::string(name);
}
static std::string principal_string(const security::Principal& principal) {
  return principal_string(principal.type, principal.name);
}

// Unauthenticated clients may not manage tokens, because they all share the ANONYMOUS principal. Token-authenticated
// clients may not either, because they could extend their own access indefinitely.
static bool allows_token_requests(const security::Principal& principal) {
  return principal != security::Principal{} && !principal.is_token_authenticated;
}

// Runs a token operation on this node's controller. Brokers forward token requests to the active controller before they
// reach this point.
template <class Response, class TokenOperation>
static task<Response> run_token_operation(RequestContext& context, TokenOperation operation) {
  controller::TokenConfig config = controller::token_config(context.broker.replicas.static_config);
  config.max_bytes = static_cast<int64_t>(context.shard.memory_plan.delegation_tokens_bytes);
  const controller::TokenCaller caller{principal_string(context.connection.principal),
                                       context.broker.replicas.environment.wall_clock_ms()};
  Response response;
  const ErrorCode error = co_await context.broker.controller.run_locally(
      context.version, [&](const controller::Controller& controller, const controller::RequestContext&) {
        auto outcome = operation(*controller.image(), caller, config);
        response = std::move(outcome.response);
        return std::move(outcome.records);
      });
  if (error != ErrorCode::none) response = Response{.error_code = error};
  context.connection.failed_with_not_controller = error == ErrorCode::not_controller;
  co_return response;
}

task<Reply> handle_create_delegation_token(RequestContext& context, Gate<ApiKey::create_delegation_token> gate) {
  MOLDAU_DECODE(CreateDelegationTokenRequest, request, context);
  const security::Principal& requester = context.connection.principal;
  security::Principal owner = requester;
  if (request.owner_principal_name && !request.owner_principal_name->empty())
    owner = {.type = request.owner_principal_type.value_or(""), .name = *request.owner_principal_name};

  protocol::CreateDelegationTokenResponse response{.issue_timestamp_ms = no_token_timestamp,
                                                   .expiry_timestamp_ms = no_token_timestamp,
                                                   .max_timestamp_ms = no_token_timestamp};
  if (!allows_token_requests(requester)) {
    response.error_code = ErrorCode::delegation_token_request_not_allowed;
  } else if (owner != requester &&
             !gate.may<security::Operation::create_tokens, security::ResourceType::user>(principal_string(owner))) {
    response.error_code = ErrorCode::delegation_token_authorization_failed;
  } else {
    const Uuid id = runtime::random_uuid(context.broker.replicas.environment);
    response = co_await run_token_operation<protocol::CreateDelegationTokenResponse>(
        context, [&](const auto& image, const auto& caller, const auto& config) {
          return controller::create_token(image, request, caller, config, id);
        });
  }
  response.principal_type = owner.type;
  response.principal_name = owner.name;
  response.token_requester_principal_type = requester.type;
  response.token_requester_principal_name = requester.name;
  co_return make_reply(context, response);
}

task<Reply> handle_renew_delegation_token(RequestContext& context, Gate<ApiKey::renew_delegation_token> gate) {
  gate.assert_no_checks_required();
  MOLDAU_DECODE(RenewDelegationTokenRequest, request, context);
  using Response = protocol::RenewDelegationTokenResponse;
  if (!allows_token_requests(context.connection.principal))
    co_return make_reply(context, Response{.error_code = ErrorCode::delegation_token_request_not_allowed,
                                           .expiry_timestamp_ms = no_token_timestamp});
  co_return make_reply(context, co_await run_token_operation<Response>(
                                    context, [&](const auto& image, const auto& caller, const auto& config) {
                                      return controller::renew_token(image, request, caller, config);
                                    }));
}

task<Reply> handle_expire_delegation_token(RequestContext& context, Gate<ApiKey::expire_delegation_token> gate) {
  gate.assert_no_checks_required();
  MOLDAU_DECODE(ExpireDelegationTokenRequest, request, context);
  using Response = protocol::ExpireDelegationTokenResponse;
  if (!allows_token_requests(context.connection.principal))
    co_return make_reply(context, Response{.error_code = ErrorCode::delegation_token_request_not_allowed,
                                           .expiry_timestamp_ms = no_token_timestamp});
  co_return make_reply(context, co_await run_token_operation<Response>(
                                    context, [&](const auto& image, const auto& caller, const auto& config) {
                                      return controller::expire_token(image, request, caller, config);
                                    }));
}

// --- DescribeDelegationToken ---

using DescribedToken = protocol::DescribeDelegationTokenResponse::DescribedDelegationToken;

static void set_principal(std::string_view text, std::string& type, std::string& name) {
  const size_t colon = std::min(text.find(':'), text.size());
  type = text.substr(0, colon);
  name = text.substr(std::min(colon + 1, text.size()));
}

static DescribedToken describe_token(const metadata::DelegationToken& token, const std::string& secret_key) {
  DescribedToken description{.issue_timestamp = token.issue_timestamp_ms,
                             .expiry_timestamp = token.expiration_timestamp_ms,
                             .max_timestamp = token.max_timestamp_ms,
                             .token_id = token.token_id,
                             .hmac = sasl::token_hmac(secret_key, token.token_id)};
  set_principal(token.owner, description.principal_type, description.principal_name);
  set_principal(token.requester, description.token_requester_principal_type,
                description.token_requester_principal_name);
  for (const std::string& renewer : token.renewers) {
    auto& entry = description.renewers.emplace_back();
    set_principal(renewer, entry.principal_type, entry.principal_name);
  }
  return description;
}

static bool token_lists_any_principal(const metadata::DelegationToken& token, const std::set<std::string>& principals) {
  const auto matches = [&principals](const std::string& principal) { return principals.contains(principal); };
  return matches(token.owner) || matches(token.requester) || std::ranges::any_of(token.renewers, matches);
}

task<Reply> handle_describe_delegation_token(RequestContext& context, Gate<ApiKey::describe_delegation_token> gate) {
  MOLDAU_DECODE(DescribeDelegationTokenRequest, request, context);
  protocol::DescribeDelegationTokenResponse response;
  const std::string secret_key = controller::token_config(context.broker.replicas.static_config).secret_key;
  if (!allows_token_requests(context.connection.principal))
    response.error_code = ErrorCode::delegation_token_request_not_allowed;
  else if (secret_key.empty())
    response.error_code = ErrorCode::delegation_token_auth_disabled;
  if (response.error_code != ErrorCode::none) co_return make_reply(context, response);

  const std::set caller{principal_string(context.connection.principal)};
  std::set<std::string> owners;
  if (request.owners)
    for (const auto& owner : *request.owners)
      owners.insert(principal_string(owner.principal_type, owner.principal_name));
  using enum security::Operation;
  const metadata::MetadataImagePtr image = context.image();
  for (const auto& [id, token] : image->delegation_tokens)
    if ((!request.owners || token_lists_any_principal(token, owners)) &&
        (token_lists_any_principal(token, caller) ||
         gate.may<describe, security::ResourceType::delegation_token>(id, false) ||
         gate.may<describe_tokens, security::ResourceType::user>(token.owner, false)))
      response.tokens.push_back(describe_token(token, secret_key));
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
