// Formats and parses partition directory names: TOPIC-PARTITION, and the variants for logs that are pending deletion
// (-delete), no longer assigned to this node (-stray), or being moved here (-future). No I/O. Kafka:
// LocalLog.parseTopicPartitionName.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::storage {

enum class PartitionDirectoryKind : uint8_t { live, deleted, stray, future };

struct PartitionDirectory {
  std::string topic;  // may be truncated if `kind` is deleted or stray
  int32_t partition = 0;
  PartitionDirectoryKind kind = PartitionDirectoryKind::live;
  friend bool operator==(const PartitionDirectory&, const PartitionDirectory&) = default;
};

[[nodiscard]] std::string partition_directory_name(std::string_view topic, int32_t partition);
// Returns TOPIC-PARTITION.UNIQUE-delete, -stray or -future; `unique` is 32 hexadecimal digits. As in Kafka, the topic
// is truncated to keep the name within 255 characters, except for -future.
[[nodiscard]] std::string partition_directory_name(std::string_view topic, int32_t partition,
                                                   PartitionDirectoryKind kind, std::string_view unique);
// Returns null if `name` is not a partition directory name.
[[nodiscard]] std::optional<PartitionDirectory> parse_partition_directory(std::string_view name);

}  // namespace moldau::storage
