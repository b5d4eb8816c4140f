// GetTelemetrySubscriptions and PushTelemetry (KIP-714): clients fetch their metrics subscription and push the metrics.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "protocol/compression.h"
#include "protocol/messages/get_telemetry_subscriptions_request.h"
#include "protocol/messages/push_telemetry_request.h"
#include "protocol/messages/push_telemetry_response.h"
#include "telemetry/otlp.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;

static constexpr size_t max_decompression_ratio = 16;  // maximum decompression ratio

static telemetry::Client client_of(const RequestContext& context, const Uuid& instance_id) {
  return {.instance_id = instance_id,
          .client_id = context.client_id.substr(0, telemetry::max_client_text_bytes),
          .software_name = context.connection.software_name,
          .software_version = context.connection.software_version,
          .address = context.connection.peer.host,
          .port = context.connection.peer.port};
}

// Calls `action(telemetry, now_ms)` on shard 0, which owns the telemetry state, and returns the result.
template <class Action>
static auto with_telemetry(Broker& broker, Action action) {
  runtime::Shard& shard = broker.replicas.first_shard().shard;
  return runtime::call_on(
      shard, [&broker, &shard, action] { return runtime::ready(action(broker.telemetry, shard.now_ms())); });
}

task<Reply> handle_get_telemetry_subscriptions(RequestContext& context, Gate<ApiKey::get_telemetry_subscriptions>) {
  MOLDAU_DECODE(GetTelemetrySubscriptionsRequest, request, context);
  const bool is_new = request.client_instance_id.is_zero();
  const telemetry::Client client = client_of(
      context, is_new ? runtime::random_uuid(context.broker.replicas.environment) : request.client_instance_id);
  const metadata::MetadataImagePtr image = context.image();
  co_return make_reply(context, co_await with_telemetry(context.broker, [&](auto& telemetry, int64_t now_ms) {
                         return telemetry.get_subscriptions(client, *image, now_ms);
                       }));
}

static result<telemetry::Report, std::string> read_report(const protocol::PushTelemetryRequest& request,
                                                          size_t max_push_bytes) {
  if (request.metrics.empty()) return telemetry::Report{};
  const auto codec = static_cast<protocol::Codec>(request.compression_type);
  const auto bytes = protocol::decompress(codec, request.metrics, max_push_bytes * max_decompression_ratio);
  if (!bytes) return fail(std::string(bytes.error().message));
  return telemetry::decode_otlp(*bytes, telemetry::max_metrics_per_client);
}

// Decodes and stores pushed metrics; runs on shard 0. Only one push is decoded at a time, because any client may push
// without authorization and could otherwise occupy the worker threads that appends need.
static task<ErrorCode> store_report(Broker& broker, const telemetry::Client& client,
                                    const protocol::PushTelemetryRequest& request) {
  const runtime::Mutex::Guard lock = co_await broker.telemetry_decode_mutex.lock();
  result<telemetry::Report, std::string> report = telemetry::Report{};
  co_await broker.replicas.environment.run_off_shard(
      [&] { report = read_report(request, static_cast<size_t>(broker.config.network.telemetry_max_bytes)); });
  if (!report) {
    log_debug("client {} pushed invalid metrics: {}", client.client_id, report.error());
    co_return ErrorCode::invalid_record;
  }
  broker.telemetry.store(client.instance_id, std::move(*report));
  co_return ErrorCode::none;
}

task<Reply> handle_push_telemetry(RequestContext& context, Gate<ApiKey::push_telemetry>) {
  MOLDAU_DECODE(PushTelemetryRequest, request, context);
  protocol::PushTelemetryResponse response;
  if (request.client_instance_id == zero_uuid || request.client_instance_id == metadata_topic_id) {
    response.error_code = ErrorCode::invalid_request;
    co_return make_reply(context, response);
  }
  const telemetry::Client client = client_of(context, request.client_instance_id);
  const telemetry::PushRequestInfo push{.subscription_id = request.subscription_id,
                                        .compression_type = request.compression_type,
                                        .size_bytes = request.metrics.size(),
                                        .is_terminating = request.terminating};
  const metadata::MetadataImagePtr image = context.image();
  response.error_code = co_await with_telemetry(context.broker, [&](auto& telemetry, int64_t now_ms) {
    return telemetry.validate_push(client, push, *image, now_ms);
  });
  if (response.error_code != ErrorCode::none) co_return make_reply(context, response);
  response.error_code = co_await runtime::call_on(context.broker.replicas.first_shard().shard,
                                                  [&] { return store_report(context.broker, client, request); });
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
