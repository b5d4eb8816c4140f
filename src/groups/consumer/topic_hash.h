// Topic and group metadata hashes (KIP-1101). The coordinator stores the group's hash in the group metadata record and
// uses it to detect that a subscribed topic was created, deleted, recreated, expanded, or moved to other racks. The
// hashes match Kafka's, so a group can migrate in either direction without a rebalance.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/uuid.h"

namespace moldau::groups {

struct HashedTopic {
  Uuid id;
  std::string name;
  // The replica racks of each partition, omitting brokers that are unregistered or have no rack. Order does not affect
  // the hash, but duplicates do.
  std::vector<std::vector<std::string>> racks;
};

[[nodiscard]] int64_t topic_hash(const HashedTopic& topic);
// Combines the hashes of a group's existing subscribed topics, keyed by topic name. Returns 0 if `topic_hashes` is
// empty.
[[nodiscard]] int64_t group_hash(const std::map<std::string, int64_t>& topic_hashes);

}  // namespace moldau::groups
