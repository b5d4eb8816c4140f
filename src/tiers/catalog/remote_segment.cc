#include "tiers/catalog/remote_segment.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/text.h"
#include "protocol/topic_name.h"

namespace moldau::tiers {

namespace {

constexpr std::array<std::string_view, 3> object_suffixes{".log", ".indexes", ".rsm-manifest"};
constexpr size_t uuid_length = 22;
constexpr size_t base_offset_digits = 20;

std::string format_key(const ObjectName& name) {
  return fmt::format("{}{:020}-{}{}", partition_prefix(name.topic, name.partition), name.base_offset.value(),
                     name.segment_id, object_suffixes[static_cast<size_t>(name.kind)]);
}

}  // namespace

std::optional<std::string> RemoteSegment::problem() const {
  if (protocol::topic_name_error(topic) || partition.index < 0) return "invalid topic name or partition";
  if (base_offset < Offset(0) || end_offset <= base_offset) return fmt::format("invalid offsets from {}", base_offset);
  if (size_bytes > INT32_MAX) return "invalid size";
  if (!epochs.latest() || epochs.latest()->start_offset >= end_offset) return "invalid leader epochs";
  return std::nullopt;
}

Offset matching_end(const RemoteSegment& segment, const History& history) {
  const auto known = history.epochs.entries();
  Offset end = segment.end_offset;
  for (auto entry = segment.epochs.entries().rbegin(); entry != segment.epochs.entries().rend(); ++entry) {
    const auto same = std::ranges::lower_bound(known, entry->epoch, {}, &EpochEntry::epoch);
    if (same != known.end() && same->epoch == entry->epoch) {
      const Offset common_end = std::min(end, same + 1 == known.end() ? history.end : (same + 1)->start_offset);
      if (std::max({entry->start_offset, same->start_offset, segment.base_offset}) < common_end) return common_end;
    }
    end = entry->start_offset;
  }
  return segment.base_offset;
}

std::string partition_prefix(std::string_view topic, const PartitionId& partition) {
  return fmt::format("{}-{}/{}/", topic, partition.topic_id, partition.index);
}

std::string object_key(const RemoteSegment& segment, ObjectKind kind) {
  return format_key({segment.topic, segment.partition, segment.base_offset, segment.id, kind});
}

std::optional<TopicName> parse_topic_prefix(std::string_view prefix) {
  if (prefix.size() < uuid_length + 3 || !prefix.ends_with('/')) return std::nullopt;
  const size_t dash = prefix.size() - uuid_length - 2;
  const auto id = Uuid::parse(prefix.substr(dash + 1, uuid_length));
  if (!id || prefix[dash] != '-') return std::nullopt;
  return TopicName{std::string(prefix.substr(0, dash)), *id};
}

std::optional<ObjectName> parse_object_key(std::string_view key) {
  const size_t topic_end = key.find('/');
  const size_t partition_end = key.rfind('/');
  if (topic_end == partition_end) return std::nullopt;
  const std::string_view file = key.substr(partition_end + 1);
  if (file.size() <= base_offset_digits + 1 + uuid_length) return std::nullopt;
  const auto topic = parse_topic_prefix(key.substr(0, topic_end + 1));
  const auto segment_id = Uuid::parse(file.substr(base_offset_digits + 1, uuid_length));
  const auto* const suffix = std::ranges::find(object_suffixes, file.substr(base_offset_digits + 1 + uuid_length));
  if (!topic || !segment_id || suffix == object_suffixes.end()) return std::nullopt;
  const int32_t index = parse_number<int32_t>(key.substr(topic_end + 1, partition_end - topic_end - 1)).value_or(-1);
  const int64_t base_offset = parse_number(file.substr(0, base_offset_digits)).value_or(-1);
  ObjectName name{topic->name,
                  {topic->id, index},
                  Offset(base_offset),
                  *segment_id,
                  static_cast<ObjectKind>(suffix - object_suffixes.begin())};
  if (index < 0 || base_offset < 0 || format_key(name) != key) return std::nullopt;
  return name;
}

bool is_manifest_key(std::string_view key) { return key.ends_with(object_suffixes.back()); }

}  // namespace moldau::tiers
