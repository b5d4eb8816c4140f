#include "tiers/backup/point_keeper.h"

#include "base/crc32c.h"
#include "base/human_readable.h"
#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "tiers/catalog/plans.h"
#include "tiers/points/expiry.h"
#include "tiers/points/metadata_snapshot.h"

namespace moldau::tiers {

using objects::ListDepth;
using runtime::task;

static constexpr std::string_view keeper_subject = "checking the backup";

PointName PointKeeper::next_name() const {
  return {.generation = ownership_.generation(),
          .sequence = std::max(newest().point.name.sequence, state_.highest_sequence) + 1,
          .history = metadata_.topic_id()};
}

int64_t PointKeeper::complete_point_ms() const {
  const Point& point = newest().point;
  if (point.tables.empty()) return -1;
  int64_t time_ms = -1;
  for (const KeptPoint& kept : point.earlier)
    if (kept.name.is_complete) time_ms = kept.name.time_ms;
  return point.name.is_complete ? point.name.time_ms : time_ms;
}

bool PointKeeper::needs(const RemoteSegment& segment) const {
  const Table& table = newest().table;
  if (newest().point.unknown_past_since_ms >= 0 || table.retired.contains(segment.id)) return true;
  const std::vector<SegmentRef>& segments = table.find(segment.partition).segments;
  return std::ranges::count(segments, segment.id, &SegmentRef::id) > 0;
}

void PointKeeper::note_unknown_past() { state_.newest.point.unknown_past_since_ms = context_.replicas.clock.now_ms(); }

// Without its tables, a point is still kept, and the next one starts over.
task<log_result<>> PointKeeper::load(std::vector<PointName> own) {
  log_result<LoadedPoint> loaded = co_await load_point(context_.environment(), *context_.retrying_store, own.back());
  if (!loaded && !is_lost_object(loaded.error())) co_return fail(std::move(loaded.error()));
  state_.has_tables = loaded.has_value();
  if (loaded) {
    state_.newest = std::move(*loaded);
    co_return log_result<>{};
  }
  context_.problems.report_briefly(
      std::string(keeper_subject),
      fmt::format("{}. The next restore point copies everything again", loaded.error().message));
  state_.newest.point.name = own.back();
  own.pop_back();
  for (const PointName& name : own) state_.newest.point.earlier.push_back({name});
  note_unknown_past();
  co_return log_result<>{};
}

task<log_result<>> PointKeeper::refresh() {
  MOLDAU_CO_CHECK(co_await ownership_.check_for_backup());
  MOLDAU_CO_TRY(std::vector<PointName> listed, co_await list_points(*context_.retrying_store));
  std::vector<PointName> own = listed;
  std::erase_if(own, [this](const PointName& name) { return name.history != metadata_.topic_id(); });
  const PointName known = newest().point.name;
  if (const PointName stored = own.empty() ? PointName() : own.back(); stored != known) {
    const bool has_vanished =
        known.history == metadata_.topic_id() && std::ranges::count(own, known) == 0 && stored < known;
    if (has_vanished)
      context_.problems.report_briefly(
          std::string(keeper_subject),
          fmt::format(
              "the restore point {} has vanished. Let nobody else delete from the store, and give it no lifecycle "
              "rules",
              known.key()));
    forget();
    next_audit_us_ = 0;
    if (!own.empty()) MOLDAU_CO_CHECK(co_await load(own));
    if (has_vanished) note_unknown_past();
  }
  Point& point = state_.newest.point;
  const bool is_new_owner = point.name.generation != ownership_.generation();
  if (own.size() < listed.size() && (point.unknown_past_since_ms < 0 || is_new_owner)) note_unknown_past();
  if (const size_t lost = std::erase_if(
          point.earlier, [&](const KeptPoint& kept) { return !std::ranges::binary_search(own, kept.name); }))
    context_.problems.report_briefly(
        std::string(keeper_subject),
        fmt::format("the store has lost {}. Let nobody else delete from it, and give it no lifecycle rules",
                    pluralize(lost, "earlier restore point")));
  state_.listed = std::move(listed);
  co_return log_result<>{};
}

task<log_result<>> PointKeeper::audit_segments() {
  const metadata::MetadataImagePtr image = context_.image();
  Uuid listed_topic;
  objects::Listing listing;
  for (const auto& [id, backup] : newest().table.partitions) {
    const metadata::Topic* topic = image->find_topic(id.topic_id);
    if (topic == nullptr || backup->segments.empty()) continue;
    if (std::exchange(listed_topic, id.topic_id) != id.topic_id) {
      const std::string prefix = fmt::format("{}-{}/", topic->name, topic->id);
      MOLDAU_CO_TRY(listing, to_log_result(co_await context_.retrying_store->list(prefix, ListDepth::recursive)));
    }
    for (const SegmentRef& segment : backup->segments)
      if (!has_all_objects({.topic = topic->name,
                            .partition = id,
                            .id = segment.id,
                            .base_offset = segment.base_offset,
                            .size_bytes = segment.size_bytes},
                           listing.objects))
        state_.missing.insert(segment.id);
    co_await runtime::yield();
  }
  co_return log_result<>{};
}

static task<log_result<>> note_if_lost(task<log_result<Bytes>> download, Uuid id, std::set<Uuid>& lost) {
  log_result<Bytes> bytes = co_await std::move(download);
  if (!bytes && !is_lost_object(bytes.error())) co_return fail(std::move(bytes.error()));
  if (!bytes) lost.insert(id);
  co_return log_result<>{};
}

// Up to a hundred later points build on each table, so a damaged one must not go unnoticed.
task<log_result<>> PointKeeper::audit_contents() {
  constexpr size_t max_packs = 32;
  objects::ObjectStore& store = *context_.retrying_store;
  const auto& [point, table] = newest();
  std::vector<ObjectRef> objects = point.tables;
  if (!objects.empty()) objects.push_back(point.metadata);
  MOLDAU_CO_CHECK(co_await for_each_concurrently(objects.size(), [&](size_t i) {
    return note_if_lost(get_object(store, newest().point, objects[i]), objects[i].id, state_.missing);
  }));
  if (!is_audit_due()) co_return log_result<>{};
  std::map<Uuid, std::vector<Extent>> packs;
  for (auto it = table.packs.upper_bound(last_audited_pack_); it != table.packs.end() && packs.size() < max_packs; ++it)
    packs[it->first];
  last_audited_pack_ = packs.size() < max_packs ? zero_uuid : packs.rbegin()->first;
  co_await context_.environment().run_low_priority([&] {
    for (const auto& [id, backup] : newest().table.partitions)
      for (const Extent& extent : backup->extents)
        if (const auto pack = packs.find(extent.pack); pack != packs.end()) pack->second.push_back(extent);
  });
  for (const auto& [id, extents] : packs) {
    BackupReader reader(context_.environment(), store, newest(), context_.options.pack_bytes());
    for (const Extent& extent : extents)
      if (!state_.missing.contains(id)) MOLDAU_CO_CHECK(co_await note_if_lost(reader.read(extent), id, state_.missing));
  }
  co_return log_result<>{};
}

task<log_result<>> PointKeeper::audit() {
  MOLDAU_CO_TRY(const objects::Listing listing, to_log_result(co_await context_.retrying_store->list(
                                                    std::string(all_objects_prefix), ListDepth::recursive)));
  const Point& point = state_.newest.point;
  std::map<Uuid, uint64_t> expected;
  for (const auto& [id, pack] : state_.newest.table.packs) expected[id] = pack.size_bytes;
  for (const ObjectRef& table : point.tables) expected[table.id] = table.size_bytes;
  if (!point.tables.empty()) expected[point.metadata.id] = point.metadata.size_bytes;
  state_.unknown.clear();
  for (const objects::ObjectInfo& object : listing.objects) {
    const auto key = parse_backup_object_key(object.key);
    if (!key) continue;
    const auto& [history, id] = *key;
    const bool is_own = history == metadata_.topic_id();
    if (is_own && point.name.sequence == 0)
      state_.highest_sequence = std::max(state_.highest_sequence, sequence_of(id));
    if (const auto found = expected.find(id); is_own && found != expected.end()) {
      if (found->second == object.size_bytes) expected.erase(found);
    } else if (!is_own || !state_.newest.table.retired.contains(id)) {
      state_.unknown.push_back(*key);
      // The points that need them may be missing only because the store is still being copied.
      if ((!is_own || point.name.sequence == 0) && point.unknown_past_since_ms < 0) note_unknown_past();
    }
  }
  const std::set<Uuid> reported = std::exchange(state_.missing, {});
  for (const auto& [id, size_bytes] : expected) state_.missing.insert(id);
  MOLDAU_CO_CHECK(co_await audit_segments());
  MOLDAU_CO_CHECK(co_await audit_contents());
  if (!std::ranges::includes(reported, state_.missing))
    context_.problems.report_briefly(std::string(keeper_subject),
                                     fmt::format("the store has lost or damaged {} of the newest restore point. What "
                                                 "the brokers still have is copied again. Run "
                                                 "moldau tiers verify",
                                                 pluralize(state_.missing.size(), "object")));
  if (std::ranges::any_of(point.tables, [&](const ObjectRef& table) { return state_.missing.contains(table.id); }))
    state_.has_tables = false;
  if (is_audit_due()) next_audit_us_ = context_.now_us() + context_.options.audit_interval_ms * 1000;
  co_return log_result<>{};
}

task<log_result<ObjectRef>> PointKeeper::put(int64_t sequence, Bytes object) {
  const ObjectRef stored{{sequence, static_cast<int64_t>(context_.environment().random())},
                         static_cast<uint32_t>(object.size()),
                         crc32c(object)};
  MOLDAU_CO_CHECK(to_log_result(
      co_await context_.retrying_store->put(object_key(metadata_.topic_id(), stored.id), std::move(object))));
  co_return stored;
}

task<log_result<ObjectRef>> PointKeeper::write_metadata(int64_t sequence, metadata::MetadataImagePtr image) {
  const ObjectRef previous = newest().point.metadata;
  const bool has_previous = previous.size_bytes > 0 && !missing().contains(previous.id);
  if (has_previous && state_.stored_image != nullptr && shares_snapshot_contents(*state_.stored_image, *image))
    co_return previous;
  Bytes object;
  co_await context_.environment().run_low_priority([&] {
    object =
        encode_metadata_snapshot(*image, behavior_settings(context_.replicas.config, context_.replicas.static_config));
  });
  if (has_previous && object.size() == previous.size_bytes && crc32c(object) == previous.crc32c) co_return previous;
  co_return co_await put(sequence, std::move(object));
}

bool PointKeeper::is_ahead_of(const RoundOutput& round) const {
  return !round.diverged.empty() || newest().point.metadata_offset > round.image->offset.value();
}

std::vector<KeptPoint> PointKeeper::kept_after(const RoundOutput& round) const {
  const Point& previous = newest().point;
  std::vector<KeptPoint> earlier = previous.earlier;
  const bool has_lost_partition = std::ranges::any_of(newest().table.partitions, [&](const auto& entry) {
    return entry.second->end > entry.second->log_start && !round.table.partitions.contains(entry.first);
  });
  if (std::ranges::count(state_.listed, previous.name) > 0)
    earlier.push_back({previous.name, has_lost_partition || is_ahead_of(round)});
  return keep_points(earlier, round.lacks.empty(), context_.replicas.clock.now_ms(),
                     context_.config.backup_retention_ms);
}

task<log_result<>> PointKeeper::write(PointName name, RoundOutput round, bool is_purge) {
  constexpr size_t max_tables = 100;
  const LoadedPoint& previous = newest();
  const int64_t last_sequence = previous.point.name.sequence;
  name.time_ms = round.time_ms;
  Point point{
      .name = name,
      .cluster_id = context_.replicas.directories->cluster_id(),
      .metadata_offset = round.image->offset.value(),
      .next_producer_id = std::max({round.image->next_producer_id, previous.point.next_producer_id, int64_t{0}}),
      .unknown_past_since_ms = previous.point.unknown_past_since_ms,
      .earlier = is_purge ? std::vector<KeptPoint>() : kept_after(round)};
  point.lacks = std::move(round.lacks);
  const int64_t ahead_ms = is_ahead_of(round) ? previous.point.name.time_ms : previous.point.ahead_point_ms;
  for (const KeptPoint& kept : point.earlier)
    if (kept.name.time_ms == ahead_ms) point.ahead_point_ms = ahead_ms;
  MOLDAU_CO_TRY(point.metadata, co_await write_metadata(name.sequence, round.image));

  Table& table = round.table;
  const bool continues_tables = state_.has_tables && previous.point.tables.size() < max_tables;
  if (continues_tables) point.tables = previous.point.tables;
  std::optional<Bytes> changes;
  co_await context_.environment().run_low_priority([&] {
    point.max_leader_epoch = previous.point.max_leader_epoch;
    for (const auto& [id, topic] : round.image->topics_by_id)
      for (const metadata::Partition& partition : topic->partitions)
        point.max_leader_epoch = std::max(point.max_leader_epoch, LeaderEpoch(partition.leader_epoch));
    table.retired = previous.table.retired;
    retire_unused(previous.table, last_sequence, table);
    if (previous.point.metadata.size_bytes > 0 && point.metadata != previous.point.metadata)
      table.retired[previous.point.metadata.id] = {last_sequence};
    if (!continues_tables)
      for (const ObjectRef& replaced : previous.point.tables) table.retired[replaced.id] = {last_sequence};
    if (!continues_tables || table.partitions != previous.table.partitions || table.retired != previous.table.retired)
      changes = encode_table_changes(continues_tables ? previous.table : Table(), table);
  });
  if (changes) {
    MOLDAU_CO_TRY(const ObjectRef stored, co_await put(name.sequence, std::move(*changes)));
    point.tables.push_back(stored);
  }
  Bytes object = encode_point(point);
  MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
  MOLDAU_CO_CHECK(to_log_result(co_await context_.retrying_store->put(point.name.key(), std::move(object))));
  // A point that starts over has taken its segments from __remote_log_metadata, which no audit has compared yet.
  if (previous.point.tables.empty()) next_audit_us_ = 0;
  state_.newest = {std::move(point), std::move(table)};
  state_.has_tables = true;
  state_.stored_image = round.image;
  co_return log_result<>{};
}

task<log_result<>> PointKeeper::remove(std::string key) {
  MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
  co_return to_log_result(co_await context_.retrying_store->remove(std::move(key)));
}

task<log_result<>> PointKeeper::remove_all(std::vector<std::string> keys) {
  co_return co_await for_each_concurrently(keys.size(), [&](size_t i) { return remove(keys[i]); });
}

// Those of an abandoned history have no metadata record, and the leader may not yet have marked those below the log
// start offset. An upload is recorded before its objects exist, so none that is running is taken for one of these.
task<log_result<>> PointKeeper::remove_unused_segments(PartitionId partition, const StoredPartition& stored) {
  const Table& table = newest().table;
  const bool has_topic = context_.image()->find_topic(partition.topic_id) != nullptr;
  if (has_topic && !table.partitions.contains(partition)) co_return log_result<>{};  // it has no backup
  if (!has_topic) {  // it may belong to a cluster of Apache Kafka's, which knows no owners
    const auto found = std::ranges::find_if(stored.objects, is_manifest_key, &objects::ObjectInfo::key);
    if (found == stored.objects.end()) co_return log_result<>{};
    log_result<Manifest> manifest = co_await get_manifest(*context_.retrying_store, found->key);
    if (!manifest && !is_lost_object(manifest.error())) co_return fail(std::move(manifest.error()));
    if (!manifest || !manifest->indexes_crc32c) co_return log_result<>{};
  }
  MOLDAU_CO_CHECK(co_await metadata_.catch_up(partition));
  MOLDAU_CO_TRY(const RemoteLog* log, metadata_.log_of(partition));
  const PartitionBackup& backup = table.find(partition);
  std::vector<RemoteSegmentPtr> expired;
  for (const auto& [id, entry] : log->entries())
    if (entry.is_readable() && entry.segment->end_offset <= backup.log_start) expired.push_back(entry.segment);
  std::vector<std::string> manifests;
  std::vector<std::string> others;
  for (const objects::ObjectInfo& object : stored.objects)
    if (const Uuid id = parse_object_key(object.key)->segment_id;
        !log->entries().contains(id) && !table.retired.contains(id) &&
        std::ranges::count(backup.segments, id, &SegmentRef::id) == 0)
      (is_manifest_key(object.key) ? manifests : others).push_back(object.key);
  if (!expired.empty()) MOLDAU_CO_CHECK(co_await metadata_.publish(expired, SegmentState::deletion_started));
  MOLDAU_CO_CHECK(co_await remove_all(std::move(others)));
  co_return co_await remove_all(std::move(manifests));  // last, so that a second attempt still knows whose they are
}

task<log_result<>> PointKeeper::collect(bool is_purge) {
  Point& point = state_.newest.point;
  const bool keeps_past =
      point.unknown_past_since_ms >= 0 && !is_purge &&
      !has_unknown_past_expired(point, context_.replicas.clock.now_ms(), context_.config.backup_retention_ms);
  std::vector<std::string> keys;
  for (const PointName& name : state_.listed)
    if (name.history == point.name.history
            ? name < point.name && !std::ranges::binary_search(point.earlier, name, {}, &KeptPoint::name)
            : !keeps_past)
      keys.push_back(name.key());
  MOLDAU_CO_CHECK(co_await remove_all(std::exchange(keys, {})));

  std::vector<Uuid> unneeded;
  for (const auto& [id, retired] : state_.newest.table.retired) {
    if (is_still_needed(id, retired, point.earlier)) continue;
    unneeded.push_back(id);
    if (!retired.is_segment) keys.push_back(object_key(point.name.history, id));
  }
  // An object with the sequence of the newest point may belong to the round of a coordinator that is taking over.
  if (!keeps_past)
    for (const auto& [history, id] : std::exchange(state_.unknown, {}))
      if (history != point.name.history || sequence_of(id) < point.name.sequence - 1 || is_purge)
        keys.push_back(object_key(history, id));
  MOLDAU_CO_CHECK(co_await remove_all(std::move(keys)));
  for (const Uuid& id : unneeded) state_.newest.table.retired.erase(id);
  if (keeps_past || (point.unknown_past_since_ms < 0 && !is_purge)) co_return log_result<>{};
  MOLDAU_CO_TRY(const Inventory inventory, co_await take_inventory(*context_.retrying_store));
  for (const auto& [partition, stored] : inventory.partitions)
    MOLDAU_CO_CHECK(co_await remove_unused_segments(partition, stored));
  point.unknown_past_since_ms = -1;
  co_return log_result<>{};
}

}  // namespace moldau::tiers
