// Parses "orders" or "orders:0,2,5-7": a topic, and optionally some of its partitions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace moldau::tooling {

struct PartitionList {
  std::string topic;
  std::vector<int32_t> partitions;  // sorted, without duplicates; empty means all partitions
};

// Returns nullopt if the syntax is invalid or the list has more than a million partitions.
[[nodiscard]] std::optional<PartitionList> parse_partition_list(std::string_view text);

}  // namespace moldau::tooling
