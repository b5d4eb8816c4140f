// AlterConfigs replaces all configs of a resource. IncrementalAlterConfigs (KIP-339) sets, deletes, appends to or
// subtracts from individual configs.
//
// The receiving node applies log level changes locally (KIP-412) and validates its own broker configs against its
// static configuration. Everything else goes to the active controller.
#include "metadata/config/alter_configs.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "broker/api_handlers.h"
#include "broker/call_controller.h"
#include "broker/config_access.h"
#include "broker/duplicate_keys.h"
#include "broker/reply.h"
#include "broker/schedule_access.h"
#include "broker/validate_broker_configs.h"
#include "metadata/config/config_value.h"
#include "replicas/directories/directory_set.h"
#include "runtime/backoff.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;

namespace {

using ConfigResourceKey = std::pair<int8_t, std::string>;  // resource type and name
constexpr auto config_key_of = [](const auto& resource) {
  return ConfigResourceKey{resource.resource_type, resource.resource_name};
};

bool has_type(const auto& resource, metadata::ResourceType type) {
  return resource.resource_type == static_cast<int8_t>(type);
}

void add_result(auto& response, const ConfigResourceKey& resource, ErrorCode error,
                std::optional<std::string> message) {
  auto& result = response.responses.emplace_back();
  result.error_code = error;
  result.error_message = std::move(message);
  std::tie(result.resource_type, result.resource_name) = resource;
}

// Whether this node must validate the resource locally.
bool is_validated_locally(const RequestContext& context, const auto& resource) {
  if (has_type(resource, metadata::ResourceType::broker_logger)) return true;
  if (!has_type(resource, metadata::ResourceType::broker) || context.connection.is_forwarded) return false;
  return context.connection.role == ListenerRole::broker ||
         resource.resource_name == std::to_string(context.broker.config.node_id.value());
}

// Whether a request sent directly to the controller adds entries to a broker's cordoned.log.dirs. A controller cannot
// validate a broker's log directories, so such a request may only uncordon directories (KIP-1066).
bool cordons_unvalidated_log_dirs(const RequestContext& context, const auto& resource) {
  if (!has_type(resource, metadata::ResourceType::broker) || context.connection.is_forwarded ||
      is_validated_locally(context, resource) || context.broker.controller.is_remote())
    return false;
  const metadata::MetadataImagePtr image = context.image();
  const metadata::ConfigMap& current = image->find_configs(metadata::ResourceType::broker, resource.resource_name);
  const std::string* cordoned = metadata::find_raw_value(current, "cordoned.log.dirs");
  const std::vector<std::string> before = metadata::split_list(cordoned == nullptr ? "" : *cordoned);
  return std::ranges::any_of(resource.configs, [&](const auto& config) {
    return config.name == "cordoned.log.dirs" && config.value &&
           std::ranges::any_of(metadata::split_list(*config.value),
                               [&](const std::string& path) { return std::ranges::count(before, path) == 0; });
  });
}

// Handles the resources that this node applies or rejects locally: removes them from `request` and adds their results
// to `response`.
template <class Request, class Response>
void serve_local_configs(const RequestContext& context, Request& request, Response& response) {
  Request local_request;
  local_request.validate_only = request.validate_only;
  for (const auto& resource : request.resources)
    if (is_validated_locally(context, resource)) local_request.resources.push_back(resource);
  if (local_request.resources.empty()) return;
  const metadata::ConfigContext node{.node_id = context.broker.config.node_id.value(),
                                     .static_config = &context.broker.replicas.static_config};
  metadata::AlterConfigsResult<Response> alter_result;
  if constexpr (std::is_same_v<Request, protocol::AlterConfigsRequest>)
    alter_result = metadata::alter_configs(local_request, node, *context.image());
  else
    alter_result = metadata::incremental_alter_configs(local_request, node, *context.image());
  if (alter_result.log_level) context.broker.logger_level.set(*alter_result.log_level);
  std::set<ConfigResourceKey> handled_resources;
  for (auto& result : alter_result.response.responses) {
    if (result.error_code == ErrorCode::none && has_type(result, metadata::ResourceType::broker)) continue;
    handled_resources.insert(config_key_of(result));
    response.responses.push_back(std::move(result));
  }
  std::erase_if(request.resources,
                [&](const auto& resource) { return handled_resources.contains(config_key_of(resource)); });
}

// Forwards the remaining resources to a remote controller on behalf of the client.
template <class Response, class Request>
task<Response> forward_configs(const RequestContext& context, const Request& request) {
  const protocol::ApiInfo& api = protocol::api_info(static_cast<ApiKey>(context.api_key));
  protocol::Writer writer;
  writer.int16(context.api_key);
  writer.int16(context.version);
  writer.int32(context.correlation_id);
  writer.string(context.client_id, false);
  if (api.request_header_version(context.version) >= 2) writer.unsigned_varint(0);
  protocol::encode(writer, request, context.version);
  const Bytes frame = writer.take();
  const auto response_frame = co_await context.broker.controller.forward(
      {.frame = frame, .principal = &context.connection.principal, .client_host = context.connection.peer.host});
  if (response_frame) {
    protocol::Reader reader(*response_frame);
    (void)reader.int32();  // the correlation id
    std::vector<protocol::TaggedField> ignored;
    if (api.response_header_version(context.version) >= 1) reader.unknown_tagged_fields(ignored);
    if (auto decoded = protocol::decode<Response>(reader, context.version)) co_return *std::move(decoded);
  }
  const ErrorCode error = response_frame ? ErrorCode::unknown_server_error : response_frame.error();
  Response response;
  for (const auto& resource : request.resources)
    add_result(response, config_key_of(resource), error,
               fmt::format("Cannot forward the change to the controller: {}", protocol::error_message(error)));
  co_return response;
}

// This broker's dynamic value of cordoned.log.dirs.
std::optional<std::string> local_cordoned_log_dirs(const RequestContext& context) {
  const metadata::MetadataImagePtr image = context.image();
  const std::string id = std::to_string(context.broker.config.node_id.value());
  const std::string* value =
      metadata::find_raw_value(image->find_configs(metadata::ResourceType::broker, id), "cordoned.log.dirs");
  return value == nullptr ? std::nullopt : std::optional(*value);
}

// This broker's resource key, if the request changes its cordoned.log.dirs.
std::optional<ConfigResourceKey> find_cordon_change(const RequestContext& context, const auto& request) {
  if (request.validate_only || context.connection.role != ListenerRole::broker) return std::nullopt;
  for (const auto& resource : request.resources)
    for (const auto& config : resource.configs)
      if (config.name == "cordoned.log.dirs" && has_type(resource, metadata::ResourceType::broker) &&
          !resource.resource_name.empty() && config.value != local_cordoned_log_dirs(context))
        return config_key_of(resource);
  return std::nullopt;
}

// Waits until the metadata reflects this broker's new cordoned.log.dirs, so that the change is in effect for the
// client's next request. The controller learns of cordoned directories only from the next broker heartbeat.
task<void> wait_for_cordoned_log_dirs(const RequestContext& context, std::optional<std::string> before) {
  const replicas::Replicas& replicas = context.broker.replicas;
  const auto is_applied = [&] {
    const metadata::MetadataImagePtr image = context.image();
    const metadata::Broker* self = image->find_broker(replicas.config.node_id.value());
    if (self == nullptr || local_cordoned_log_dirs(context) == before ||
        replicas.applied_metadata_offset < image->offset.value())
      return false;
    const std::vector<Uuid> reported = self->cordoned_log_dirs.value_or(std::vector<Uuid>{});
    return std::ranges::all_of(replicas.directories->directories(), [&](const auto& directory) {
      return directory->is_cordoned == (std::ranges::count(reported, directory->id) > 0);
    });
  };
  runtime::Backoff backoff({.initial_ms = 1, .max_ms = 500}, nullptr, runtime::Shard::current().now_us() + 2'500'000);
  while (!is_applied())
    if (!co_await backoff.wait()) break;
}

// The configs that protect a topic's records, and that this AlterConfigs resource would remove by leaving them out.
std::string dropped_retention_configs(const metadata::MetadataImage& image, const auto& resource) {
  std::string dropped;
  if (!has_type(resource, metadata::ResourceType::topic)) return dropped;
  for (const auto& [name, value] : image.find_configs(metadata::ResourceType::topic, resource.resource_name))
    if ((name == "cleanup.policy" || name == "retention.ms" || name == "retention.bytes") &&
        std::ranges::none_of(resource.configs, [&](const auto& config) { return config.name == name; }))
      dropped += fmt::format("{}{}={}", dropped.empty() ? "" : " ", name, value);
  return dropped;
}

void record_dropped_configs(RequestContext& context, const std::string& topic, const std::string& dropped) {
  NotableClient client = describe_client(context, ClientBehavior::dropped_topic_configs);
  log_warning("topic {}: AlterConfigs from {} has removed {}, because it replaces all configs", topic, client.host,
              dropped);
  client.topic = topic;
  client.detail = dropped;
  context.shard.notable_clients.record(std::move(client));
}

// Results are returned in request order.
template <class Response, ApiKey api, class Request>
task<Reply> serve_alter_configs(RequestContext& context, Gate<api> gate, Request request) {
  std::map<ConfigResourceKey, size_t> order;
  for (const auto& resource : request.resources) order.emplace(config_key_of(resource), order.size());
  Response response;
  const auto reject = [&](ErrorCode error, const char* message, const auto& is_rejected) {
    std::erase_if(request.resources, [&](const auto& resource) {
      if (!is_rejected(resource)) return false;
      add_result(response, config_key_of(resource), error, message);
      return true;
    });
  };
  // Reject duplicates here, so that every resource left in the request goes through authorization.
  const DuplicateKeys<ConfigResourceKey> duplicates(request.resources, config_key_of);
  reject(ErrorCode::invalid_request, "Each resource must appear at most once.",
         [&](const auto& resource) { return duplicates.contains(config_key_of(resource)); });

  // A remote controller authorizes the forwarded resources itself.
  const bool should_forward = context.connection.role == ListenerRole::broker && context.broker.controller.is_remote();
  const auto filtered =
      gate.template filter_authorized<security::Operation::alter_configs>(request.resources, [&](const auto& entry) {
        return should_forward && !is_validated_locally(context, entry)
                   ? std::nullopt
                   : config_acl_resource(entry.resource_type, entry.resource_name);
      });
  for (const auto& resource : filtered.denied) {
    const ErrorCode error = config_authorization_error(resource.resource_type);
    // Kafka returns no error message for logger resources.
    const bool is_logger = has_type(resource, metadata::ResourceType::broker_logger);
    add_result(response, config_key_of(resource), error,
               is_logger ? std::nullopt : std::optional(std::string(protocol::error_message(error))));
  }
  std::erase_if(request.resources, [&](const auto& resource) {
    if (should_forward || !has_type(resource, metadata::ResourceType::topic)) return false;
    const auto denial = schedule_authorization_error(gate, resource.configs, resource.resource_name);
    if (denial) add_result(response, config_key_of(resource), denial->code, denial->message);
    return denial.has_value();
  });

  reject(ErrorCode::invalid_config,
         "A controller can only remove directories from cordoned.log.dirs. To add directories, send the request to the "
         "broker.",
         [&](const auto& resource) { return cordons_unvalidated_log_dirs(context, resource); });
  serve_local_configs(context, request, response);
  const std::vector<ConfigRejection> rejections = co_await validate_broker_configs(context, request);
  for (const ConfigRejection& rejection : rejections)
    add_result(response, {static_cast<int8_t>(metadata::ResourceType::broker), rejection.resource_name},
               ErrorCode::invalid_request, rejection.message);

  if (!request.resources.empty()) {
    const std::optional<ConfigResourceKey> cordoned = find_cordon_change(context, request);
    const std::optional<std::string> previous_cordoned_dirs = local_cordoned_log_dirs(context);
    std::map<ConfigResourceKey, std::string> dropped;
    if (api == ApiKey::alter_configs && !request.validate_only && !context.connection.is_forwarded)
      for (const auto& resource : request.resources)
        dropped[config_key_of(resource)] = dropped_retention_configs(*context.image(), resource);
    Response controller_response;
    if (should_forward)
      controller_response = co_await forward_configs<Response>(context, request);
    else
      controller_response = co_await call_controller(context, filtered.authorized, std::move(request));
    for (const auto& entry : controller_response.responses)
      if (entry.error_code == ErrorCode::none && !dropped[config_key_of(entry)].empty())
        record_dropped_configs(context, entry.resource_name, dropped[config_key_of(entry)]);
    const auto is_successful_cordon_change = [&](const auto& entry) {
      return config_key_of(entry) == cordoned && entry.error_code == ErrorCode::none;
    };
    if (std::ranges::any_of(controller_response.responses, is_successful_cordon_change))
      co_await wait_for_cordoned_log_dirs(context, previous_cordoned_dirs);
    response.throttle_time_ms = controller_response.throttle_time_ms;
    std::ranges::move(controller_response.responses, std::back_inserter(response.responses));
  }
  std::multimap<size_t, typename Response::AlterConfigsResourceResponse> sorted;
  for (auto& result : response.responses) {
    const size_t position = order[config_key_of(result)];
    sorted.emplace(position, std::move(result));
  }
  std::ranges::move(sorted | std::views::values, response.responses.begin());
  co_return make_reply(context, response);
}

}  // namespace

task<Reply> handle_alter_configs(RequestContext& context, Gate<ApiKey::alter_configs> gate) {
  MOLDAU_DECODE(AlterConfigsRequest, request, context);
  co_return co_await serve_alter_configs<protocol::AlterConfigsResponse>(context, gate, std::move(request));
}

task<Reply> handle_incremental_alter_configs(RequestContext& context, Gate<ApiKey::incremental_alter_configs> gate) {
  MOLDAU_DECODE(IncrementalAlterConfigsRequest, request, context);
  co_return co_await serve_alter_configs<protocol::IncrementalAlterConfigsResponse>(context, gate, std::move(request));
}

}  // namespace moldau::broker
