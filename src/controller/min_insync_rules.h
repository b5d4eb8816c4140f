// The effective min.insync.replicas of a topic, and the records that must follow a change of it while eligible leader
// replicas (KIP-966) are enabled. Pure functions of the image.
#pragma once

#include <cstdint>
#include <string_view>

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::controller {

// The topic's own value, else the cluster's dynamic default, else `fallback` (from the static configuration).
[[nodiscard]] int32_t effective_min_insync_replicas(const metadata::MetadataImage& image, std::string_view topic,
                                                    int32_t fallback);
// The replication factor of a new topic if none is specified: min.insync.replicas + 1, so that acks=all survives the
// loss of a broker, capped at the broker count. Returns 1 if min.insync.replicas is 1.
[[nodiscard]] int16_t default_replication_factor(const metadata::MetadataImage& image, int32_t min_insync_fallback);
[[nodiscard]] bool effective_unclean_leader_election(const metadata::MetadataImage& image, std::string_view topic,
                                                     bool fallback);

// A record that sets the cluster's dynamic default.
[[nodiscard]] metadata::MetadataRecord cluster_min_insync_record(int32_t value);

// The ELR is valid only for the min.insync.replicas under which it was recorded. If the feature is enabled, appends to
// `records` a ClearElrRecord for each topic whose value they change, or for all topics.
void add_elr_clearing(const metadata::MetadataImage& image, metadata::MetadataRecords& records);

}  // namespace moldau::controller
