#include "client/admin/nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "client/admin/acls.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/messages/describe_quorum_request.h"
#include "protocol/messages/describe_quorum_response.h"
#include "protocol/messages/unregister_broker_request.h"
#include "protocol/messages/unregister_broker_response.h"
#include "protocol/topic_name.h"

namespace moldau::client {

using protocol::DescribeQuorumResponse;
using protocol::ErrorCode;

const BrokerDescription* ClusterDescription::find(int32_t broker_id) const {
  const auto found = std::ranges::find(brokers, broker_id, &BrokerDescription::id);
  return found == brokers.end() ? nullptr : &*found;
}

bool ClusterDescription::is_running(int32_t broker_id) const {
  const BrokerDescription* broker = find(broker_id);
  return broker != nullptr && !broker->is_fenced;
}

bool QuorumDescription::is_voter(int32_t node_id) const {
  return std::ranges::find(voters, node_id, &QuorumReplica::id) != voters.end();
}

// All fetch timestamps come from the leader's clock, so they are comparable.
std::vector<int32_t> QuorumDescription::missing_voters() const {
  constexpr int64_t max_fetch_age_ms = 10'000;
  const auto leader = std::ranges::find(voters, leader_id, &QuorumReplica::id);
  std::vector<int32_t> ids;
  for (const QuorumReplica& voter : voters)
    if (leader != voters.end() && leader->last_fetch_ms - voter.last_fetch_ms > max_fetch_age_ms)
      ids.push_back(voter.id);
  return ids;
}

task<client_result<ClusterDescription>> describe_cluster(Cluster& cluster) {
  protocol::DescribeClusterRequest request;
  request.include_fenced_brokers = true;
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<protocol::DescribeClusterResponse>(std::move(request)));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, "cannot describe the cluster",
                                response.message.error_message.value_or("")));
  ClusterDescription description{.id = std::move(response.message.cluster_id)};
  for (auto& broker : response.message.brokers)
    description.brokers.push_back({.id = broker.broker_id,
                                   .host = std::move(broker.host),
                                   .port = broker.port,
                                   .rack = std::move(broker.rack),
                                   .is_fenced = broker.is_fenced});
  std::ranges::sort(description.brokers, {}, &BrokerDescription::id);
  co_return description;
}

// The rights on a topic depend only on the ACLs that match its name. So one name for each pattern, and one that matches
// none, show how the broker treats the caller for every topic, whatever principal it takes the caller for.
task<client_result<bool>> may_hide_topics(Cluster& cluster) {
  constexpr int8_t topic_type = 2;
  constexpr int8_t prefixed_pattern = 4;
  const std::string unused_name = "__moldau_permission_check";
  AclFilter filter = any_acl_filter();
  filter.resource_type_filter = topic_type;
  const auto acls = co_await describe_acls(cluster, filter);
  if (!acls && acls.error().code == ErrorCode::cluster_authorization_failed) co_return true;
  if (!acls && acls.error().code != ErrorCode::security_disabled && acls.error().kind != Error::Kind::unsupported)
    co_return fail(Error(acls.error()));
  std::set<std::string> names{unused_name};
  for (const Acl& acl : acls.value_or(std::vector<Acl>())) {
    const bool is_prefix = acl.resource_pattern_type == prefixed_pattern;
    if (acl.resource_name.size() <= protocol::topic_name_max_length)
      names.insert(acl.resource_name + (is_prefix ? unused_name : ""));
  }
  for (auto next = names.begin(); next != names.end();) {
    std::vector<std::string> batch;
    while (next != names.end() && batch.size() < topics_per_request) batch.push_back(*next++);
    MOLDAU_CO_TRY(const auto response, co_await cluster.metadata(std::move(batch)));
    for (const auto& topic : response.topics)
      if (topic.error_code == ErrorCode::topic_authorization_failed) co_return true;
  }
  co_return false;
}

static std::vector<QuorumReplica> quorum_replicas(const std::vector<DescribeQuorumResponse::ReplicaState>& states) {
  std::vector<QuorumReplica> replicas;
  for (const auto& state : states)
    replicas.push_back({.id = state.replica_id,
                        .directory_id = state.replica_directory_id,
                        .log_end_offset = state.log_end_offset,
                        .last_fetch_ms = state.last_fetch_timestamp,
                        .last_caught_up_ms = state.last_caught_up_timestamp});
  std::ranges::sort(replicas, {}, &QuorumReplica::id);
  return replicas;
}

task<client_result<QuorumDescription>> describe_quorum(Cluster& cluster) {
  protocol::DescribeQuorumRequest request;
  request.topics = {{.topic_name = "__cluster_metadata", .partitions = {{.partition_index = 0}}}};
  MOLDAU_CO_TRY(auto response, co_await cluster.call_any<DescribeQuorumResponse>(std::move(request)));
  constexpr std::string_view error_prefix = "cannot describe the metadata quorum";
  if (response.message.error_code != ErrorCode::none)
    co_return fail(
        server_error(response.message.error_code, error_prefix, response.message.error_message.value_or("")));
  if (response.message.topics.empty() || response.message.topics.front().partitions.empty())
    co_return fail(Error{.kind = Error::Kind::malformed,
                         .message = "the DescribeQuorum response has no entry for the metadata partition"});
  const auto& partition = response.message.topics.front().partitions.front();
  if (partition.error_code != ErrorCode::none)
    co_return fail(server_error(partition.error_code, error_prefix, partition.error_message.value_or("")));
  co_return QuorumDescription{.leader_id = partition.leader_id,
                              .leader_epoch = partition.leader_epoch,
                              .high_watermark = partition.high_watermark,
                              .voters = quorum_replicas(partition.current_voters),
                              .observers = quorum_replicas(partition.observers)};
}

task<client_result<>> unregister_broker(Cluster& cluster, int32_t broker_id) {
  protocol::UnregisterBrokerRequest request;
  request.broker_id = broker_id;
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::UnregisterBrokerResponse>(std::move(request)));
  if (response.message.error_code != ErrorCode::none)
    co_return fail(server_error(response.message.error_code, fmt::format("cannot unregister broker {}", broker_id),
                                response.message.error_message.value_or("")));
  co_return client_result<>{};
}

}  // namespace moldau::client
