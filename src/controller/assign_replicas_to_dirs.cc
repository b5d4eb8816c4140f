// AssignReplicasToDirs (KIP-858): a broker reports which log directories hold its replicas.
#include <algorithm>

#include "controller/controller.h"
#include "controller/partition_updater.h"

namespace moldau::controller {

using metadata::MetadataImage;
using protocol::AssignReplicasToDirsRequest;
using protocol::AssignReplicasToDirsResponse;
using protocol::ErrorCode;

ControllerResult<AssignReplicasToDirsResponse> Controller::handle(const AssignReplicasToDirsRequest& request,
                                                                  const RequestContext&) {
  ControllerResult<AssignReplicasToDirsResponse> outcome;
  const MetadataImage& current = *image();
  const auto reject = [&](ErrorCode code) {
    outcome.response.error_code = code;
    return outcome;
  };
  if (!current.metadata_version().has_directory_assignment()) return reject(ErrorCode::unsupported_version);
  const metadata::Broker* broker = current.find_broker(request.broker_id);
  if (broker == nullptr || broker->epoch != request.broker_epoch) return reject(ErrorCode::stale_broker_epoch);
  PartitionUpdater updater(current, options_);
  for (const auto& directory_request : request.directories) {
    auto& directory_response = outcome.response.directories.emplace_back();
    directory_response.id = directory_request.id;
    // If the directory is offline, the broker leaves the partition's ISR and loses its leadership.
    const bool is_online = broker->has_online_directory(directory_request.id);
    const PartitionEvent event{.broker_to_remove = is_online ? metadata::no_leader : broker->id,
                               .directory_broker = broker->id,
                               .directory = directory_request.id};
    for (const auto& topic_request : directory_request.topics) {
      auto& topic_response = directory_response.topics.emplace_back();
      topic_response.topic_id = topic_request.topic_id;
      const metadata::Topic* topic = current.find_topic(topic_request.topic_id);
      for (const auto& partition_request : topic_request.partitions) {
        auto& partition_response = topic_response.partitions.emplace_back();
        partition_response.partition_index = partition_request.partition_index;
        const metadata::Partition* partition =
            topic == nullptr ? nullptr : topic->find(partition_request.partition_index);
        ErrorCode error = ErrorCode::none;
        if (topic == nullptr)
          error = ErrorCode::unknown_topic_id;
        else if (partition == nullptr)
          error = ErrorCode::unknown_topic_or_partition;
        else if (std::ranges::find(partition->replicas, broker->id) == partition->replicas.end())
          error = ErrorCode::not_leader_or_follower;
        else if (auto record = updater.change(*topic, *partition, event))
          outcome.records.push_back(std::move(*record));
        partition_response.error_code = error;
      }
    }
  }
  return outcome;
}

}  // namespace moldau::controller
