// ApiVersions (KIP-35, KIP-511): the APIs and versions that this listener supports. Unimplemented APIs are omitted.
#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/reply.h"
#include "metadata/features.h"
#include "protocol/messages/api_versions_request.h"
#include "protocol/messages/api_versions_response.h"
#include "protocol/node_identity.h"

namespace moldau::broker {

using protocol::ApiVersionsResponse;
using protocol::ErrorCode;
using runtime::task;

// Whether a client software name or version matches `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?` (KIP-511).
static bool is_valid_software_string(std::string_view text) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  if (text.empty() || !is_alphanumeric(text.front()) || !is_alphanumeric(text.back())) return false;
  return std::ranges::all_of(text, [&](char c) { return is_alphanumeric(c) || c == '-' || c == '.'; });
}

// Whether the client expects a different cluster or node, for example because that node's address has been reassigned
// to this node (KIP-1242).
static bool is_misrouted(const protocol::ApiVersionsRequest& request, const Broker& broker) {
  return request.cluster_id &&
         (*request.cluster_id != broker.cluster_id || request.node_id != broker.config.node_id.value());
}

// The telemetry APIs (KIP-714) are advertised only if a client metrics subscription exists. Otherwise clients would
// request a subscription needlessly, and some clients log each attempt.
static bool is_telemetry_api(ApiKey key) {
  return key == ApiKey::get_telemetry_subscriptions || key == ApiKey::push_telemetry;
}

static bool advertises_own_api(ApiKey key, const RequestContext& context) {
  if (key == ApiKey::alter_mirror || key == ApiKey::describe_mirrors)
    return context.connection.software_name == "moldau" ||
           context.connection.software_name == protocol::node_software_name;
  return context.broker.backup.has_store();
}

static void add_served_apis(ApiVersionsResponse& response, RequestContext& context) {
  const ListenerRole role = context.connection.role;
  const bool has_telemetry = telemetry::has_subscriptions(*context.image());
  for (const protocol::ApiInfo& api : protocol::api_table()) {
    if (find_handler(static_cast<int16_t>(api.key), role).handle == nullptr) continue;
    if (is_telemetry_api(api.key) && !has_telemetry) continue;
    if (static_cast<int16_t>(api.key) >= protocol::first_own_api_key && !advertises_own_api(api.key, context)) continue;
    auto& entry = response.api_keys.emplace_back();
    entry.api_key = static_cast<int16_t>(api.key);
    entry.min_version = advertised_versions(api, role).min;
    entry.max_version = advertised_versions(api, role).max;
  }
}

static void add_features(ApiVersionsResponse& response, const metadata::MetadataImage& image, int16_t version) {
  for (const metadata::Feature& feature : metadata::supported_features()) {
    const protocol::VersionRange levels = feature.supported;
    // Versions before 4 cannot represent a minimum feature level of 0 (KIP-584).
    if (version < 4 && levels.min < 1) continue;
    auto& entry = response.supported_features.emplace_back();
    entry.name = feature.name;
    entry.min_version = levels.min;
    entry.max_version = levels.max;
  }
  response.finalized_features_epoch = image.offset.value();
  const auto add_finalized = [&response](std::string_view name, int16_t level) {
    if (level == 0) return;
    auto& entry = response.finalized_features.emplace_back();
    entry.name = name;
    entry.max_version_level = entry.min_version_level = level;
  };
  for (const auto& [name, level] : image.features) add_finalized(name, level);
  add_finalized(metadata::kraft_version_feature, image.kraft_version);
}

task<Reply> handle_api_versions(RequestContext& context, Gate<ApiKey::api_versions> gate) {
  gate.assert_no_checks_required();
  ApiVersionsResponse response;
  const protocol::VersionRange versions = find_handler(context.api_key, context.connection.role).versions;
  if (!versions.contains(context.version)) {
    response.error_code = ErrorCode::unsupported_version;
    auto& entry = response.api_keys.emplace_back();
    entry.api_key = context.api_key;
    entry.min_version = versions.min;
    entry.max_version = versions.max;
    context.version = 0;  // the only version that every client can parse
    co_return make_reply(context, response);
  }
  MOLDAU_DECODE(ApiVersionsRequest, request, context);
  if (context.version >= 3) {
    if (!is_valid_software_string(request.client_software_name) ||
        !is_valid_software_string(request.client_software_version)) {
      response.error_code = ErrorCode::invalid_request;
      co_return make_reply(context, response);
    }
    context.connection.software_name = request.client_software_name.substr(0, telemetry::max_client_text_bytes);
    context.connection.software_version = request.client_software_version.substr(0, telemetry::max_client_text_bytes);
  }
  if (context.connection.role == ListenerRole::broker && is_misrouted(request, context.broker)) {
    response.error_code = ErrorCode::rebootstrap_required;
    Reply reply = make_reply(context, response);
    reply.close_connection = true;  // a Java client would go on using it, and never bootstrap again
    co_return reply;
  }
  add_served_apis(response, context);
  if (context.version >= 3) add_features(response, *context.image(), context.version);
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
