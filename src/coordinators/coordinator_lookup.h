// Looks up the coordinator of a group or transactional id in the metadata: the leader of the partition that the id
// hashes to.
#pragma once

#include <optional>
#include <string_view>

#include "metadata/image.h"
#include "replicas/replicas.h"

namespace moldau::coordinators {

// The partition of an internal topic (__consumer_offsets, __transaction_state) that an id hashes to; -1 if the topic
// does not exist.
[[nodiscard]] int32_t coordinator_partition_of(const metadata::MetadataImage& image, std::string_view topic,
                                               std::string_view id);

// The leader of the partition that `id` hashes to; null if the topic does not exist or the partition has no leader.
[[nodiscard]] const metadata::Broker* coordinator_of(const metadata::MetadataImage& image, std::string_view topic,
                                                     std::string_view id);

// The broker that coordinates a transactional id, from the calling shard's latest metadata; null if unknown.
[[nodiscard]] std::optional<int32_t> transaction_coordinator_id(const replicas::Replicas& replicas,
                                                                std::string_view transactional_id);

}  // namespace moldau::coordinators
