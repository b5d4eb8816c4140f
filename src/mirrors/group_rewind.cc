#include "mirrors/group_rewind.h"

#include "base/log.h"
#include "client/groups/listed_groups.h"
#include "mirrors/offset_sync.h"
#include "protocol/topic_name.h"

namespace moldau::mirrors {
namespace {

using protocol::ErrorCode;
using Groups = std::vector<client::GroupWithOffsets>;

task<client_result<Groups>> read_coordinated_groups(client::Cluster& cluster, int32_t self) {
  MOLDAU_CO_TRY(const client::BrokerPtr broker, co_await cluster.broker(self));
  MOLDAU_CO_TRY(const std::vector<client::GroupListing> listed, co_await client::list_groups_at(broker));
  client::GroupBudget budget(cluster);
  co_return co_await client::describe_listed_groups(broker, listed, budget, client::GroupDetail::offsets);
}

// A new state epoch also drops what the group has acknowledged beyond its start offset.
task<ErrorCode> restart_share_partition(coordinators::ShareCoordinators& shares, share::SharePartitionKey key,
                                        int64_t offset) {
  share::StateResult state = co_await shares.send(share::ReadStateSummary{key});
  if (state.error == ErrorCode::none)
    state = co_await shares.send(
        share::InitializeState{key, state.state.state_epoch + 1, std::min(state.state.start_offset, offset)});
  co_return state.error;
}

task<ErrorCode> lower_offset(coordinators::GroupCoordinators& groups, groups::MirroredOffsets request) {
  const auto response = co_await groups.mirror(std::move(request));
  co_return response ? std::get<groups::MirroredOffsetsResult>(*response).error_code : response.error();
}

}  // namespace

task<client_result<std::vector<std::string>>> rewind_groups(replicas::Replicas& replicas,
                                                            coordinators::GroupCoordinators& groups,
                                                            coordinators::ShareCoordinators& shares,
                                                            const protocol::AlterMirrorRequest& request) {
  const metadata::MetadataImagePtr image = replicas.first_shard().image;
  std::map<client::TopicPartition, int64_t> ends;
  for (const auto& topic : request.topics)
    if (const metadata::MirrorConfig config = metadata::mirror_config(*image, topic.name);
        config.name == request.name && config.is_read_only())
      for (const auto& truncation : topic.truncations)
        if (truncation.offset >= 0) ends[{topic.name, truncation.partition_index}] = truncation.offset;
  if (const metadata::Topic* offsets = image->find_topic(protocol::offsets_topic))
    for (const metadata::Partition& partition : offsets->partitions)
      if (partition.leader == metadata::no_leader)
        co_return fail(client::Error{.message = "some groups have no coordinator in this cluster"});

  MOLDAU_CO_TRY(client::ClusterOptions options, options_for_own_cluster(replicas));
  client::Cluster cluster(replicas.environment, std::move(options));
  const client_result<Groups> coordinated = co_await read_coordinated_groups(cluster, replicas.config.node_id.value());
  co_await cluster.close();
  MOLDAU_CO_CHECK(coordinated);

  std::vector<std::string> moved;
  for (const client::GroupWithOffsets& group : *coordinated) {
    const std::string& id = group.description.id;
    if (group.error && group.error->code != ErrorCode::group_id_not_found) co_return fail(client::Error(*group.error));
    const bool is_share_group = group.description.type == client::share_group_type;
    for (const client::CommittedOffset& offset : group.offsets) {
      const auto end = ends.find(offset.partition);
      if (end == ends.end() || offset.offset < 0 || (!is_share_group && offset.offset <= end->second)) continue;
      const auto& [topic, index] = offset.partition;
      const Uuid topic_id = image->find_topic(topic)->id;
      ErrorCode error = ErrorCode::none;
      if (is_share_group)
        error = co_await restart_share_partition(shares, {id, topic_id, index}, end->second);
      else
        error = co_await lower_offset(
            groups, {.group = id, .offsets = {{topic, topic_id, index, end->second}}, .is_rewind = true});
      if (error != ErrorCode::none) co_return fail(client::server_error(error, "the coordinator of group " + id));
      if (offset.offset <= end->second) continue;
      log_warning("group {}: moving its offset for {}-{} back from {} to {}, where moldau mirror recover truncates", id,
                  topic, index, offset.offset, end->second);
      if (moved.empty() || moved.back() != id) moved.push_back(id);
    }
  }
  co_return moved;
}

}  // namespace moldau::mirrors
