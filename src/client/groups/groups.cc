#include "client/groups/groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "client/groups/consumer_protocol.h"
#include "client/groups/group_budget.h"
#include "client/groups/listed_groups.h"
#include "client/groups/offset_commit_request.h"
#include "client/groups/share_groups.h"
#include "client/groups/streams_groups.h"
#include "client/query_brokers.h"
#include "protocol/messages/consumer_group_describe_request.h"
#include "protocol/messages/consumer_group_describe_response.h"
#include "protocol/messages/delete_groups_request.h"
#include "protocol/messages/delete_groups_response.h"
#include "protocol/messages/describe_groups_request.h"
#include "protocol/messages/describe_groups_response.h"
#include "protocol/messages/list_groups_request.h"
#include "protocol/messages/list_groups_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/offset_delete_request.h"
#include "protocol/messages/offset_delete_response.h"
#include "protocol/messages/offset_fetch_request.h"
#include "protocol/messages/offset_fetch_response.h"
#include "protocol/response_budget.h"

namespace moldau::client {

using protocol::ErrorCode;

namespace {

// The last OffsetCommit and OffsetFetch version that uses topic names rather than topic ids. Administrators refer to
// topics by name.
constexpr int16_t last_version_with_names = 9;

constexpr int8_t classic_member_type = 0;  // MemberType in ConsumerGroupDescribe

template <class Assignment>
std::vector<TopicPartition> partitions_of(const Assignment& assignment, GroupBudget& budget) {
  std::vector<TopicPartition> partitions;
  for (const auto& topic : assignment.topic_partitions) budget.add(partitions, topic.topic_name, topic.partitions);
  std::ranges::sort(partitions);
  return partitions;
}

GroupDescription description_of(protocol::ConsumerGroupDescribeResponse::DescribedGroup& group, GroupBudget& budget) {
  GroupDescription description{.id = group.group_id,
                               .state = group.group_state,
                               .type = "consumer",
                               .protocol = group.assignor_name,
                               .epoch = group.group_epoch,
                               .assignment_epoch = group.assignment_epoch};
  for (auto& member : group.members) {
    std::ranges::sort(member.subscribed_topic_names);
    // Clients may send an empty regex to indicate that they have no regex subscription.
    if (member.subscribed_topic_regex == "") member.subscribed_topic_regex.reset();
    description.members.push_back({.id = member.member_id,
                                   .instance_id = member.instance_id,
                                   .client_id = member.client_id,
                                   .host = member.client_host,
                                   .topics = member.subscribed_topic_names,
                                   .topic_regex = member.subscribed_topic_regex,
                                   .assignment = partitions_of(member.assignment, budget),
                                   .target_assignment = partitions_of(member.target_assignment, budget),
                                   .epoch = member.member_epoch,
                                   .uses_classic_protocol = member.member_type == classic_member_type});
  }
  return description;
}

GroupDescription description_of(const protocol::DescribeGroupsResponse::DescribedGroup& group, GroupBudget& budget) {
  GroupDescription description{
      .id = group.group_id, .state = group.group_state, .type = "classic", .protocol = group.protocol_data};
  for (const auto& member : group.members) {
    const std::vector<TopicPartition> assignment = decode_assignment(member.member_assignment, budget);
    description.members.push_back({.id = member.member_id,
                                   .instance_id = member.group_instance_id,
                                   .client_id = member.client_id,
                                   .host = member.client_host,
                                   .topics = decode_subscription(member.member_metadata, budget),
                                   .assignment = assignment,
                                   .target_assignment = assignment});
  }
  return description;
}

// Returns the coordinator's entry for the group, which may carry an error code.
template <class Response>
task<client_result<typename Response::DescribedGroup>> describe_at_coordinator(Cluster& cluster, std::string group_id,
                                                                               AnyRequest request) {
  MOLDAU_CO_TRY(auto decoded,
                co_await cluster.call_coordinator<Response>(group_id, std::move(request), [](const Response& response) {
                  return response.groups.empty() ? ErrorCode::none : response.groups.front().error_code;
                }));
  if (decoded.message.groups.empty())
    co_return fail(server_error(ErrorCode::group_id_not_found, "cannot describe group " + group_id));
  co_return std::move(decoded.message.groups.front());
}

// Describes a KIP-848 consumer group, which DescribeGroups does not support.
task<client_result<GroupDescription>> describe_consumer_group(Cluster& cluster, std::string group_id) {
  protocol::ConsumerGroupDescribeRequest request;
  request.group_ids = {group_id};
  MOLDAU_CO_TRY(auto group, co_await describe_at_coordinator<protocol::ConsumerGroupDescribeResponse>(
                                cluster, group_id, std::move(request)));
  if (group.error_code != ErrorCode::none)
    co_return fail(
        server_error(group.error_code, "cannot describe group " + group_id, group.error_message.value_or("")));
  GroupBudget budget(cluster);
  GroupDescription description = description_of(group, budget);
  if (auto budget_error = budget.finish(description)) co_return fail(*std::move(budget_error));
  co_return description;
}

GroupListing listing_of(protocol::ListGroupsResponse::ListedGroup& group) {
  return {.id = std::move(group.group_id),
          .protocol_type = std::move(group.protocol_type),
          .state = std::move(group.group_state),
          .type = std::move(group.group_type)};
}

task<client_result<GroupList>> list_groups_on_brokers(Cluster& cluster, const protocol::MetadataResponse& metadata) {
  GroupList list;
  for (const auto& broker : metadata.brokers) {
    MOLDAU_CO_TRY(const BrokerPtr connection, co_await cluster.broker(broker.node_id));
    MOLDAU_CO_TRY(auto decoded, co_await connection->call<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{}));
    const ErrorCode error = decoded.message.error_code;
    const std::string subject = fmt::format("cannot list the groups at {}", connection->address());
    if (error == protocol::ResponseBudget::too_large)
      list.error = server_error(error, subject,
                                "the list is incomplete; delete unused groups, or raise the broker's memory limit");
    else if (error != ErrorCode::none)
      co_return fail(server_error(error, subject));
    for (auto& group : decoded.message.groups) list.groups.push_back(listing_of(group));
  }
  std::ranges::sort(list.groups, {}, &GroupListing::id);
  co_return list;
}

}  // namespace

task<client_result<GroupList>> list_groups(Cluster& cluster) {
  return query_brokers(cluster, std::vector<std::string>{}, list_groups_on_brokers);
}

namespace {

// Describes a non-classic group, which DescribeGroups does not support.
task<client_result<GroupDescription>> describe_non_classic_group(Cluster& cluster, std::string group_id) {
  Error not_found = server_error(ErrorCode::group_id_not_found, "cannot describe group " + group_id);
  bool has_broker_error = false;
  for (const auto describe : {describe_consumer_group, describe_share_group, describe_streams_group}) {
    auto details = co_await describe(cluster, group_id);
    if (details) co_return details;
    // A broker that does not support a group type cannot have a group of that type.
    const Error& error = details.error();
    if (error.kind == Error::Kind::unsupported || error.code == ErrorCode::unsupported_version) continue;
    if (error.code != ErrorCode::group_id_not_found) co_return details;
    if (!has_broker_error) not_found = error;
    has_broker_error = true;
  }
  co_return fail(std::move(not_found));
}

}  // namespace

task<client_result<GroupDescription>> describe_group(Cluster& cluster, std::string group_id) {
  protocol::DescribeGroupsRequest request;
  request.groups = {group_id};
  MOLDAU_CO_TRY(const auto group, co_await describe_at_coordinator<protocol::DescribeGroupsResponse>(
                                      cluster, group_id, std::move(request)));
  const bool is_not_classic = group.error_code == ErrorCode::group_id_not_found || group.group_state == "Dead";
  GroupDescription description;
  if (is_not_classic) {
    MOLDAU_CO_TRY(description, co_await describe_non_classic_group(cluster, group_id));
  } else {
    if (group.error_code != ErrorCode::none) {
      co_return fail(server_error(group.error_code, "cannot describe group " + group_id,
                                  group.error_message ? *group.error_message : std::string_view{}));
    }
    GroupBudget budget(cluster);
    description = description_of(group, budget);
    if (auto budget_error = budget.finish(description)) co_return fail(*std::move(budget_error));
  }
  std::ranges::sort(description.members, {}, &GroupMember::id);
  MOLDAU_CO_TRY(const BrokerPtr coordinator, co_await cluster.group_coordinator(group_id));
  description.coordinator = coordinator->address();
  co_return description;
}

namespace {

// Extracts the committed offsets from the topics of an OffsetFetch response, sorted by partition.
template <class Topics>
std::vector<CommittedOffset> offsets_in(const Topics& topics, GroupBudget& budget) {
  std::vector<CommittedOffset> offsets;
  for (const auto& topic : topics) {
    if (!budget.charge(topic.partitions.size(), topic.name.size())) break;
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::none || partition.committed_offset < 0) continue;
      offsets.push_back({.partition = {topic.name, partition.partition_index},
                         .offset = partition.committed_offset,
                         .leader_epoch = partition.committed_leader_epoch,
                         .metadata = partition.metadata.value_or("")});
    }
  }
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  return offsets;
}

bool has_unstable_offsets(const protocol::OffsetFetchResponse& response) {
  const auto is_unstable = [](const auto& topic) {
    return std::ranges::any_of(topic.partitions,
                               [](const auto& entry) { return entry.error_code == ErrorCode::unstable_offset_commit; });
  };
  return std::ranges::any_of(response.topics, is_unstable) ||
         std::ranges::any_of(response.groups,
                             [&](const auto& group) { return std::ranges::any_of(group.topics, is_unstable); });
}

}  // namespace

task<client_result<std::vector<CommittedOffset>>> committed_offsets(Cluster& cluster, std::string group_id,
                                                                    Isolation isolation) {
  using Response = protocol::OffsetFetchResponse;
  protocol::OffsetFetchRequest request;
  request.group_id = group_id;
  request.topics.reset();
  auto& group_request = request.groups.emplace_back();
  group_request.group_id = group_id;
  group_request.topics.reset();
  request.require_stable = isolation == Isolation::read_committed;
  const auto code_of = [](const Response& response) {
    if (has_unstable_offsets(response)) return ErrorCode::unstable_offset_commit;
    return response.groups.empty() ? response.error_code : response.groups.front().error_code;
  };
  const int64_t deadline_us = cluster.retry_deadline_us();
  DecodedResponse<Response> decoded;
  while (true) {
    MOLDAU_CO_TRY(decoded,
                  co_await cluster.call_coordinator<Response>(group_id, request, code_of, last_version_with_names));
    const ErrorCode code = code_of(decoded.message);
    if (code == ErrorCode::none) break;
    if (code != ErrorCode::unstable_offset_commit || !co_await cluster.back_off(deadline_us))
      co_return fail(server_error(code, "offsets of group " + group_id));
  }
  GroupBudget budget(cluster);
  std::vector<CommittedOffset> offsets = decoded.version >= 8 && !decoded.message.groups.empty()
                                             ? offsets_in(decoded.message.groups.front().topics, budget)
                                             : offsets_in(decoded.message.topics, budget);
  if (auto budget_error = budget.finish(group_id, offsets)) co_return fail(*std::move(budget_error));
  co_return offsets;
}

static task<client_result<std::map<std::string, GroupWithOffsets>>> describe_group_batch(
    BrokerPtr broker, std::span<const GroupListing> listings, GroupBudget& budget, GroupDetail detail) {
  std::map<std::string, GroupWithOffsets> groups;
  protocol::DescribeGroupsRequest describe_classic;
  protocol::ConsumerGroupDescribeRequest describe_consumer;
  protocol::OffsetFetchRequest fetch_offsets;
  std::vector<std::string> share_groups;
  std::vector<std::string> streams_groups;
  const std::map<std::string, std::vector<std::string>*, std::less<>> by_type = {
      {"classic", &describe_classic.groups},
      {"consumer", &describe_consumer.group_ids},
      {std::string(share_group_type), &share_groups},
      {std::string(streams_group_type), &streams_groups}};
  for (const auto& group : listings) {
    const std::string type = group.type.empty() ? "classic" : group.type;
    const auto ids_for_type = by_type.find(type);
    if (ids_for_type == by_type.end()) continue;
    if (detail == GroupDetail::members_and_offsets || type == share_group_type)
      ids_for_type->second->push_back(group.id);
    if (type == share_group_type) continue;
    groups[group.id].description = {.id = group.id, .state = group.state, .type = type};
    auto& group_request = fetch_offsets.groups.emplace_back();
    group_request.group_id = group.id;
    group_request.topics.reset();
  }
  const auto describe = [&groups, &broker, &budget](auto& details) {
    GroupWithOffsets& group = groups[details.group_id];
    if (details.error_code == ErrorCode::none)
      group.description = description_of(details, budget);
    else
      group.error = server_error(details.error_code, "cannot describe group " + details.group_id);
    if (auto budget_error = budget.finish(group.description)) group.error = std::move(budget_error);
    group.description.coordinator = broker->address();
  };
  if (!describe_classic.groups.empty()) {
    MOLDAU_CO_TRY(auto decoded, co_await broker->call<protocol::DescribeGroupsResponse>(std::move(describe_classic)));
    for (auto& details : decoded.message.groups) describe(details);
  }
  if (!describe_consumer.group_ids.empty()) {
    MOLDAU_CO_TRY(auto decoded,
                  co_await broker->call<protocol::ConsumerGroupDescribeResponse>(std::move(describe_consumer)));
    for (auto& details : decoded.message.groups) describe(details);
  }
  if (!streams_groups.empty()) {
    MOLDAU_CO_TRY(auto details, co_await streams_groups_coordinated_by(broker, std::move(streams_groups), budget));
    for (GroupWithOffsets& group : details) groups[group.description.id] = std::move(group);
  }
  if (!fetch_offsets.groups.empty()) {
    MOLDAU_CO_TRY(auto decoded, co_await broker->call<protocol::OffsetFetchResponse>(std::move(fetch_offsets), 0,
                                                                                     last_version_with_names));
    for (const auto& group_response : decoded.message.groups) {
      GroupWithOffsets& group = groups[group_response.group_id];
      group.offsets = offsets_in(group_response.topics, budget);
      if (auto budget_error = budget.finish(group_response.group_id, group.offsets))
        group.error = std::move(budget_error);
      if (group_response.error_code != ErrorCode::none)
        group.error = server_error(group_response.error_code, "offsets of group " + group_response.group_id);
    }
  }
  if (!share_groups.empty()) {
    MOLDAU_CO_TRY(auto details, co_await share_groups_coordinated_by(broker, std::move(share_groups), budget));
    for (GroupWithOffsets& group : details) groups[group.description.id] = std::move(group);
  }
  co_return groups;
}

task<client_result<std::vector<GroupListing>>> list_groups_at(BrokerPtr broker) {
  MOLDAU_CO_TRY(auto response, co_await broker->call<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{}));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(
        server_error(response.message.error_code, fmt::format("cannot list the groups at {}", broker->address())));
  std::vector<GroupListing> groups;
  groups.reserve(response.message.groups.size());
  for (auto& group : response.message.groups) groups.push_back(listing_of(group));
  co_return groups;
}

size_t groups_per_request(std::span<const GroupListing> groups) {
  // A broker closes the connection if a request exceeds its memory limit.
  constexpr size_t max_request_bytes = 256 << 10, bytes_per_group = 256;
  size_t count = 0;
  for (size_t bytes = 0; count < groups.size() && bytes < max_request_bytes; ++count)
    bytes += bytes_per_group + groups[count].id.size();
  return count;
}

task<client_result<std::vector<GroupWithOffsets>>> describe_listed_groups(BrokerPtr broker,
                                                                          std::span<const GroupListing> groups,
                                                                          GroupBudget& budget, GroupDetail detail) {
  std::vector<GroupWithOffsets> described;
  for (std::span rest = groups; !rest.empty();) {
    const size_t count = groups_per_request(rest);
    MOLDAU_CO_TRY(auto batch, co_await describe_group_batch(broker, rest.first(count), budget, detail));
    for (auto& [id, group] : batch) described.push_back(std::move(group));
    rest = rest.subspan(count);
  }
  co_return described;
}

task<client_result<std::vector<GroupWithOffsets>>> groups_coordinated_by(Cluster& cluster, int32_t broker_id) {
  MOLDAU_CO_TRY(const BrokerPtr broker, co_await cluster.broker(broker_id));
  MOLDAU_CO_TRY(auto listed, co_await list_groups_at(broker));
  std::ranges::sort(listed, {}, &GroupListing::id);
  GroupBudget budget(cluster);
  co_return co_await describe_listed_groups(broker, listed, budget, GroupDetail::members_and_offsets);
}

task<client_result<>> commit_offsets(Cluster& cluster, std::string group_id, std::vector<CommittedOffset> offsets,
                                     CommittingMember member) {
  using Response = protocol::OffsetCommitResponse;
  protocol::OffsetCommitRequest request;
  request.group_id = group_id;
  add_offsets(request, std::move(offsets), std::move(member));
  MOLDAU_CO_TRY(auto decoded, co_await cluster.call_coordinator<Response>(group_id, request, first_error<Response>,
                                                                          last_version_with_names));
  for (const auto& topic : decoded.message.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::none) continue;
      co_return fail(server_error(partition.error_code, fmt::format("cannot set the offset of group {} for {}-{}",
                                                                    group_id, topic.name, partition.partition_index)));
    }
  }
  co_return client_result<>{};
}

task<client_result<>> delete_group(Cluster& cluster, std::string group_id) {
  using Response = protocol::DeleteGroupsResponse;
  protocol::DeleteGroupsRequest request;
  request.groups_names = {group_id};
  const auto code_of = [](const Response& response) {
    return response.results.empty() ? ErrorCode::none : response.results.front().error_code;
  };
  MOLDAU_CO_TRY(auto decoded, co_await cluster.call_coordinator<Response>(group_id, request, code_of));
  if (const ErrorCode code = code_of(decoded.message); code != ErrorCode::none)
    co_return fail(server_error(code, fmt::format("cannot delete group {}", group_id)));
  co_return client_result<>{};
}

task<client_result<>> delete_offsets(Cluster& cluster, std::string group_id, std::vector<TopicPartition> partitions) {
  using Response = protocol::OffsetDeleteResponse;
  protocol::OffsetDeleteRequest request;
  request.group_id = group_id;
  for (const auto& [topic, index] : partitions) {
    if (request.topics.empty() || request.topics.back().name != topic) request.topics.emplace_back().name = topic;
    request.topics.back().partitions.emplace_back().partition_index = index;
  }
  const auto code_of = [](const Response& response) { return response.error_code; };
  MOLDAU_CO_TRY(const auto decoded, co_await cluster.call_coordinator<Response>(group_id, request, code_of));
  if (decoded.message.error_code != ErrorCode::none)
    co_return fail(
        server_error(decoded.message.error_code, fmt::format("cannot delete offsets of group {}", group_id)));
  for (const auto& topic : decoded.message.topics)
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::none) continue;
      Error error = server_error(partition.error_code, fmt::format("cannot delete the offsets of group {} for topic {}",
                                                                   group_id, topic.name));
      if (partition.error_code == ErrorCode::group_subscribed_to_topic)
        error.advice = "Remove the topic from the members' subscriptions, or stop them";
      co_return fail(std::move(error));
    }
  co_return client_result<>{};
}

}  // namespace moldau::client
