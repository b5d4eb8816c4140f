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

std::optional<int32_t> transaction_coordinator_id(const replicas::Replicas& replicas,
                                                  std::string_view transactional_id) {
  const metadata::MetadataImagePtr image = replicas.shards.of(runtime::Shard::current()).image;
  const metadata::Broker* broker = coordinator_of(*image, protocol::transaction_state_topic, transactional_id);
  return broker == nullptr ? std::nullopt : std::optional(broker->id);
}

}  // namespace moldau::coordinators
