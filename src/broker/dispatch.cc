#include "broker/dispatch.h"

#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/metered_request.h"
#include "broker/process_sasl_token.h"
#include "broker/reply.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/node_identity.h"
#include "replicas/directories/directory_set.h"

namespace moldau::broker {

using protocol::ApiKey;
using runtime::task;

bool can_pipeline_request(ByteView frame) {
  if (frame.size() < sizeof(int16_t)) return false;
  const auto key = load_be<int16_t>(frame.data());
  return key == static_cast<int16_t>(ApiKey::produce) || key == static_cast<int16_t>(ApiKey::fetch);
}

static Reply reject(RejectionKind kind, std::string detail) {
  Reply reply;
  reply.rejection = Rejection{kind, std::move(detail)};
  return reply;
}

// Whether a broker forwards this API's requests to the controller unchanged. Config changes are the exception, because
// the receiving node handles part of them; see handlers/alter_configs.cc.
static bool is_forwarded_unchanged(const protocol::ApiInfo& api) {
  return api.is_forwarded && api.key != ApiKey::alter_configs && api.key != ApiKey::incremental_alter_configs;
}

// Forwards a request to the active controller in an Envelope (KIP-590). The controller authorizes the client and
// returns a complete response, including the header.
static task<Reply> forward(RequestContext& context, ByteView frame) {
  auto response = co_await context.broker.controller.forward(
      {.frame = frame, .principal = &context.connection.principal, .client_host = context.connection.peer.host});
  if (!response)
    co_return reject(RejectionKind::unanswered,
                     fmt::format("cannot forward {} to the controller: {}",
                                 protocol::api_info(static_cast<ApiKey>(context.api_key)).name,
                                 protocol::error_message(response.error())));
  protocol::Writer writer;
  writer.int32(static_cast<int32_t>(response->size()));
  writer.raw(*response);
  Reply reply;
  reply.frame = writer.take();
  co_return reply;
}

// After SaslHandshake version 0, SASL tokens are exchanged without Kafka headers.
static task<Reply> handle_raw_sasl_token(Broker& broker, ApiShard& shard, ClientConnection& connection,
                                         ByteView token) {
  const auto progress = co_await process_sasl_token(broker, shard, connection, token);
  Reply reply;
  reply.close_connection = !progress;
  if (!progress) co_return reply;
  protocol::Writer writer;
  writer.int32(static_cast<int32_t>(progress->challenge.size()));
  writer.raw(progress->challenge);
  reply.frame = writer.take();
  co_return reply;
}

// `reader` is at the client id in the request header.
static void record_expired_session(RequestContext& context, protocol::Reader& reader) {
  context.client_id = reader.nullable_string(false, true).value_or("");
  bool is_without_acks = false;
  if (context.api_key == static_cast<int16_t>(ApiKey::produce)) {
    const bool is_flexible = protocol::api_info(ApiKey::produce).request_header_version(context.version) >= 2;
    std::vector<protocol::TaggedField> ignored;
    if (is_flexible) reader.unknown_tagged_fields(ignored);
    const bool has_transactional_id = reader.nullable_string(is_flexible, true).has_value();
    is_without_acks = !has_transactional_id && reader.int16() == 0 && !reader.failed();
  }
  context.shard.notable_clients.record(describe_client(
      context, is_without_acks ? ClientBehavior::session_expired_without_acks : ClientBehavior::session_expired));
}

static Reply reject_unauthenticated(RequestContext& context, protocol::Reader& reader) {
  const ClientConnection& connection = context.connection;
  const std::string_view name = protocol::api_info(static_cast<ApiKey>(context.api_key)).name;
  if (context.api_key == static_cast<int16_t>(ApiKey::api_versions) && connection.sasl->is_authenticating()) {
    protocol::ApiVersionsResponse response;
    response.error_code = protocol::ErrorCode::illegal_sasl_state;
    context.version = 0;  // the only version that every client can parse
    Reply reply = make_reply(context, response);
    reply.close_connection = true;
    return reply;
  }
  if (connection.sasl->is_expired(context.received_us)) {
    record_expired_session(context, reader);
    return reject(
        RejectionKind::authentication,
        fmt::format("received {} after the SASL session expired; clients must re-authenticate before it expires",
                    name));
  }
  return reject(RejectionKind::authentication,
                fmt::format("received {} before SASL authentication, which listener {} requires: set security.protocol "
                            "and sasl.mechanism in the client",
                            name, connection.listener_name));
}

static bool is_allowed_while_unformatted(ApiKey key) {
  return key == ApiKey::api_versions || key == ApiKey::sasl_handshake || key == ApiKey::sasl_authenticate ||
         key == ApiKey::describe_cluster;
}

// A broker that cannot write its metadata log does not learn that it has been fenced, and would go on naming itself as
// a leader. Without a response, the client asks another broker.
static bool would_misdirect_client(const RequestContext& context) {
  const auto key = static_cast<ApiKey>(context.api_key);
  return (key == ApiKey::metadata || key == ApiKey::find_coordinator) &&
         context.broker.replicas.directories->metadata_directory().state() == replicas::DirectoryState::hung &&
         context.image()->brokers.size() > 1;
}

// A node says that it is one, uses a listener for nodes, and has ClusterAction. Without an authorizer anybody can claim
// that, but can also delete the quotas that it would escape. A forwarded request is its client's.
static bool is_from_node(const RequestContext& context) {
  const ClientConnection& connection = context.connection;
  if (connection.software_name != protocol::node_software_name || connection.is_forwarded) return false;
  return (connection.role == ListenerRole::controller ||
          connection.listener_name == context.broker.config.network.inter_broker_listener_name) &&
         context.shard.authorizer->is_granted(
             caller_of(connection),
             {security::Operation::cluster_action, security::ResourceType::cluster, security::cluster_name, false});
}

task<Reply> serve_request(Broker& broker, ApiShard& shard, ClientConnection& connection, ByteView frame,
                          std::shared_ptr<void> frame_owner) {
  broker.refresh(shard);
  RequestContext context{
      .broker = broker, .shard = shard, .connection = connection, .frame_owner = std::move(frame_owner)};
  context.received_us = shard.shard.now_us();
  const int64_t started_us = shard.shard.read_clock_us();

  if (connection.sasl != nullptr && connection.sasl->expects_raw_token())
    co_return co_await handle_raw_sasl_token(broker, shard, connection, frame);
  protocol::Reader reader(frame);
  context.api_key = reader.int16();
  context.version = reader.int16();
  context.correlation_id = reader.int32();
  if (reader.failed())
    co_return reject(RejectionKind::header,
                     fmt::format("the frame ({} bytes) is too short for a request header", frame.size()));

  const ApiHandler& handler = find_handler(context.api_key, connection.role);
  if (handler.handle == nullptr)
    co_return reject(RejectionKind::unknown_api, fmt::format("unknown or unsupported API key {}", context.api_key));
  if (connection.sasl != nullptr &&
      !connection.sasl->may_send(static_cast<ApiKey>(context.api_key), context.received_us))
    co_return reject_unauthenticated(context, reader);
  if (broker.is_unformatted && !is_allowed_while_unformatted(static_cast<ApiKey>(context.api_key)))
    co_return reject(RejectionKind::unanswered, "this node has not joined a cluster yet");
  if (would_misdirect_client(context))
    co_return reject(RejectionKind::unanswered,
                     "the disk with this node's metadata log is hung, so its metadata is stale");
  // ApiVersions responds to any version, because clients use it to discover the supported versions (KIP-511).
  const bool is_api_versions = context.api_key == static_cast<int16_t>(ApiKey::api_versions);
  if (!handler.versions.contains(context.version) && !is_api_versions)
    co_return reject(RejectionKind::unsupported_version,
                     fmt::format("unsupported version {} of {}; versions {} to {} are supported", context.version,
                                 handler.name, handler.versions.min, handler.versions.max));

  context.client_id = reader.nullable_string(false, true).value_or("");
  const protocol::ApiInfo& api = protocol::api_info(static_cast<ApiKey>(context.api_key));
  if (api.request_header_version(context.version) >= 2) {
    std::vector<protocol::TaggedField> ignored;
    reader.unknown_tagged_fields(ignored);
  }
  if (reader.failed())
    co_return reject(RejectionKind::header, fmt::format("malformed request header: {}", reader.error().to_string()));
  context.body = reader.rest();
  connection.is_node = is_from_node(context);

  const bool should_forward =
      is_forwarded_unchanged(api) && connection.role == ListenerRole::broker && broker.controller.is_remote();
  task<Reply> serve = should_forward                     ? forward(context, frame)
                      : is_describe_or_list_api(api.key) ? shard.describe_limiter.run(handler.handle(context))
                                                         : handler.handle(context);
  const bool is_intercepted = broker.intercept && !connection.is_node && connection.role == ListenerRole::broker;
  task<Reply> work = is_intercepted ? broker.intercept(context, std::move(serve)) : std::move(serve);
  // Quotas apply only after authentication. Otherwise an unauthenticated client could consume another client's quota,
  // or fill memory with quota state for arbitrary client ids.
  const bool is_authenticated = connection.sasl == nullptr || connection.sasl->is_authenticated();
  const bool has_quotas =
      is_authenticated && !shard.image()->client_quotas.empty() && !api.is_cluster_action && !connection.is_node;
  auto reply = has_quotas ? co_await serve_with_quotas(context, std::move(work)) : co_await std::move(work);
  ApiMetrics& metrics = shard.api_metrics(context.api_key);
  metrics.latency->record_us(shard.shard.read_clock_us() - started_us);
  metrics.requests->add();
  co_return reply;
}

}  // namespace moldau::broker
