#include "client/groups/share_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "protocol/messages/alter_share_group_offsets_request.h"
#include "protocol/messages/alter_share_group_offsets_response.h"
#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/describe_producers_response.h"
#include "protocol/messages/describe_share_group_offsets_request.h"
#include "protocol/messages/describe_share_group_offsets_response.h"
#include "protocol/messages/share_group_describe_request.h"
#include "protocol/messages/share_group_describe_response.h"

namespace moldau::client {

using protocol::AlterShareGroupOffsetsResponse;
using protocol::DescribeShareGroupOffsetsResponse;
using protocol::ErrorCode;
using protocol::ShareGroupDescribeResponse;

namespace {

GroupDescription description_of(ShareGroupDescribeResponse::DescribedGroup& group, GroupBudget& budget) {
  GroupDescription description{.id = group.group_id,
                               .state = group.group_state,
                               .type = std::string(share_group_type),
                               .protocol = group.assignor_name,
                               .epoch = group.group_epoch,
                               .assignment_epoch = group.assignment_epoch};
  for (auto& member : group.members) {
    std::ranges::sort(member.subscribed_topic_names);
    std::vector<TopicPartition> assignment;
    for (const auto& topic : member.assignment.topic_partitions)
      budget.add(assignment, topic.topic_name, topic.partitions);
    std::ranges::sort(assignment);
    description.members.push_back({.id = member.member_id,
                                   .client_id = member.client_id,
                                   .host = member.client_host,
                                   .topics = member.subscribed_topic_names,
                                   .assignment = assignment,
                                   .target_assignment = assignment,
                                   .epoch = member.member_epoch,
                                   .uses_classic_protocol = false});
  }
  return description;
}

protocol::DescribeShareGroupOffsetsRequest all_share_offsets_request(const std::vector<std::string>& ids) {
  protocol::DescribeShareGroupOffsetsRequest request;
  for (const std::string& id : ids) {
    auto& group = request.groups.emplace_back();
    group.group_id = id;
    group.topics.reset();
  }
  return request;
}

std::vector<CommittedOffset> offsets_in(
    const DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup& group, GroupBudget& budget) {
  std::vector<CommittedOffset> offsets;
  for (const auto& topic : group.topics) {
    if (!budget.charge(topic.partitions.size(), topic.topic_name.size())) break;
    for (const auto& partition : topic.partitions) {
      if (partition.error_code != ErrorCode::none || partition.start_offset < 0) continue;
      offsets.push_back({.partition = {topic.topic_name, partition.partition_index},
                         .offset = partition.start_offset,
                         .leader_epoch = partition.leader_epoch,
                         .lag = partition.lag});
    }
  }
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  return offsets;
}

template <class Response>
ErrorCode single_group_error(const Response& response) {
  return response.groups.empty() ? ErrorCode::group_id_not_found : response.groups.front().error_code;
}

InFlightRecords in_flight_of(const protocol::DescribeProducersResponse::PartitionResponse& partition) {
  InFlightRecords records{.count = partition.in_flight_count, .blocked_by_key_count = partition.waiting_for_key_count};
  for (const auto& range : partition.in_flight_ranges)
    records.ranges.push_back({.first_offset = range.first_offset,
                              .last_offset = range.last_offset,
                              .state = static_cast<InFlightRecords::Range::State>(range.delivery_state),
                              .delivery_count = range.delivery_count,
                              .member_id = range.member_id,
                              .remaining_ms = range.remaining_ms});
  return records;
}

}  // namespace

task<std::map<TopicPartition, InFlightRecords>> records_in_flight(Cluster& cluster, std::string group_id,
                                                                  std::vector<TopicPartition> partitions) {
  std::map<std::string, std::vector<int32_t>> by_topic;
  for (const auto& [topic, index] : partitions) by_topic[topic].push_back(index);
  std::map<int32_t, protocol::DescribeProducersRequest> by_leader;
  for (const auto& [name, indexes] : by_topic) {
    const auto topic = co_await cluster.topic(name, false, false);
    if (!topic) continue;
    for (const int32_t index : indexes) {
      if (index < 0 || std::cmp_greater_equal(index, (*topic)->partitions.size())) continue;
      const int32_t leader = (*topic)->partitions[static_cast<size_t>(index)].leader_id;
      if (leader < 0) continue;
      auto& topics = by_leader[leader].topics;
      if (topics.empty() || topics.back().name != name) topics.emplace_back().name = name;
      topics.back().partition_indexes.push_back(index);
    }
  }
  std::map<TopicPartition, InFlightRecords> found;
  for (auto& [leader, request] : by_leader) {
    request.share_group_id = group_id;
    const auto broker = co_await cluster.broker(leader);
    if (!broker) continue;
    const auto response = co_await (*broker)->call<protocol::DescribeProducersResponse>(std::move(request));
    if (!response) continue;
    for (const auto& topic : response->message.topics)
      for (const auto& partition : topic.partitions)
        if (partition.in_flight_count >= 0) found[{topic.name, partition.partition_index}] = in_flight_of(partition);
  }
  co_return found;
}

task<client_result<GroupDescription>> describe_share_group(Cluster& cluster, std::string group_id) {
  protocol::ShareGroupDescribeRequest request;
  request.group_ids = {group_id};
  MOLDAU_CO_TRY(auto response, co_await cluster.call_coordinator<ShareGroupDescribeResponse>(
                                   group_id, std::move(request), single_group_error<ShareGroupDescribeResponse>));
  if (const ErrorCode code = single_group_error(response.message); code != ErrorCode::none)
    co_return fail(server_error(code, "cannot describe group " + group_id));
  GroupBudget budget(cluster);
  GroupDescription description = description_of(response.message.groups.front(), budget);
  if (auto budget_error = budget.finish(description)) co_return fail(*std::move(budget_error));
  co_return description;
}

task<client_result<std::vector<CommittedOffset>>> share_group_offsets(Cluster& cluster, std::string group_id) {
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_coordinator<DescribeShareGroupOffsetsResponse>(
                                         group_id, all_share_offsets_request({group_id}),
                                         single_group_error<DescribeShareGroupOffsetsResponse>));
  if (const ErrorCode code = single_group_error(response.message); code != ErrorCode::none)
    co_return fail(server_error(code, "offsets of group " + group_id));
  GroupBudget budget(cluster);
  std::vector<CommittedOffset> offsets = offsets_in(response.message.groups.front(), budget);
  if (auto budget_error = budget.finish(group_id, offsets)) co_return fail(*std::move(budget_error));
  co_return offsets;
}

task<client_result<std::vector<CommittedOffset>>> offsets_of(Cluster& cluster, std::string group_id, std::string type) {
  if (type == share_group_type) co_return co_await share_group_offsets(cluster, std::move(group_id));
  co_return co_await committed_offsets(cluster, std::move(group_id));
}

task<client_result<>> set_share_group_offsets(Cluster& cluster, std::string group_id,
                                              std::vector<CommittedOffset> offsets) {
  protocol::AlterShareGroupOffsetsRequest request;
  request.group_id = group_id;
  std::ranges::sort(offsets, {}, &CommittedOffset::partition);
  for (const auto& [partition, offset, leader_epoch, metadata, lag] : offsets) {
    if (request.topics.empty() || request.topics.back().topic_name != partition.topic)
      request.topics.emplace_back().topic_name = partition.topic;
    auto& entry = request.topics.back().partitions.emplace_back();
    entry.partition_index = partition.partition;
    entry.start_offset = offset;
  }
  const auto code_of = [](const AlterShareGroupOffsetsResponse& response) { return response.error_code; };
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_coordinator<AlterShareGroupOffsetsResponse>(
                                         group_id, std::move(request), code_of));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, "cannot set the offsets of group " + group_id,
                                response.message.error_message.value_or("")));
  for (const auto& topic : response.message.responses) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == ErrorCode::none) continue;
      co_return fail(server_error(partition.error_code,
                                  fmt::format("cannot set the offset of group {} for {}-{}", group_id, topic.topic_name,
                                              partition.partition_index),
                                  partition.error_message.value_or("")));
    }
  }
  co_return client_result<>{};
}

task<client_result<std::vector<GroupWithOffsets>>> share_groups_coordinated_by(BrokerPtr broker,
                                                                               std::vector<std::string> ids,
                                                                               GroupBudget& budget) {
  std::map<std::string, GroupWithOffsets> groups;
  protocol::ShareGroupDescribeRequest describe;
  describe.group_ids = ids;
  MOLDAU_CO_TRY(auto response, co_await broker->call<ShareGroupDescribeResponse>(std::move(describe)));
  for (auto& group : response.message.groups) {
    GroupWithOffsets& entry = groups[group.group_id];
    entry.description = description_of(group, budget);
    entry.error = budget.finish(entry.description);
    entry.description.coordinator = broker->address();
    if (group.error_code != ErrorCode::none)
      entry.error = server_error(group.error_code, "cannot describe group " + group.group_id);
  }
  MOLDAU_CO_TRY(const auto offsets,
                co_await broker->call<DescribeShareGroupOffsetsResponse>(all_share_offsets_request(ids)));
  for (const auto& group : offsets.message.groups) {
    GroupWithOffsets& entry = groups[group.group_id];
    entry.offsets = offsets_in(group, budget);
    if (auto budget_error = budget.finish(group.group_id, entry.offsets)) entry.error = std::move(budget_error);
    if (group.error_code != ErrorCode::none)
      entry.error = server_error(group.error_code, "offsets of group " + group.group_id);
  }
  std::vector<GroupWithOffsets> all_groups;
  for (auto& [id, group] : groups) all_groups.push_back(std::move(group));
  co_return all_groups;
}

}  // namespace moldau::client
