#include "console/api/visibility.h"

#include "client/groups/listed_groups.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"
#include "protocol/topic_name.h"
#include "security/access.h"
#include "server/node.h"

namespace moldau::console {

static bool has_authorizer(const ApiRequest& request) { return request.node->listeners()->node.authorizer.has_value(); }

task<client_result<VisibleNames>> visible_topics(client::Cluster& cluster, const ApiRequest& request) {
  VisibleNames visible{.has_all = !has_authorizer(request)};
  if (!visible.has_all && request.node->image()->topic_ids.size() > metadata::max_examined_topics) {
    MOLDAU_CO_TRY(const auto listed, co_await cluster.notable_topics());
    visible.has_all = listed.may_describe_all;
  }
  if (visible.has_all) co_return visible;
  MOLDAU_CO_TRY(const auto response, co_await cluster.metadata(std::nullopt));
  for (const auto& topic : response.topics)
    if (topic.name && topic.error_code != protocol::ErrorCode::topic_authorization_failed)
      visible.names.insert(*topic.name);
  co_return visible;
}

task<client_result<VisibleNames>> visible_groups(client::Cluster& cluster, const ApiRequest& request,
                                                 std::vector<std::string> groups) {
  VisibleNames visible{.has_all = !has_authorizer(request)};
  if (visible.has_all || groups.empty()) co_return visible;
  // FindCoordinator checks DESCRIBE on each group, and logs each denial. ListGroups logs none, so it goes first; but it
  // is not enough, because it lists all groups to a user with DESCRIBE on the cluster.
  std::vector<client::GroupListing> candidates;
  const std::unordered_set<std::string> wanted(groups.begin(), groups.end());
  if (groups.size() == 1) {
    candidates.push_back({.id = groups.front()});
  } else {
    MOLDAU_CO_TRY(auto listed, co_await client::list_groups(cluster));
    for (client::GroupListing& group : listed.groups)
      if (wanted.contains(group.id)) candidates.push_back(std::move(group));
  }
  for (std::span<const client::GroupListing> rest(candidates); !rest.empty();) {
    protocol::FindCoordinatorRequest find;
    for (const auto& group : rest.first(client::groups_per_request(rest))) find.coordinator_keys.push_back(group.id);
    rest = rest.subspan(find.coordinator_keys.size());
    MOLDAU_CO_TRY(const auto found, co_await cluster.call_any<protocol::FindCoordinatorResponse>(std::move(find)));
    for (const auto& coordinator : found.message.coordinators)
      if (coordinator.error_code == protocol::ErrorCode::none) visible.names.insert(coordinator.key);
  }
  co_return visible;
}

task<client_result<bool>> may_describe_cluster(client::Cluster& cluster, const ApiRequest& request) {
  if (!has_authorizer(request)) co_return true;
  protocol::DescribeClusterRequest describe;
  describe.include_cluster_authorized_operations = true;
  MOLDAU_CO_TRY(const auto response, co_await cluster.call_any<protocol::DescribeClusterResponse>(std::move(describe)));
  co_return (response.message.cluster_authorized_operations & 1 << std::to_underlying(security::Operation::describe)) !=
      0;
}

client::TopicMetadata to_topic_metadata(const metadata::Topic& topic) {
  client::TopicMetadata described{
      .name = topic.name, .id = topic.id, .is_internal = protocol::is_internal_topic(topic.name)};
  for (const metadata::Partition& partition : topic.partitions)
    described.partitions.push_back({.leader_id = partition.leader,
                                    .leader_epoch = partition.leader_epoch,
                                    .replicas = partition.replicas,
                                    .isr = partition.isr});
  return described;
}

}  // namespace moldau::console
