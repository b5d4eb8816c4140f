#include "tooling/partition_list.h"

#include <algorithm>
#include <cstdint>

#include "base/text.h"

namespace moldau::tooling {

namespace {

constexpr int32_t max_partition_list_size = 1'000'000;

std::optional<int32_t> parse_index(std::string_view text) {
  return parse_number<int32_t>(text, 0, max_partition_list_size - 1);
}

}  // namespace

std::optional<PartitionList> parse_partition_list(std::string_view text) {
  const size_t colon = text.find(':');
  PartitionList list{.topic = std::string(text.substr(0, colon)), .partitions = {}};
  if (list.topic.empty()) return std::nullopt;
  if (colon == std::string_view::npos) return list;
  if (colon + 1 == text.size()) return std::nullopt;
  for (const std::string_view item : parts_of(text.substr(colon + 1), ',')) {
    const size_t dash = item.find('-');
    const auto first = parse_index(item.substr(0, dash));
    const auto last = dash == std::string_view::npos ? first : parse_index(item.substr(dash + 1));
    if (!first || !last || *last < *first) return std::nullopt;
    for (int32_t index = *first; index <= *last; ++index) list.partitions.push_back(index);
    if (list.partitions.size() > static_cast<size_t>(max_partition_list_size)) return std::nullopt;
  }
  std::ranges::sort(list.partitions);
  const auto duplicates = std::ranges::unique(list.partitions);
  list.partitions.erase(duplicates.begin(), duplicates.end());
  return list;
}

}  // namespace moldau::tooling
