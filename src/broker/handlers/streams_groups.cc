// StreamsGroupHeartbeat and StreamsGroupDescribe (KIP-1071). Topology description plugins (KIP-1331) are not supported.
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "base/log.h"
#include "broker/api_handlers.h"
#include "broker/group_request.h"
#include "broker/handlers/set_error.h"
#include "broker/schedule_access.h"
#include "groups/streams/streams_topology.h"
#include "protocol/messages/streams_group_topology_description_update_request.h"
#include "protocol/messages/streams_group_topology_description_update_response.h"
#include "protocol/topic_name.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;
using security::Operation;
using security::ResourceType;
using HeartbeatGate = Gate<ApiKey::streams_group_heartbeat>;
using MissingTopics = std::vector<protocol::CreateTopicsRequest::CreatableTopic>;

static constexpr const char* streams_not_enabled =
    "Streams groups are not enabled. Set the feature streams.version to 1: kafka-features upgrade --feature "
    "streams.version=1";

static bool are_streams_groups_enabled(const RequestContext& context) {
  return context.image()->feature_level("streams.version") >= 1 && context.broker.config.groups.streams.is_enabled;
}

static std::string message_of(ErrorCode error) { return std::string(protocol::error_message(error)); }

// The distinct topics that a topology references.
template <class Topology>
static std::set<std::string> topics_of(const Topology& subtopologies) {
  std::set<std::string> topics;
  for (const auto& subtopology : subtopologies) {
    topics.insert(subtopology.source_topics.begin(), subtopology.source_topics.end());
    topics.insert(subtopology.repartition_sink_topics.begin(), subtopology.repartition_sink_topics.end());
    for (const auto& topic : subtopology.repartition_source_topics) topics.insert(topic.name);
    for (const auto& topic : subtopology.state_changelog_topics) topics.insert(topic.name);
  }
  return topics;
}

struct TopologyError {
  ErrorCode error = ErrorCode::none;
  std::string reason;
};

static std::optional<TopologyError> check_topology(const protocol::StreamsGroupHeartbeatRequest& request,
                                                   const HeartbeatGate& gate) {
  if (!request.topology) return std::nullopt;
  const std::set<std::string> topics = topics_of(request.topology->subtopologies);
  const auto topics_matching = [&](auto is_bad) {
    std::vector<std::string> bad;
    std::ranges::copy_if(topics, std::back_inserter(bad), is_bad);
    return bad;
  };
  if (const auto internal = topics_matching(protocol::is_internal_topic); !internal.empty())
    return TopologyError{ErrorCode::streams_invalid_topology,
                         fmt::format("Use of Kafka internal topics {} in a Kafka Streams topology is prohibited.",
                                     fmt::join(internal, ","))};
  if (const auto invalid =
          topics_matching([](const std::string& name) { return protocol::topic_name_error(name).has_value(); });
      !invalid.empty())
    return TopologyError{ErrorCode::streams_invalid_topology,
                         fmt::format("Topic names {} are not valid topic names.", fmt::join(invalid, ","))};
  for (const std::string& topic : topics)
    if (!gate.may<Operation::describe, ResourceType::topic>(topic))
      return TopologyError{ErrorCode::topic_authorization_failed, message_of(ErrorCode::topic_authorization_failed)};
  return std::nullopt;
}

// Appends to the detail of the MISSING_INTERNAL_TOPICS status.
static void append_status_detail(protocol::StreamsGroupHeartbeatResponse& response, const std::string& detail) {
  const auto code = static_cast<int8_t>(groups::StreamsStatus::missing_internal_topics);
  for (auto& status : *response.status)
    if (status.status_code == code) status.status_detail += detail;
}

// Creates the application's missing internal topics. The member sees the result in its next heartbeat.
static task<void> create_topics(RequestContext& context, const HeartbeatGate& gate, MissingTopics missing,
                                protocol::StreamsGroupHeartbeatResponse& response) {
  std::optional<security::Authorized> access = gate.may_on_cluster<Operation::create>(false);
  if (!access) {
    auto filtered =
        gate.filter_authorized<Operation::create>(missing, [](const auto& topic) -> std::optional<security::Resource> {
          return security::Resource{ResourceType::topic, topic.name};
        });
    if (!filtered.denied.empty()) {
      std::vector<std::string> names;
      for (const auto& topic : filtered.denied) names.push_back(topic.name);
      append_status_detail(response, fmt::format("; Unauthorized to CREATE on topics {}.", fmt::join(names, ", ")));
      co_return;
    }
    access = filtered.authorized;
  }
  for (const auto& topic : missing)
    if (const auto denial = schedule_authorization_error(gate, topic.configs)) {
      append_status_detail(response, fmt::format("; Unauthorized to create topic {}: {}", topic.name, denial->message));
      co_return;
    }
  protocol::CreateTopicsRequest request;
  request.topics = std::move(missing);
  constexpr int16_t version = 7;
  const controller::Requester requester{context.connection.principal.name, context.client_id};
  const auto create_response =
      co_await context.broker.controller.send(*access, std::move(request), version, &requester);
  std::vector<std::string> errors;
  for (const auto& topic : create_response.topics) {
    if (topic.error_code == ErrorCode::none)
      log_info("created topic {} with {} partitions for a streams application", topic.name, topic.num_partitions);
    else if (topic.error_code != ErrorCode::topic_already_exists)
      errors.push_back(fmt::format("{} ({})", topic.name, topic.error_message.value_or(message_of(topic.error_code))));
  }
  if (errors.empty()) co_return;
  constexpr size_t max_shown = 3;
  const std::string more = errors.size() > max_shown ? fmt::format(" and {} more", errors.size() - max_shown) : "";
  errors.resize(std::min(errors.size(), max_shown));
  append_status_detail(response, fmt::format("; Creation failed: {}{}.", fmt::join(errors, ", "), more));
}

task<Reply> handle_streams_group_heartbeat(RequestContext& context, HeartbeatGate gate) {
  MOLDAU_DECODE(StreamsGroupHeartbeatRequest, request, context);
  const auto reject = [&context](ErrorCode error, std::string reason) {
    protocol::StreamsGroupHeartbeatResponse response;
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  if (!are_streams_groups_enabled(context)) co_return reject(ErrorCode::unsupported_version, streams_not_enabled);
  const std::string group_id = request.group_id;
  const auto access = gate.may<Operation::read, ResourceType::group>(group_id);
  if (!access)
    co_return reject(ErrorCode::group_authorization_failed, message_of(ErrorCode::group_authorization_failed));
  if (auto topology_error = check_topology(request, gate))
    co_return reject(topology_error->error, std::move(topology_error->reason));
  auto outcome = co_await call_coordinator(context, *access, std::move(request));
  if (!outcome) co_return reject(outcome.error(), message_of(outcome.error()));
  auto& [response, missing] = std::get<groups::StreamsHeartbeatResult>(*outcome);
  if (!missing.empty()) co_await create_topics(context, gate, std::move(missing), response);
  co_return make_reply(context, response);
}

// Replaces the description with an error if the group uses a topic that the caller may not describe.
static void hide_unauthorized_topics(protocol::StreamsGroupDescribeResponse::DescribedGroup& group,
                                     const Gate<ApiKey::streams_group_describe>& gate) {
  if (!group.topology || !group.topology->subtopologies) return;
  const bool is_authorized =
      std::ranges::all_of(topics_of(*group.topology->subtopologies), [&](const std::string& topic) {
        return gate.may<Operation::describe, ResourceType::topic>(topic, false).has_value();
      });
  if (is_authorized) return;
  const std::string group_id = group.group_id;
  group = {};
  group.group_id = group_id;
  set_error(group, ErrorCode::topic_authorization_failed,
            "The described group uses topics that the client is not authorized to describe.");
}

task<Reply> handle_streams_group_describe(RequestContext& context, Gate<ApiKey::streams_group_describe> gate) {
  MOLDAU_DECODE(StreamsGroupDescribeRequest, request, context);
  protocol::StreamsGroupDescribeResponse response;
  const auto reject = [&response](const std::string& group_id, ErrorCode error, std::string reason) {
    auto& group = response.groups.emplace_back();
    group.group_id = group_id;
    set_error(group, error, std::move(reason));
  };
  if (!are_streams_groups_enabled(context)) {
    for (const std::string& group_id : request.group_ids)
      reject(group_id, ErrorCode::unsupported_version, streams_not_enabled);
    co_return make_reply(context, response);
  }
  const auto filtered = gate.filter_authorized<Operation::describe>(request.group_ids, group_resource);
  for (const std::string& group_id : filtered.denied)
    reject(group_id, ErrorCode::group_authorization_failed, message_of(ErrorCode::group_authorization_failed));
  const auto make_request = [&request](const std::vector<std::string>& ids) {
    protocol::StreamsGroupDescribeRequest part;
    part.group_ids = ids;
    part.include_topology_description = request.include_topology_description;
    return groups::Request(std::move(part));
  };
  protocol::ResponseBudget budget(context.shard.describe_pool);
  auto parts = co_await context.broker.groups.submit_for_groups(filtered.authorized, make_group_call(context, &budget),
                                                                request.group_ids, make_request);
  for (auto& part : parts) {
    if (!part.response)
      for (const std::string& group_id : part.groups)
        reject(group_id, part.response.error(), message_of(part.response.error()));
    else
      std::ranges::move(std::get<protocol::StreamsGroupDescribeResponse>(*part.response).groups,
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

task<Reply> handle_streams_group_topology_description_update(
    RequestContext& context, Gate<ApiKey::streams_group_topology_description_update> gate) {
  MOLDAU_DECODE(StreamsGroupTopologyDescriptionUpdateRequest, request, context);
  protocol::StreamsGroupTopologyDescriptionUpdateResponse response;
  if (!are_streams_groups_enabled(context))
    set_error(response, ErrorCode::unsupported_version, streams_not_enabled);
  else if (!gate.may<Operation::read, ResourceType::group>(request.group_id))
    set_error(response, ErrorCode::group_authorization_failed, message_of(ErrorCode::group_authorization_failed));
  else
    set_error(response, ErrorCode::unsupported_version,
              "The broker has no streams group topology description plugin configured.");
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
