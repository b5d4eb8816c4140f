// The offsets and sizes of partitions, for the views of topics.
#pragma once

#include <map>
#include <unordered_map>
#include <vector>

#include "client/offsets.h"
#include "client/record_counts.h"
#include "console/api/api_request.h"
#include "metadata/image.h"

namespace moldau::console {

// -1 stands for unknown.
struct PartitionSize {
  client::RecordCount count;
  int64_t size_bytes = -1;  // log size on the leader's disk
};
using PartitionSizes = std::map<client::TopicPartition, PartitionSize>;

// Sizes in bytes require DESCRIBE on the cluster.
[[nodiscard]] task<client_result<PartitionSizes>> fetch_partition_sizes(
    client::Cluster& cluster, const std::vector<client::TopicMetadata>& topics);

[[nodiscard]] boost::json::object topic_json(const client::TopicMetadata& topic, const PartitionSizes& sizes);

// The bytes of each topic on its leaders' disks, from the brokers that respond. Requires DESCRIBE on the cluster.
[[nodiscard]] task<std::unordered_map<const metadata::Topic*, int64_t>> fetch_topic_bytes(
    client::Cluster& cluster, const metadata::MetadataImage& image);

}  // namespace moldau::console
