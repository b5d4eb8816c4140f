// Common code for group member requests. Each request targets one group and requires READ permission on that group.
#pragma once

#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "groups/error_responses.h"

namespace moldau::broker {

[[nodiscard]] inline groups::Call make_group_call(const RequestContext& context,
                                                  protocol::ResponseBudget* budget = nullptr) {
  return {.version = context.version,
          .client_id = context.client_id,
          .client_host = "/" + context.connection.peer.host,
          .memory_alarm = context.broker.replicas.environment.memory_alarm(),
          .budget = budget};
}

// The maximum id length of a group that stores offsets. The length is limited because the group id is repeated in every
// committed offset, tombstone and metric series. Kafka has no such limit.
inline constexpr size_t max_stored_group_id_bytes = 1000;
inline constexpr const char* share_group_id_too_long = "A share group id must not exceed 1000 bytes.";

// Maps a group id to its ACL resource, for use with Gate::filter_authorized.
[[nodiscard]] inline std::optional<security::Resource> group_resource(const std::string& group_id) {
  return security::Resource{security::ResourceType::group, group_id};
}

// Sends the request to the coordinator of the group that `access` authorizes.
[[nodiscard]] inline runtime::task<result<groups::Response, protocol::ErrorCode>> call_coordinator(
    const RequestContext& context, security::Authorized access, groups::Request request) {
  return context.broker.groups.submit(access, make_group_call(context), std::move(request));
}

// Authorizes a member's request, sends it to the group coordinator, and builds the response.
template <class Response, protocol::ApiKey api, class Request>
runtime::task<Reply> serve_group_member_request(RequestContext& context, security::Gate<api> gate, Request request) {
  using security::Operation;
  using security::ResourceType;
  const auto reject = [&context](protocol::ErrorCode error) {
    return make_reply(
        context, std::get<Response>(groups::make_error_response(groups::Request(Request{}), context.version, error)));
  };
  const std::string group_id = request.group_id;
  const auto access = gate.template may<Operation::read, ResourceType::group>(group_id);
  if (!access) co_return reject(protocol::ErrorCode::group_authorization_failed);
  auto response = co_await call_coordinator(context, *access, std::move(request));
  if (!response) co_return reject(response.error());
  co_return make_reply(context, std::get<Response>(*response));
}

}  // namespace moldau::broker
