#include "tiers/points/table.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <unordered_set>

#include "tiers/points/encoding.h"

namespace moldau::tiers {

using protocol::Reader;
using protocol::Writer;

namespace {

// A list mostly loses its first items and gains some at its end, so only those are written.
template <class Item, class WriteItem>
void write_list_changes(Writer& writer, const std::vector<Item>& before, const std::vector<Item>& after,
                        WriteItem write_item) {
  const auto first_kept = after.empty() ? before.end() : std::ranges::find(before, after.front());
  const auto first_added = std::mismatch(first_kept, before.end(), after.begin(), after.end()).second;
  writer.varlong(first_kept - before.begin());
  writer.varlong(first_added - after.begin());
  write_list(writer, std::span(first_added, after.end()), write_item);
}

template <class Item, class ReadItem>
std::vector<Item> read_list_changes(Reader& reader, const std::vector<Item>& before, ReadItem read_item) {
  const int64_t dropped = read_bounded(reader, std::ssize(before));
  const int64_t kept = read_bounded(reader, std::ssize(before) - dropped);
  std::vector<Item> after(before.begin() + dropped, before.begin() + dropped + kept);
  read_list(reader, [&] { after.push_back(read_item()); });
  return after;
}

Offset read_offset(Reader& reader) { return Offset(read_bounded(reader, INT64_MAX - INT32_MAX)); }
uint32_t read_size(Reader& reader) { return static_cast<uint32_t>(read_bounded(reader, UINT32_MAX)); }

void write_partition(Writer& writer, const PartitionBackup& before, const PartitionBackup& after) {
  for (const int64_t number : {after.log_start.value(), after.end.value(), after.last_batch_crc, after.compacted_bytes})
    writer.varlong(number);
  write_list(writer, after.committing, [&](ProducerId id) { writer.varlong(id.value()); });
  write_list_changes(writer, before.epochs, after.epochs, [&](const EpochEntry& entry) {
    writer.varlong(entry.epoch.value());
    writer.varlong(entry.start_offset.value());
  });
  write_list_changes(writer, before.segments, after.segments, [&](const SegmentRef& segment) {
    writer.uuid(segment.id);
    for (const int64_t number : {segment.base_offset.value(), segment.end_offset.value(), int64_t{segment.size_bytes}})
      writer.varlong(number);
  });
  write_list_changes(writer, before.extents, after.extents, [&](const Extent& extent) {
    writer.varlong(extent.from.value());
    writer.varlong(extent.to.value());
    writer.uuid(extent.pack);
    writer.varlong(extent.position);
    writer.varlong(extent.size_bytes);
    writer.uint32(extent.crc32c);
  });
}

PartitionBackup read_partition(Reader& reader, const PartitionBackup& before) {
  PartitionBackup after{.log_start = read_offset(reader),
                        .end = read_offset(reader),
                        .last_batch_crc = reader.varlong(),
                        .compacted_bytes = reader.varlong()};
  read_list(reader, [&] { after.committing.emplace_back(reader.varlong()); });
  after.epochs = read_list_changes(reader, before.epochs, [&] {
    return EpochEntry{LeaderEpoch(static_cast<int32_t>(read_bounded(reader, INT32_MAX))), read_offset(reader)};
  });
  after.segments = read_list_changes(reader, before.segments, [&] {
    return SegmentRef{reader.uuid(), read_offset(reader), read_offset(reader), read_size(reader)};
  });
  after.extents = read_list_changes(reader, before.extents, [&] {
    return Extent{read_offset(reader), read_offset(reader), reader.uuid(),
                  read_size(reader),   read_size(reader),   reader.uint32()};
  });
  return after;
}

bool has_every_offset(const PartitionBackup& backup) {
  Offset next = backup.log_start;
  const auto follows = [&next](Offset from, Offset to) { return from <= next && std::exchange(next, to) < to; };
  return std::ranges::all_of(backup.segments, [&](const auto& it) { return follows(it.base_offset, it.end_offset); }) &&
         std::ranges::all_of(backup.extents, [&](const Extent& it) { return follows(it.from, it.to); }) &&
         next == backup.end;
}

// The keys of `map` that `other` lacks.
template <class Map>
std::vector<typename Map::key_type> keys_only_in(const Map& map, const Map& other) {
  std::vector<typename Map::key_type> keys;
  std::ranges::set_difference(map | std::views::keys, other | std::views::keys, std::back_inserter(keys));
  return keys;
}

}  // namespace

History PartitionBackup::history() const {
  History history{.end = end};
  for (const EpochEntry& entry : epochs) (void)history.epochs.assign(entry.epoch, entry.start_offset);
  return history;
}

uint64_t PartitionBackup::extent_bytes() const {
  uint64_t sum = 0;
  for (const Extent& extent : extents) sum += extent.size_bytes;
  return sum;
}

const PartitionBackup& Table::find(const PartitionId& partition) const {
  static const PartitionBackup empty;
  const auto found = partitions.find(partition);
  return found == partitions.end() ? empty : *found->second;
}

void retire_unused(const Table& before, int64_t last_sequence, Table& after) {
  std::unordered_set<Uuid> used;
  for (const auto& [id, backup] : after.partitions)
    for (const Extent& extent : backup->extents) used.insert(extent.pack);
  std::erase_if(after.packs, [&](const auto& pack) {
    if (!used.contains(pack.first)) after.retired[pack.first] = {last_sequence, false};
    return !used.contains(pack.first);
  });
  for (const auto& [id, backup] : before.partitions) {
    const std::vector<SegmentRef>& segments = after.find(id).segments;
    if (segments == backup->segments) continue;
    std::set<Uuid> kept;
    for (const SegmentRef& segment : segments) kept.insert(segment.id);
    for (const SegmentRef& segment : backup->segments)
      if (!kept.contains(segment.id)) after.retired[segment.id] = {last_sequence, true};
  }
}

Bytes encode_table_changes(const Table& before, const Table& after) {
  Writer writer;
  const auto write_id = [&writer](const PartitionId& id) {
    writer.uuid(id.topic_id);
    writer.varint(id.index);
  };
  write_list(writer, keys_only_in(before.partitions, after.partitions), write_id);
  std::vector<PartitionId> changed;
  for (const auto& [id, backup] : after.partitions)
    if (const PartitionBackup& old = before.find(id); &old != backup.get() && old != *backup) changed.push_back(id);
  write_list(writer, changed, [&](const PartitionId& id) {
    write_id(id);
    write_partition(writer, before.find(id), after.find(id));
  });
  write_list(writer, keys_only_in(before.packs, after.packs), [&](const Uuid& id) { writer.uuid(id); });
  write_list(writer, keys_only_in(after.packs, before.packs), [&](const Uuid& id) {
    writer.uuid(id);
    writer.varlong(after.packs.at(id).size_bytes);
    writer.varlong(after.packs.at(id).written_ms);
  });
  std::vector<std::pair<Uuid, Retired>> retired;
  for (const auto& [id, entry] : after.retired)
    if (const auto old = before.retired.find(id); old == before.retired.end() || old->second != entry)
      retired.emplace_back(id, entry);
  write_list(writer, retired, [&](const std::pair<Uuid, Retired>& entry) {
    writer.uuid(entry.first);
    writer.varlong(entry.second.last_sequence);
    writer.boolean(entry.second.is_segment);
  });
  return wrap_object(writer.view());
}

result<void, std::string> apply_table_changes(ByteView object, Table& table) {
  MOLDAU_TRY(const Bytes contents, unwrap_object(object));
  Reader reader(contents);
  const auto read_id = [&reader] { return PartitionId{reader.uuid(), reader.varint()}; };
  read_list(reader, [&] { table.partitions.erase(read_id()); });
  read_list(reader, [&] {
    const PartitionId id = read_id();
    PartitionBackup backup = read_partition(reader, table.find(id));
    if (!has_every_offset(backup)) reader.fail(protocol::DecodeError::Reason::malformed);
    table.partitions[id] = std::make_shared<const PartitionBackup>(std::move(backup));
  });
  read_list(reader, [&] { table.packs.erase(reader.uuid()); });
  read_list(reader, [&] {
    const Uuid id = reader.uuid();
    table.packs[id] = {read_size(reader), read_bounded(reader)};
  });
  read_list(reader, [&] {
    const Uuid id = reader.uuid();
    table.retired[id] = {read_bounded(reader), reader.boolean()};
  });
  if (reader.failed()) return fail(reader.error().to_string());
  return {};
}

}  // namespace moldau::tiers
