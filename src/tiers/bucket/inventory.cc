#include "tiers/bucket/inventory.h"

#include "base/crc32c.h"

namespace moldau::tiers {

using objects::ListDepth;
using objects::ObjectInfo;
using objects::ObjectStore;
using runtime::task;

task<log_result<Inventory>> take_inventory(ObjectStore& store) {
  Inventory inventory;
  MOLDAU_CO_TRY(inventory.owner, to_log_result(co_await find_owner(store)));
  MOLDAU_CO_TRY(inventory.points, co_await list_points(store));
  MOLDAU_CO_TRY(objects::Listing all, to_log_result(co_await store.list("", ListDepth::recursive)));
  for (ObjectInfo& object : all.objects) {
    const auto id = parse_backup_object_key(object.key);
    if (!id && object.key.starts_with(own_prefix) && !object.key.starts_with(all_points_prefix)) continue;
    inventory.keys_crc32c = crc32c(as_bytes(object.key), inventory.keys_crc32c);
    if (id) {
      inventory.object_sizes[*id] = object.size_bytes;
    } else if (const auto name = parse_object_key(object.key)) {
      StoredPartition& partition = inventory.partitions[name->partition];
      partition.topic = name->topic;
      partition.objects.push_back(std::move(object));
    } else if (!object.key.starts_with(own_prefix)) {
      inventory.others.push_back(std::move(object));
    }
  }
  co_return inventory;
}

std::map<std::string, std::string> find_missing_objects(const Inventory& inventory, const LoadedPoint& point,
                                                        const std::string& topic, PartitionId partition) {
  std::map<std::string, std::string> missing;
  const auto compare = [&](const std::string& key, const uint64_t* size_bytes, std::optional<uint64_t> expected) {
    if (size_bytes == nullptr)
      missing[key] = "it is missing";
    else if (expected && *size_bytes != *expected)
      missing[key] = fmt::format("it has {} bytes instead of {}", *size_bytes, *expected);
  };
  const PartitionBackup& backup = point.table.find(partition);
  const auto stored = inventory.partitions.find(partition);
  const std::span listed =
      stored == inventory.partitions.end() ? std::span<const ObjectInfo>() : stored->second.objects;
  for (const SegmentRef& segment : backup.segments)
    for (const ObjectKind kind : {ObjectKind::log, ObjectKind::indexes, ObjectKind::manifest}) {
      const std::string key = object_key(topic, partition, segment, kind);
      const auto found = std::ranges::lower_bound(listed, key, {}, &ObjectInfo::key);
      compare(key, found != listed.end() && found->key == key ? &found->size_bytes : nullptr,
              kind == ObjectKind::log ? std::optional<uint64_t>(segment.size_bytes) : std::nullopt);
    }
  const Uuid& history = point.point.name.history;
  for (const Extent& extent : backup.extents) {
    const auto pack = point.table.packs.find(extent.pack);
    if (pack == point.table.packs.end()) continue;  // the extent is empty
    const auto found = inventory.object_sizes.find({history, extent.pack});
    if (found == inventory.object_sizes.end() || found->second != pack->second.size_bytes)
      compare(object_key(history, extent.pack), found == inventory.object_sizes.end() ? nullptr : &found->second,
              pack->second.size_bytes);
  }
  return missing;
}

}  // namespace moldau::tiers
