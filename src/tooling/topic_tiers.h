// Where the records of a tiered topic are (KIP-405), for `moldau topic describe` and the console.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <vector>

#include "client/admin/topics.h"

namespace moldau::tooling {

// Offsets below `local_start` are only remote, and those from `uploaded_end` on only local. -1 means unknown.
struct PartitionTiers {
  int64_t local_start = -1;
  int64_t uploaded_end = -1;
};
using TopicTiers = std::vector<PartitionTiers>;  // indexed by partition

// Returns nullopt unless `configs`, which may be null, enable remote storage. Does not retry, because a leader may be
// unable to answer for as long as its remote metadata is unavailable.
client::task<std::optional<TopicTiers>> describe_tiers(client::Cluster& cluster, const client::TopicMetadata& topic,
                                                       const std::vector<client::ConfigEntry>* configs);

// Adds "tiered" to a topic's JSON, and the two offsets to each of its "partitions".
void add_tiers_json(boost::json::object& topic, const TopicTiers& tiers);

}  // namespace moldau::tooling
