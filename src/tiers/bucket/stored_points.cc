#include "tiers/bucket/stored_points.h"

#include <set>

#include "base/crc32c.h"
#include "protocol/legacy_batch.h"
#include "tiers/points/encoding.h"
#include "tiers/points/metadata_snapshot.h"

namespace moldau::tiers {

using objects::ObjectStore;
using runtime::task;

namespace {

// An object is damaged only if two downloads agree. Otherwise the damage may have happened in transit.
task<log_result<Bytes>> get_with_checksum(ObjectStore& store, std::string key, objects::ByteRange range,
                                          uint32_t expected) {
  constexpr int max_attempts = 8;
  std::set<uint32_t> seen;
  for (int attempt = 0; attempt < max_attempts; ++attempt) {
    MOLDAU_CO_TRY(Bytes bytes, to_log_result(co_await store.get(key, range)));
    const uint32_t actual = crc32c(bytes);
    if (actual == expected) co_return bytes;
    if (!seen.insert(actual).second) co_return fail(corrupt_object_error(store, key, "checksum mismatch"));
  }
  co_return fail(
      storage::Error(protocol::ErrorCode::kafka_storage_error,
                     fmt::format("{} returns different bytes for each download of {}", store.location(), key)));
}

// Passes on the batches that have offsets in [from, to).
task<log_result<>> pass_batches_within(Bytes batches, Offset from, Offset to, const BatchSink& sink) {
  size_t begin = 0;
  size_t end = 0;
  protocol::BatchCursor cursor(batches);
  for (auto batch = cursor.next(); batch && *batch && (*batch)->base_offset < to; batch = cursor.next()) {
    end = cursor.position();
    if (protocol::read_header_any_magic((*batch)->bytes).next_offset() <= from) begin = end;
  }
  batches.resize(end);
  batches.erase(batches.begin(), batches.begin() + static_cast<ptrdiff_t>(begin));
  if (batches.empty()) co_return log_result<>{};
  co_return co_await sink(std::move(batches));
}

}  // namespace

task<log_result<Bytes>> get_object(ObjectStore& store, const Point& point, const ObjectRef& object) {
  return get_with_checksum(store, object_key(point.name.history, object.id), {0, uint64_t{object.size_bytes} + 1},
                           object.crc32c);
}

std::string object_key(std::string topic, PartitionId partition, const SegmentRef& segment, ObjectKind kind) {
  return object_key(
      RemoteSegment{
          .topic = std::move(topic), .partition = partition, .id = segment.id, .base_offset = segment.base_offset},
      kind);
}

task<log_result<std::vector<PointName>>> list_points(ObjectStore& store) {
  MOLDAU_CO_TRY(const objects::Listing listing,
                to_log_result(co_await store.list(std::string(all_points_prefix), objects::ListDepth::recursive)));
  std::vector<PointName> names;
  for (const objects::ObjectInfo& object : listing.objects)
    if (const auto name = PointName::parse(object.key)) names.push_back(*name);
  std::ranges::sort(names);
  co_return names;
}

task<log_result<Point>> get_point(ObjectStore& store, PointName name) {
  constexpr uint64_t max_point_bytes = 64 << 20;
  MOLDAU_CO_TRY(const Bytes object, co_await get_with_checksum(store, name.key(), {0, max_point_bytes}, name.crc32c));
  if (is_object_too_new(object)) co_return fail(newer_object_error(store, name.key()));
  auto point = decode_point(name, object);
  if (!point) co_return fail(corrupt_object_error(store, name.key(), point.error()));
  co_return std::move(*point);
}

task<log_result<Table>> get_table(runtime::Environment& environment, ObjectStore& store, const Point& point) {
  std::vector<Bytes> objects(point.tables.size());
  const auto download = [](ObjectStore& from, const Point& of, size_t index, Bytes& into) -> task<log_result<>> {
    MOLDAU_CO_TRY(into, co_await get_object(from, of, of.tables[index]));
    co_return log_result<>{};
  };
  MOLDAU_CO_CHECK(
      co_await for_each_concurrently(objects.size(), [&](size_t i) { return download(store, point, i, objects[i]); }));
  for (size_t i = 0; i < objects.size(); ++i)
    if (is_object_too_new(objects[i]))
      co_return fail(newer_object_error(store, object_key(point.name.history, point.tables[i].id)));
  log_result<Table> table;
  co_await environment.run_low_priority([&] {
    for (size_t i = 0; table && i < objects.size(); ++i)
      if (const auto applied = apply_table_changes(objects[i], *table); !applied)
        table = fail(corrupt_object_error(store, object_key(point.name.history, point.tables[i].id), applied.error()));
  });
  co_return table;
}

task<log_result<LoadedPoint>> load_point(runtime::Environment& environment, ObjectStore& store, PointName name) {
  LoadedPoint loaded;
  MOLDAU_CO_TRY(loaded.point, co_await get_point(store, name));
  MOLDAU_CO_TRY(loaded.table, co_await get_table(environment, store, loaded.point));
  co_return loaded;
}

task<log_result<metadata::MetadataRecords>> get_metadata(ObjectStore& store, const Point& point) {
  MOLDAU_CO_TRY(const Bytes object, co_await get_object(store, point, point.metadata));
  auto records = decode_metadata_snapshot(object);
  // The checksum matches, and a newer metadata.version adds records without a new format of the object.
  if (!records) co_return fail(newer_object_error(store, object_key(point.name.history, point.metadata.id)));
  co_return std::move(*records);
}

task<log_result<Bytes>> BackupReader::read(Extent extent) {
  constexpr uint32_t max_cached_extent_bytes = 256 << 10;
  if (extent.size_bytes == 0) co_return Bytes();
  const std::string key = object_key(point_.point.name.history, extent.pack);
  if (const auto pack = point_.table.packs.find(extent.pack);
      pack != point_.table.packs.end() && extent.size_bytes <= max_cached_extent_bytes) {
    const auto lock = co_await downloads_.lock(extent.pack);
    if (!cache_.contains(extent.pack) && pack->second.size_bytes <= free_cache_bytes_) {
      free_cache_bytes_ -= pack->second.size_bytes;
      MOLDAU_CO_TRY(Bytes whole, to_log_result(co_await store_.get(key, {0, pack->second.size_bytes})));
      cache_[extent.pack] = std::move(whole);
    }
    if (const auto cached = cache_.find(extent.pack);
        cached != cache_.end() && uint64_t{extent.position} + extent.size_bytes <= cached->second.size()) {
      const ByteView bytes = ByteView(cached->second).subspan(extent.position, extent.size_bytes);
      if (crc32c(bytes) == extent.crc32c) co_return to_bytes(bytes);
    }
  }
  co_return co_await get_with_checksum(store_, key, {extent.position, extent.size_bytes}, extent.crc32c);
}

task<log_result<>> BackupReader::read(std::string topic, PartitionId partition, Offset from, BatchSink sink) {
  const PartitionBackup& backup = point_.table.find(partition);
  from = std::max(from, backup.log_start);
  for (const SegmentRef& segment : backup.segments) {
    if (segment.end_offset <= from) continue;
    MOLDAU_CO_TRY(const Manifest manifest,
                  co_await get_manifest(store_, object_key(topic, partition, segment, ObjectKind::manifest)));
    MOLDAU_CO_CHECK(co_await read_segment(environment_, store_, manifest.segment, [&](Bytes batches) {
      return pass_batches_within(std::move(batches), from, segment.end_offset, sink);
    }));
    from = segment.end_offset;
  }
  for (const Extent& extent : backup.extents) {
    if (extent.to <= from) continue;
    MOLDAU_CO_TRY(Bytes batches, co_await read(extent));
    MOLDAU_CO_CHECK(co_await pass_batches_within(std::move(batches), from, extent.to, sink));
  }
  co_return log_result<>{};
}

}  // namespace moldau::tiers
