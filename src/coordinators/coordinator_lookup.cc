#include "coordinators/coordinator_lookup.h"

#include "groups/coordinator_placement.h"
#include "protocol/topic_name.h"

namespace moldau::coordinators {

int32_t coordinator_partition_of(const metadata::MetadataImage& image, std::string_view topic, std::string_view id) {
  const metadata::Topic* found = image.find_topic(topic);
  if (found == nullptr || found->partitions.empty()) return -1;
  return groups::coordinator_partition(id, static_cast<int32_t>(found->partitions.size()));
}

const metadata::Broker* coordinator_of(const metadata::MetadataImage& image, std::string_view topic,
                                       std::string_view id) {
  const int32_t index = coordinator_partition_of(image, topic, id);
  const metadata::Partition* partition = index < 0 ? nullptr : image.find_topic(topic)->find(index);
  return partition == nullptr ? nullptr : image.find_broker(partition->leader);
}

std::optional<runtime::Address> inter_broker_address(const replicas::Replicas& replicas, int32_t broker) {
  const metadata::MetadataImagePtr image = replicas.shards.of(runtime::Shard::current()).image;
  const metadata::Broker* found = image->find_broker(broker);
  const metadata::Endpoint* endpoint =
      found == nullptr ? nullptr : found->find_endpoint(replicas.config.network.inter_broker_listener_name);
  if (endpoint == nullptr) return std::nullopt;
  return runtime::Address{endpoint->host, endpoint->port};
}

std::optional<runtime::Address> transaction_coordinator_address(const replicas::Replicas& replicas,
                                                                std::string_view transactional_id) {
  const metadata::MetadataImagePtr image = replicas.shards.of(runtime::Shard::current()).image;
  const metadata::Broker* broker = coordinator_of(*image, protocol::transaction_state_topic, transactional_id);
  return broker == nullptr ? std::nullopt : inter_broker_address(replicas, broker->id);
}

}  // namespace moldau::coordinators
