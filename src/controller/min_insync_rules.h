// Computes a topic's effective min.insync.replicas, and the records that must accompany a change of that config while
// eligible leader replicas (KIP-966) are enabled. Pure functions of the metadata image.
#pragma once

#include <cstdint>
#include <string_view>

#include "metadata/image.h"
#include "metadata/metadata_record.h"

namespace moldau::controller {

// Returns min.insync.replicas from the topic config, else from the dynamic cluster-wide default, else `fallback` (the
// static broker config).
[[nodiscard]] int32_t effective_min_insync_replicas(const metadata::MetadataImage& image, std::string_view topic,
                                                    int32_t fallback);
// The replication factor of a new topic if none is specified: min.insync.replicas + 1, so that acks=all survives the
// loss of a broker, capped at the broker count. Returns 1 if min.insync.replicas is 1.
[[nodiscard]] int16_t default_replication_factor(const metadata::MetadataImage& image, int32_t min_insync_fallback);
[[nodiscard]] bool effective_unclean_leader_election(const metadata::MetadataImage& image, std::string_view topic,
                                                     bool fallback);

// Builds a ConfigRecord that sets the cluster-wide default of min.insync.replicas.
[[nodiscard]] metadata::MetadataRecord cluster_min_insync_record(int32_t value);

// An ELR is valid only for the min.insync.replicas under which it was recorded. If the ELR feature is enabled, appends
// a ClearElrRecord for each topic whose min.insync.replicas is changed by `records`, or a single record for all topics
// if the broker-level value is changed.
void add_clear_elr_records(const metadata::MetadataImage& image, metadata::MetadataRecords& records);

}  // namespace moldau::controller
