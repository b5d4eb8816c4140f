// FindCoordinator: locates a group, transaction or share coordinator. Creates the coordinator's internal topic on first
// use.
#include "base/text.h"
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/create_missing_topics.h"
#include "broker/group_request.h"
#include "broker/reply.h"
#include "groups/coordinator_placement.h"
#include "metadata/client_view.h"
#include "protocol/topic_name.h"

namespace moldau::broker {

using groups::CoordinatorKeyType;
using groups::CoordinatorLocation;
using protocol::ErrorCode;
using security::Operation;
using security::ResourceType;

// The leader of the internal topic partition that the coordinator key `id` maps to; -1 if there is none.
static int32_t leader_for(const metadata::Topic* topic, std::string_view id) {
  if (topic == nullptr || topic->partitions.empty()) return metadata::no_leader;
  const auto count = static_cast<int32_t>(topic->partitions.size());
  const metadata::Partition* partition = topic->find(groups::coordinator_partition(id, count));
  return partition == nullptr ? metadata::no_leader : partition->leader;
}

// The internal topic for a coordinator type; empty for an unknown type.
static std::string_view topic_of(CoordinatorKeyType type) {
  switch (type) {
    case CoordinatorKeyType::group:
      return protocol::offsets_topic;
    case CoordinatorKeyType::transaction:
      return protocol::transaction_state_topic;
    case CoordinatorKeyType::share:
      return protocol::share_group_state_topic;
  }
  return "";
}

// A share coordinator's key is GROUP:TOPIC_ID:PARTITION, where the group may contain colons (KIP-932).
static bool is_valid_key(CoordinatorKeyType type, std::string_view key) {
  if (type != CoordinatorKeyType::share) return true;
  const size_t partition_at = key.rfind(':') + 1;
  const size_t id_at = partition_at < 2 ? 0 : key.rfind(':', partition_at - 2) + 1;
  return id_at > 1 && Uuid::parse(key.substr(id_at, partition_at - 1 - id_at)) &&
         parse_number<int32_t>(key.substr(partition_at));
}

runtime::task<Reply> handle_find_coordinator(RequestContext& context, Gate<ApiKey::find_coordinator> gate) {
  MOLDAU_DECODE(FindCoordinatorRequest, request, context);
  Broker& broker = context.broker;
  const auto is_authorized = [&](CoordinatorKeyType type, const std::string& key) {
    switch (type) {
      case CoordinatorKeyType::group:
        return gate.may<Operation::describe, ResourceType::group>(key).has_value();
      case CoordinatorKeyType::transaction:
        return gate.may<Operation::describe, ResourceType::transactional_id>(key).has_value();
      case CoordinatorKeyType::share:
        return gate.may_on_cluster<Operation::cluster_action>().has_value();
    }
    return false;
  };
  const auto authorization_error = [](CoordinatorKeyType type) -> CoordinatorLocation {
    switch (type) {
      case CoordinatorKeyType::group:
        return {.error = ErrorCode::group_authorization_failed};
      case CoordinatorKeyType::transaction:
        return {.error = ErrorCode::transactional_id_authorization_failed};
      case CoordinatorKeyType::share:
        break;
    }
    return {.error = ErrorCode::cluster_authorization_failed,
            .message = std::string(protocol::error_message(ErrorCode::cluster_authorization_failed))};
  };
  // An unauthorized request must not auto-create the coordinator's internal topic.
  const auto type = static_cast<CoordinatorKeyType>(request.key_type);
  const std::string_view topic_name = topic_of(type);
  const auto is_allowed = [&](const std::string& key) {
    return !topic_name.empty() && is_authorized(type, key) && is_valid_key(type, key);
  };
  const bool any_allowed =
      context.version < 4 ? is_allowed(request.key) : std::ranges::any_of(request.coordinator_keys, is_allowed);
  if (any_allowed && context.image()->find_topic(topic_name) == nullptr)
    co_await create_missing_topics(broker, {std::string(topic_name)});
  const metadata::MetadataImagePtr image = context.image();
  const auto locate = [&](CoordinatorKeyType, const std::string& key) -> CoordinatorLocation {
    if (!is_authorized(type, key)) return authorization_error(type);
    if (!is_valid_key(type, key)) return {.error = ErrorCode::invalid_request};
    const int32_t leader = leader_for(image->find_topic(topic_name), key);
    const metadata::Endpoint* endpoint =
        metadata::is_visible(*image, leader, context.connection.listener_name)
            ? metadata::visible_endpoint(*image, leader, context.connection.listener_name)
            : nullptr;
    if (endpoint == nullptr) return {.error = ErrorCode::coordinator_not_available};
    return {.node_id = leader, .host = endpoint->host, .port = endpoint->port};
  };
  co_return make_reply(context, groups::find_coordinator(request, context.version, locate));
}

}  // namespace moldau::broker
