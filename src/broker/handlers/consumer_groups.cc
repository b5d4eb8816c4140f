// ConsumerGroupHeartbeat and ConsumerGroupDescribe: the consumer rebalance protocol (KIP-848).
#include <algorithm>

#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/handlers/set_error.h"
#include "broker/match_names.h"
#include "broker/reply.h"
#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/consumer_group_heartbeat_request.h"
#include "protocol/messages/consumer_group_heartbeat_response.h"

namespace moldau::broker {

using protocol::ConsumerGroupDescribeRequest;
using protocol::ConsumerGroupDescribeResponse;
using protocol::ConsumerGroupHeartbeatRequest;
using protocol::ConsumerGroupHeartbeatResponse;
using protocol::ErrorCode;
using runtime::task;
using security::Operation;
using security::ResourceType;

static constexpr const char* consumer_protocol_not_enabled =
    "The consumer group protocol is not enabled. Set the feature group.version to 1 and make sure that "
    "group.coordinator.rebalance.protocols contains 'consumer', or set group.protocol=classic in the client.";

// Whether both the group.version feature and this node's config enable the consumer rebalance protocol.
static bool is_consumer_protocol_enabled(const RequestContext& context) {
  return context.image()->feature_level("group.version") >= 1 && context.broker.config.groups.consumer.is_enabled;
}

static task<std::optional<groups::MatchedTopics>> match_topics(const RequestContext& context,
                                                               Gate<ApiKey::consumer_group_heartbeat> gate,
                                                               const std::string& regex) {
  const metadata::MetadataImagePtr image = context.image();
  auto next = image->topic_ids.begin();
  auto topics = co_await match_names(context, regex, [&]() -> const std::string* {
    if (next == image->topic_ids.end()) return nullptr;
    const std::string* const name = &next->first;
    ++next;
    return name;
  });
  if (!topics) co_return std::nullopt;
  std::erase_if(*topics, [&](const std::string& topic) {
    return !gate.may<Operation::describe, ResourceType::topic>(topic, false);
  });
  co_return groups::MatchedTopics{regex, *std::move(topics), image->offset.value()};
}

task<Reply> handle_consumer_group_heartbeat(RequestContext& context, Gate<ApiKey::consumer_group_heartbeat> gate) {
  MOLDAU_DECODE(ConsumerGroupHeartbeatRequest, request, context);
  const auto reject = [&context](ErrorCode error, std::optional<std::string> reason) {
    ConsumerGroupHeartbeatResponse response;
    response.error_code = error;
    response.error_message = std::move(reason);
    return make_reply(context, response);
  };
  if (!is_consumer_protocol_enabled(context))
    co_return reject(ErrorCode::unsupported_version, consumer_protocol_not_enabled);
  const std::string group_id = request.group_id;
  const auto access = gate.may<Operation::read, ResourceType::group>(group_id);
  if (!access) co_return reject(ErrorCode::group_authorization_failed, std::nullopt);
  if (request.subscribed_topic_names)
    for (const std::string& topic : *request.subscribed_topic_names)
      if (!gate.may<Operation::describe, ResourceType::topic>(topic))
        co_return reject(ErrorCode::topic_authorization_failed, "Not authorized to describe the topic " + topic + ".");

  groups::ConsumerHeartbeat heartbeat{std::move(request)};
  while (true) {
    const auto response = co_await call_coordinator(context, *access, heartbeat);
    if (!response) co_return reject(response.error(), std::nullopt);
    const auto* const unresolved = std::get_if<groups::UnresolvedRegex>(&*response);
    if (unresolved == nullptr) co_return make_reply(context, std::get<ConsumerGroupHeartbeatResponse>(*response));
    heartbeat.matched = co_await match_topics(context, gate, unresolved->regex);
    if (!heartbeat.matched)
      co_return reject(ErrorCode::invalid_regular_expression,
                       fmt::format("'{}' is not a valid RE2 regular expression, or is too large.", unresolved->regex));
  }
}

// Replaces the description with an error if the group uses a topic that the caller may not describe.
static void hide_unauthorized_topics(ConsumerGroupDescribeResponse::DescribedGroup& group,
                                     const Gate<ApiKey::consumer_group_describe>& gate) {
  const auto may_describe = [&](const std::string& topic) {
    return gate.may<Operation::describe, ResourceType::topic>(topic, false).has_value();
  };
  const auto may_describe_all = [&](const auto& assignment) {
    return std::ranges::all_of(assignment.topic_partitions, may_describe,
                               [](const auto& entry) { return entry.topic_name; });
  };
  const bool is_authorized = std::ranges::all_of(group.members, [&](const auto& member) {
    return std::ranges::all_of(member.subscribed_topic_names, may_describe) && may_describe_all(member.assignment) &&
           may_describe_all(member.target_assignment);
  });
  if (is_authorized) return;
  set_error(group, ErrorCode::topic_authorization_failed,
            "The described group uses topics that the client is not authorized to describe.");
  group.members.clear();
}

task<Reply> handle_consumer_group_describe(RequestContext& context, Gate<ApiKey::consumer_group_describe> gate) {
  MOLDAU_DECODE(ConsumerGroupDescribeRequest, request, context);
  ConsumerGroupDescribeResponse response;
  const auto reject = [&response](const std::string& group_id, ErrorCode error, std::optional<std::string> reason) {
    auto& group = response.groups.emplace_back();
    group.group_id = group_id;
    group.error_code = error;
    group.error_message = std::move(reason);
  };
  if (!is_consumer_protocol_enabled(context)) {
    for (const std::string& group_id : request.group_ids)
      reject(group_id, ErrorCode::unsupported_version, consumer_protocol_not_enabled);
    co_return make_reply(context, response);
  }
  const auto filtered = gate.filter_authorized<Operation::describe>(request.group_ids, group_resource);
  for (const std::string& group_id : filtered.denied)
    reject(group_id, ErrorCode::group_authorization_failed, std::nullopt);
  const auto make_request = [](const std::vector<std::string>& ids) {
    ConsumerGroupDescribeRequest part;
    part.group_ids = ids;
    return groups::Request(std::move(part));
  };
  protocol::ResponseBudget budget(context.shard.describe_pool);
  auto parts = co_await context.broker.groups.submit_for_groups(filtered.authorized, make_group_call(context, &budget),
                                                                request.group_ids, make_request);
  for (auto& part : parts) {
    if (!part.response)
      for (const std::string& group_id : part.groups) reject(group_id, part.response.error(), std::nullopt);
    else
      std::ranges::move(std::get<ConsumerGroupDescribeResponse>(*part.response).groups,
                        std::back_inserter(response.groups));
  }
  for (auto& group : response.groups) {
    if (group.error_code != ErrorCode::none) continue;
    hide_unauthorized_topics(group, gate);
    if (request.include_authorized_operations && group.error_code == ErrorCode::none)
      group.authorized_operations = gate.authorized_operations(ResourceType::group, group.group_id);
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
