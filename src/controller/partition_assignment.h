// Creates partitions: chooses replicas or checks those that the client chose, then assigns leaders and directories.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/result.h"
#include "metadata/api_error.h"
#include "metadata/image.h"

namespace moldau::controller {

// Returns the log directory for a new replica: the broker's directory if the broker has only one. Otherwise the
// directory is unassigned, and the broker chooses it later (KIP-858).
[[nodiscard]] Uuid default_directory(const metadata::MetadataImage& image, int32_t broker);

// Creates a partition with these replicas. The replicas on active brokers form the ISR, and the first ISR member
// becomes the leader. Returns null if no replica is on an active broker.
[[nodiscard]] std::optional<metadata::Partition> new_partition(const metadata::MetadataImage& image, int32_t index,
                                                               std::vector<int32_t> replicas);

// Validates a manual replica assignment: non-empty, only registered brokers, no duplicates, and the expected
// replication factor. A fully cordoned broker, or an Apache Kafka broker for a schedule topic, is allowed only if it is
// already among the partition's `current` replicas.
[[nodiscard]] std::optional<metadata::ApiError> check_manual_assignment(const metadata::MetadataImage& image,
                                                                        const std::vector<int32_t>& replicas,
                                                                        std::optional<size_t> replication_factor,
                                                                        bool is_schedule,
                                                                        const std::vector<int32_t>& current = {});

// Places `count` partitions, starting at `first_index`, with the striped placer. Schedule topics are placed only on
// Moldau brokers.
[[nodiscard]] result<std::vector<metadata::Partition>, metadata::ApiError> placed_partitions(
    const metadata::MetadataImage& image, int32_t first_index, int32_t count, int16_t replication_factor,
    bool is_schedule, const std::function<uint64_t()>& random);

}  // namespace moldau::controller
