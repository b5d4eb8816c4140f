// DescribeConfigs: the configs of topics, brokers, groups and client metrics, with their sources (KIP-226).
#include "metadata/config/describe_configs.h"

#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/config_access.h"
#include "broker/reply.h"

namespace moldau::broker {

using protocol::DescribeConfigsResponse;

// Fails the resources with INVALID_REQUEST and `reason`, or with an authorization error if `reason` is null.
static DescribeConfigsResponse reject_resources(const auto& resources, const char* reason) {
  DescribeConfigsResponse response;
  for (const auto& resource : resources) {
    auto& result = response.results.emplace_back();
    result.error_code =
        reason != nullptr ? protocol::ErrorCode::invalid_request : config_authorization_error(resource.resource_type);
    result.error_message = reason != nullptr ? reason : protocol::error_message(result.error_code);
    result.resource_type = resource.resource_type;
    result.resource_name = resource.resource_name;
  }
  return response;
}

runtime::task<Reply> handle_describe_configs(RequestContext& context, Gate<ApiKey::describe_configs> gate) {
  MOLDAU_DECODE(DescribeConfigsRequest, request, context);
  const auto filtered = gate.filter_authorized<security::Operation::describe_configs>(
      request.resources,
      [](const auto& resource) { return config_acl_resource(resource.resource_type, resource.resource_name); });
  const metadata::ConfigContext config{.node_id = context.broker.config.node_id.value(),
                                       .static_config = &context.broker.replicas.static_config,
                                       .log_level = context.broker.logger_level.name()};
  // A request entry of a few bytes yields a result of up to 60 kB, and several times that before encoding, so results
  // are built and encoded in small chunks.
  constexpr size_t chunk_size = 16;
  const bool is_flexible = context.version >= DescribeConfigsResponse::first_flexible_version;
  protocol::Writer writer = begin_reply(context);
  writer.int32(0);  // the throttle time
  writer.array_count(request.resources.size() + filtered.denied.size(), is_flexible);
  const auto write_results = [&](const DescribeConfigsResponse& part) {
    Bytes encoded = protocol::encode_to_bytes(part, context.version);
    if (encoded.empty())
      encoded = protocol::encode_to_bytes(reject_resources(part.results, unencodable_response), context.version);
    protocol::Reader reader(encoded);
    reader.int32();
    (void)reader.array_count(is_flexible, false, 1);
    writer.raw(reader.take(reader.remaining() - (is_flexible ? 1 : 0)));  // without the response's tagged fields
  };
  const metadata::MetadataImagePtr image = context.image();
  const size_t max_bytes = context.shard.memory_plan.max_batch_bytes;
  const auto resources = std::exchange(request.resources, {});
  RequestMemory::Charge memory;
  for (std::span rest = resources; !rest.empty(); rest = rest.subspan(request.resources.size())) {
    request.resources.assign(rest.begin(), rest.begin() + static_cast<ptrdiff_t>(std::min(rest.size(), chunk_size)));
    if (writer.size() > max_bytes || context.connection.watch->closed())
      write_results(
          reject_resources(request.resources, "The response is too large. Describe fewer resources per request."));
    else
      write_results(metadata::describe_configs(request, config, *image));
    if (!context.shard.shard.should_yield()) continue;
    memory = {};
    if (context.connection.memory != nullptr)
      memory = RequestMemory::Charge(*context.connection.memory, 2 * writer.size());
    co_await runtime::yield();
  }
  write_results(reject_resources(filtered.denied, nullptr));
  if (is_flexible) writer.unsigned_varint(0);
  co_return end_reply(context, std::move(writer));
}

}  // namespace moldau::broker
