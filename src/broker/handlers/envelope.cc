// Envelope (KIP-590): a broker forwards a request to the active controller, along with the client's principal and
// address. The inner request is authorized as the client, not as the broker.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "broker/api_handlers.h"
#include "broker/dispatch.h"
#include "broker/reply.h"
#include "protocol/messages/default_principal_data.h"
#include "protocol/messages/envelope_request.h"
#include "protocol/messages/envelope_response.h"

namespace moldau::broker {

using protocol::ErrorCode;

namespace {

std::optional<security::Principal> read_principal(const std::optional<Bytes>& bytes) {
  if (!bytes) return std::nullopt;
  protocol::Reader reader(*bytes);
  const int16_t version = reader.int16();
  if (reader.failed() || !protocol::DefaultPrincipalData::valid_versions.contains(version)) return std::nullopt;
  auto principal_data = protocol::decode<protocol::DefaultPrincipalData>(reader, version);
  if (!principal_data) return std::nullopt;
  return security::Principal{.type = std::move(principal_data->type),
                             .name = std::move(principal_data->name),
                             .is_token_authenticated = principal_data->token_authenticated};
}

// Formats a binary IPv4 or IPv6 address. Returns null for any other length.
std::optional<std::string> read_host(ByteView address) {
  if (address.size() == 4) {
    const auto part = [&](size_t i) { return std::to_integer<int>(address[i]); };
    return fmt::format("{}.{}.{}.{}", part(0), part(1), part(2), part(3));
  }
  if (address.size() != 16) return std::nullopt;
  std::vector<uint16_t> groups;
  for (size_t i = 0; i < address.size(); i += sizeof(uint16_t)) groups.push_back(load_be<uint16_t>(&address[i]));
  return fmt::format("{:x}", fmt::join(groups, ":"));
}

bool may_be_forwarded(ByteView request) {
  if (request.size() < sizeof(int16_t)) return false;
  const protocol::ApiInfo* api = protocol::find_api(load_be<int16_t>(request.data()));
  return api != nullptr && api->is_forwarded;
}

}  // namespace

runtime::task<Reply> handle_envelope(RequestContext& context, Gate<ApiKey::envelope> gate) {
  MOLDAU_DECODE(EnvelopeRequest, request, context);
  protocol::EnvelopeResponse response;
  auto principal = read_principal(request.request_principal);
  auto host = read_host(request.client_host_address);
  if (!gate.may_on_cluster<security::Operation::cluster_action>())
    response.error_code = ErrorCode::cluster_authorization_failed;
  else if (!principal)
    response.error_code = ErrorCode::principal_deserialization_failure;
  else if (!host || !may_be_forwarded(request.request_data))
    response.error_code = ErrorCode::invalid_request;
  if (response.error_code != ErrorCode::none) co_return make_reply(context, response);

  ClientConnection client = context.connection;
  client.principal = std::move(*principal);
  client.peer = {std::move(*host), 0};
  client.sasl = nullptr;  // the SASL session belongs to the forwarding broker
  client.is_forwarded = true;
  client.failed_with_not_controller = false;
  const auto bytes = std::make_shared<Bytes>(std::move(request.request_data));
  const Reply reply = co_await serve_request(context.broker, context.shard, client, *bytes, bytes);
  if (client.failed_with_not_controller)
    response.error_code = ErrorCode::not_controller;  // the broker retries on the active controller
  else if (reply.rejection)
    response.error_code = ErrorCode::unsupported_version;  // the broker then closes the client's connection
  else
    response.response_data = Bytes(reply.frame.begin() + sizeof(int32_t), reply.frame.end());
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
