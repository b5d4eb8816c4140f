// ShareGroupHeartbeat, ShareGroupDescribe and the share group offset APIs (KIP-932).
#include "broker/share_groups.h"

#include <algorithm>
#include <iterator>

#include "broker/api_handlers.h"
#include "broker/duplicate_limiter.h"
#include "broker/group_request.h"
#include "broker/handlers/set_error.h"
#include "broker/partition_requests.h"
#include "protocol/messages/alter_share_group_offsets_request.h"
#include "protocol/messages/alter_share_group_offsets_response.h"
#include "protocol/messages/delete_share_group_offsets_request.h"
#include "protocol/messages/delete_share_group_offsets_response.h"
#include "protocol/messages/describe_share_group_offsets_request.h"
#include "protocol/messages/describe_share_group_offsets_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;
using security::Operation;
using security::ResourceType;

task<Reply> handle_share_group_heartbeat(RequestContext& context, Gate<ApiKey::share_group_heartbeat> gate) {
  MOLDAU_DECODE(ShareGroupHeartbeatRequest, request, context);
  const auto reject = [&context](ErrorCode error, std::string reason) {
    protocol::ShareGroupHeartbeatResponse response;
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  if (!are_share_groups_enabled(context)) co_return reject(ErrorCode::unsupported_version, share_groups_not_enabled);
  if (request.group_id.size() > max_stored_group_id_bytes)
    co_return reject(ErrorCode::invalid_group_id, share_group_id_too_long);
  const std::string group_id = request.group_id;
  const auto access = gate.may<Operation::read, ResourceType::group>(group_id);
  if (!access)
    co_return reject(ErrorCode::group_authorization_failed,
                     std::string(protocol::error_message(ErrorCode::group_authorization_failed)));
  if (request.subscribed_topic_names)
    for (const std::string& topic : *request.subscribed_topic_names)
      if (!gate.may<Operation::describe, ResourceType::topic>(topic))
        co_return reject(ErrorCode::topic_authorization_failed, "Not authorized to describe the topic " + topic + ".");
  auto outcome = co_await call_coordinator(context, *access, std::move(request));
  if (!outcome) co_return reject(outcome.error(), std::string(protocol::error_message(outcome.error())));
  co_return make_reply(context, std::get<protocol::ShareGroupHeartbeatResponse>(*outcome));
}

// Replaces the description with an error if the group uses a topic that the caller may not describe.
static void hide_unauthorized_topics(protocol::ShareGroupDescribeResponse::DescribedGroup& group,
                                     const Gate<ApiKey::share_group_describe>& gate) {
  const auto may_describe = [&](const std::string& topic) {
    return gate.may<Operation::describe, ResourceType::topic>(topic, false).has_value();
  };
  const bool is_authorized = std::ranges::all_of(group.members, [&](const auto& member) {
    return std::ranges::all_of(member.subscribed_topic_names, may_describe) &&
           std::ranges::all_of(member.assignment.topic_partitions, may_describe,
                               [](const auto& entry) { return entry.topic_name; });
  });
  if (is_authorized) return;
  set_error(group, ErrorCode::topic_authorization_failed,
            "The described group uses topics that the client is not authorized to describe.");
  group.members.clear();
}

task<Reply> handle_share_group_describe(RequestContext& context, Gate<ApiKey::share_group_describe> gate) {
  MOLDAU_DECODE(ShareGroupDescribeRequest, request, context);
  protocol::ShareGroupDescribeResponse response;
  const auto reject = [&response](const std::string& group_id, ErrorCode error, std::string reason) {
    auto& group = response.groups.emplace_back();
    group.group_id = group_id;
    set_error(group, error, std::move(reason));
  };
  if (!are_share_groups_enabled(context)) {
    for (const std::string& group_id : request.group_ids)
      reject(group_id, ErrorCode::unsupported_version, share_groups_not_enabled);
    co_return make_reply(context, response);
  }
  const auto filtered = gate.filter_authorized<Operation::describe>(request.group_ids, group_resource);
  for (const std::string& group_id : filtered.denied)
    reject(group_id, ErrorCode::group_authorization_failed,
           std::string(protocol::error_message(ErrorCode::group_authorization_failed)));
  const auto make_request = [](const std::vector<std::string>& ids) {
    protocol::ShareGroupDescribeRequest part;
    part.group_ids = ids;
    return groups::Request(std::move(part));
  };
  protocol::ResponseBudget budget(context.shard.describe_pool);
  auto parts = co_await context.broker.groups.submit_for_groups(filtered.authorized, make_group_call(context, &budget),
                                                                request.group_ids, make_request);
  for (auto& part : parts) {
    if (!part.response)
      for (const std::string& group_id : part.groups)
        reject(group_id, part.response.error(), std::string(protocol::error_message(part.response.error())));
    else
      std::ranges::move(std::get<protocol::ShareGroupDescribeResponse>(*part.response).groups,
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

// --- offsets ---

// Applies the requested change, if any, and returns the group's initialized share partitions.
static task<result<groups::ShareGroupTopicMap, ErrorCode>> update_share_topics(
    const RequestContext& context, security::Authorized access, groups::ShareGroupTopicsRequest request) {
  auto outcome = co_await call_coordinator(context, access, std::move(request));
  if (!outcome) co_return fail(outcome.error());
  auto& topics = std::get<groups::ShareGroupTopicsResponse>(*outcome);
  if (topics.error_code != ErrorCode::none) co_return fail(topics.error_code);
  co_return std::move(topics.topics);
}

static std::string default_error_message(ErrorCode error) { return std::string(protocol::error_message(error)); }

task<Reply> handle_describe_share_group_offsets(RequestContext& context,
                                                Gate<ApiKey::describe_share_group_offsets> gate) {
  MOLDAU_DECODE(DescribeShareGroupOffsetsRequest, request, context);
  protocol::DescribeShareGroupOffsetsResponse response;
  const metadata::MetadataImagePtr image = context.image();
  protocol::ResponseBudget budget(context.shard.describe_pool);
  DuplicateLimiter<std::string>(1).drop_from(request.groups, [](const auto& group) { return group.group_id; });
  for (const auto& requested : request.groups) {
    auto& group = response.groups.emplace_back();
    group.group_id = requested.group_id;
    if (!are_share_groups_enabled(context)) {
      set_error(group, ErrorCode::unsupported_version, share_groups_not_enabled);
      continue;
    }
    const auto access = gate.may<Operation::describe, ResourceType::group>(requested.group_id);
    if (!access) {
      set_error(group, ErrorCode::group_authorization_failed);
      continue;
    }
    // Queried from the group coordinator only if the request lists no topics.
    result<groups::ShareGroupTopicMap, ErrorCode> group_topics;
    if (!requested.topics)
      group_topics =
          co_await update_share_topics(context, *access, {.group = requested.group_id, .add = {}, .remove = {}});
    if (!group_topics) {
      set_error(group, group_topics.error());
      continue;
    }
    // The requested partitions, or all partitions of the group if none are specified.
    std::map<std::string, std::vector<int32_t>> partitions_by_topic;
    if (requested.topics)
      for (const auto& topic : *requested.topics) partitions_by_topic[topic.topic_name] = topic.partitions;
    else
      for (const auto& [id, topic] : *group_topics)
        if (image->find_topic(id) != nullptr) partitions_by_topic[topic.name] = topic.partitions;
    size_t bytes = 0;
    for (const auto& [name, partitions] : partitions_by_topic)
      bytes += sizeof group.topics[0] + name.size() + partitions.size() * sizeof group.topics[0].partitions[0];
    if (const ErrorCode budget_error = budget.reserve_part(bytes); budget_error != ErrorCode::none) {
      set_error(group, budget_error, protocol::ResponseBudget::message_for(budget_error));
      continue;
    }
    for (const auto& [name, partitions] : partitions_by_topic) {
      if (!gate.may<Operation::describe, ResourceType::topic>(name, requested.topics.has_value())) {
        if (!requested.topics) continue;
        auto& topic = group.topics.emplace_back();
        topic.topic_name = name;
        for (const int32_t index : partitions) {
          topic.partitions.emplace_back().partition_index = index;
          set_error(topic.partitions.back(), ErrorCode::topic_authorization_failed);
        }
        continue;
      }
      const metadata::Topic* found = image->find_topic(name);
      auto& topic = group.topics.emplace_back();
      topic.topic_name = name;
      if (found != nullptr) topic.topic_id = found->id;
      for (const int32_t index : partitions) {
        auto& partition = topic.partitions.emplace_back();
        partition.partition_index = index;
        if (found == nullptr || found->find(index) == nullptr) {
          set_error(partition, ErrorCode::unknown_topic_or_partition);
          continue;
        }
        const share::StateResult outcome =
            co_await context.broker.shares.send(share::ReadStateSummary{{requested.group_id, found->id, index}});
        if (outcome.error != ErrorCode::none) {
          set_error(partition, outcome.error);
          continue;
        }
        partition.start_offset = outcome.state.start_offset;
        partition.leader_epoch = std::max(outcome.state.leader_epoch, 0);
        const auto end = co_await context.broker.shares.end_offset(name, index);
        if (end && partition.start_offset >= 0)
          partition.lag =
              std::max<int64_t>(*end - partition.start_offset - std::max(outcome.state.delivery_complete_count, 0), 0);
      }
    }
  }
  co_return make_reply(context, response);
}

task<Reply> handle_alter_share_group_offsets(RequestContext& context, Gate<ApiKey::alter_share_group_offsets> gate) {
  MOLDAU_DECODE(AlterShareGroupOffsetsRequest, request, context);
  protocol::AlterShareGroupOffsetsResponse response;
  const auto reject = [&](ErrorCode error, std::string reason) {
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  if (!are_share_groups_enabled(context)) co_return reject(ErrorCode::unsupported_version, share_groups_not_enabled);
  if (request.group_id.empty())
    co_return reject(ErrorCode::invalid_group_id, default_error_message(ErrorCode::invalid_group_id));
  if (request.group_id.size() > max_stored_group_id_bytes)
    co_return reject(ErrorCode::invalid_group_id, share_group_id_too_long);
  const auto access = gate.may<Operation::read, ResourceType::group>(request.group_id);
  if (!access)
    co_return reject(ErrorCode::group_authorization_failed,
                     default_error_message(ErrorCode::group_authorization_failed));
  const metadata::MetadataImagePtr image = context.image();
  groups::ShareGroupTopicsRequest change{.group = request.group_id, .add = {}, .remove = {}};
  for (const auto& requested : request.topics) {
    const auto topic = resolve_topic<Operation::read>(gate, *image, requested.topic_name);
    if (!topic || topic->topic == nullptr) continue;
    groups::ShareGroupTopic& added_topic = change.add[topic->topic->id];
    added_topic.name = requested.topic_name;
    for (const auto& partition : requested.partitions)
      if (topic->has(partition.partition_index)) added_topic.partitions.push_back(partition.partition_index);
  }
  for (auto& [id, added_topic] : change.add) {
    std::ranges::sort(added_topic.partitions);
    added_topic.partitions.erase(std::ranges::unique(added_topic.partitions).begin(), added_topic.partitions.end());
  }
  // The group coordinator rejects this change if the group has members.
  const auto update_result = co_await update_share_topics(context, *access, std::move(change));
  if (!update_result) co_return reject(update_result.error(), default_error_message(update_result.error()));
  for (const auto& requested : request.topics) {
    auto& topic_response = response.responses.emplace_back();
    topic_response.topic_name = requested.topic_name;
    const auto topic = resolve_topic<Operation::read>(gate, *image, requested.topic_name);
    if (topic && topic->topic != nullptr) topic_response.topic_id = topic->topic->id;
    for (const auto& partition : requested.partitions) {
      auto& result = topic_response.partitions.emplace_back();
      result.partition_index = partition.partition_index;
      if (!topic || !topic->has(partition.partition_index)) {
        set_error(result, topic ? ErrorCode::unknown_topic_or_partition : topic.error());
        continue;
      }
      const share::SharePartitionKey key{request.group_id, topic->topic->id, partition.partition_index};
      const share::StateResult summary = co_await context.broker.shares.send(share::ReadStateSummary{key});
      const auto outcome = summary.error != ErrorCode::none
                               ? summary
                               : co_await context.broker.shares.send(share::InitializeState{
                                     key, summary.state.state_epoch + 1, partition.start_offset});
      if (outcome.error != ErrorCode::none) set_error(result, outcome.error);
    }
  }
  co_return make_reply(context, response);
}

task<Reply> handle_delete_share_group_offsets(RequestContext& context, Gate<ApiKey::delete_share_group_offsets> gate) {
  MOLDAU_DECODE(DeleteShareGroupOffsetsRequest, request, context);
  protocol::DeleteShareGroupOffsetsResponse response;
  const auto reject = [&](ErrorCode error, std::string reason) {
    set_error(response, error, std::move(reason));
    return make_reply(context, response);
  };
  if (!are_share_groups_enabled(context)) co_return reject(ErrorCode::unsupported_version, share_groups_not_enabled);
  if (request.group_id.empty())
    co_return reject(ErrorCode::invalid_group_id, default_error_message(ErrorCode::invalid_group_id));
  const auto access = gate.may<Operation::delete_, ResourceType::group>(request.group_id);
  if (!access)
    co_return reject(ErrorCode::group_authorization_failed,
                     default_error_message(ErrorCode::group_authorization_failed));
  const metadata::MetadataImagePtr image = context.image();
  groups::ShareGroupTopicsRequest change{.group = request.group_id, .add = {}, .remove = {}};
  for (const auto& requested : request.topics) {
    auto& topic_response = response.responses.emplace_back();
    topic_response.topic_name = requested.topic_name;
    const auto topic = resolve_topic<Operation::read>(gate, *image, requested.topic_name);
    if (!topic || topic->topic == nullptr) {
      set_error(topic_response, topic ? ErrorCode::unknown_topic_or_partition : topic.error());
      continue;
    }
    topic_response.topic_id = topic->topic->id;
    change.remove.push_back(topic->topic->id);
  }
  if (const auto update_result = co_await update_share_topics(context, *access, std::move(change)); !update_result) {
    response.responses.clear();
    co_return reject(update_result.error(), default_error_message(update_result.error()));
  }
  for (auto& topic_response : response.responses) {
    const metadata::Topic* topic = image->find_topic(topic_response.topic_id);
    if (topic_response.error_code != ErrorCode::none || topic == nullptr) continue;
    // Delete the share state of every partition of the topic, because an earlier request may have failed partway and
    // left state that the group no longer lists.
    for (const metadata::Partition& partition : topic->partitions) {
      const share::StateResult outcome =
          co_await context.broker.shares.send(share::DeleteState{{request.group_id, topic->id, partition.index}});
      if (outcome.error == ErrorCode::none) continue;
      set_error(topic_response, outcome.error);
      break;
    }
  }
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
