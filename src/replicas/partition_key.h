// Identifies a partition by topic id and index, in hash maps and sets. Kafka: TopicIdPartition.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/uuid.h"

namespace moldau::replicas {

struct PartitionKey {
  Uuid topic_id;
  int32_t partition = 0;
  friend auto operator<=>(const PartitionKey&, const PartitionKey&) = default;
};

struct PartitionKeyHash {
  size_t operator()(const PartitionKey& key) const {
    auto bits = static_cast<uint64_t>(key.topic_id.most_significant) * 0x9E3779B97F4A7C15ULL;
    bits ^= static_cast<uint64_t>(key.topic_id.least_significant) +
            static_cast<uint64_t>(key.partition) * 0xC2B2AE3D27D4EB4FULL;
    bits *= 0x9E3779B97F4A7C15ULL;
    return bits ^ (bits >> 32);
  }
};

}  // namespace moldau::replicas
