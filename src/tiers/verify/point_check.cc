#include "tiers/verify/point_check.h"

#include "base/human_readable.h"
#include "tiers/points/expiry.h"

namespace moldau::tiers {

using objects::ObjectStore;
using runtime::task;

namespace {

constexpr std::string_view copy_again_advice =
    "; or move it away and run moldau backup now, which copies what the brokers have";

void check_age(const std::vector<PointName>& points, int64_t now_ms, const PointQuery& query, PointCheck& check) {
  const auto complete =
      std::find_if(points.rbegin(), points.rend(), [](const PointName& name) { return name.is_complete; });
  const std::string subject = fmt::format("{}{}/", all_points_prefix, query.history);
  if (query.max_age_ms < 0)
    check.findings.push_back({Finding::Kind::no_backup, subject, "this cluster makes no restore points"});
  else if (complete == points.rend())
    check.findings.push_back(
        {Finding::Kind::no_point, subject, "there is no complete restore point; run moldau backup now"});
  else if (now_ms - complete->time_ms > query.max_age_ms)
    check.findings.push_back({Finding::Kind::outdated_point, subject,
                              fmt::format("the newest complete restore point is that of {}; run moldau backup now",
                                          format_timestamp(complete->time_ms))});
}

// The table lists what only earlier points need, but not the sizes.
void check_earlier_points(const Inventory& inventory, PointCheck& check) {
  const Point& point = check.point.point;
  const auto report = [&](std::string subject, std::string message) {
    check.findings.push_back({Finding::Kind::missing_object, std::move(subject), std::move(message)});
  };
  for (const KeptPoint& kept : point.earlier)
    if (!std::ranges::binary_search(inventory.points, kept.name))
      report(kept.name.key(), "this restore point is missing");
  std::map<Uuid, int> object_counts;
  for (const auto& [partition, stored] : inventory.partitions)
    for (const objects::ObjectInfo& object : stored.objects) ++object_counts[parse_object_key(object.key)->segment_id];
  for (const auto& [id, retired] : check.point.table.retired) {
    if (!is_still_needed(id, retired, point.earlier)) continue;
    if (retired.is_segment ? object_counts[id] < 3 : !inventory.object_sizes.contains({point.name.history, id}))
      report(retired.is_segment ? fmt::format("segment {}", id) : object_key(point.name.history, id),
             "it is missing; an earlier restore point needs it");
  }
}

task<log_result<>> load_checked_point(runtime::Environment& environment, ObjectStore& store, PointName name,
                                      const PointQuery& query, PointCheck& check) {
  MOLDAU_CO_TRY(LoadedPoint point, co_await load_point(environment, store, name));
  MOLDAU_CO_TRY(const metadata::MetadataRecords snapshot, co_await get_metadata(store, point.point));
  check.point = std::move(point);
  for (const metadata::MetadataRecord& record : snapshot)
    if (const auto* topic = std::get_if<protocol::TopicRecord>(&record.message);
        topic != nullptr && (query.topics.empty() || query.topics.contains(topic->name)))
      check.names[topic->topic_id] = topic->name;
  co_return log_result<>{};
}

task<log_result<>> check_extents(BackupReader& reader, const std::vector<Extent>& extents) {
  for (const Extent& extent : extents) MOLDAU_CO_CHECK(co_await reader.read(extent));
  co_return log_result<>{};
}

task<log_result<>> note_damage(task<log_result<>> checking, std::string key, std::string_view advice,
                               std::vector<Finding>& findings) {
  log_result<> outcome = co_await std::move(checking);
  if (outcome || !is_lost_object(outcome.error())) co_return outcome;
  if (is_damage(outcome.error()) && std::ranges::count(findings, key, &Finding::subject) == 0)
    findings.push_back({Finding::Kind::damaged_object, std::move(key), outcome.error().message + std::string(advice)});
  co_return log_result<>{};
}

task<log_result<>> check_segment_bytes(const ByteCheck& check, std::string key, std::vector<Finding>& findings) {
  const log_result<Manifest> manifest = co_await confirm_damage([&] { return get_manifest(check.store, key); });
  if (!manifest)
    co_return co_await note_damage(runtime::ready(log_result<>(fail(storage::Error(manifest.error())))), key, "",
                                   findings);
  const auto discard = [](const Bytes&) { return runtime::ready(log_result<>{}); };
  co_return co_await note_damage(read_segment(check.environment, check.store, manifest->segment, discard),
                                 object_key(manifest->segment, ObjectKind::log), "", findings);
}

}  // namespace

task<log_result<PointCheck>> check_point(runtime::Environment& environment, ObjectStore& store,
                                         const Inventory& inventory, const PointQuery& query) {
  PointCheck check;
  std::vector<PointName> points = inventory.points;
  std::erase_if(points, [&](const PointName& name) {
    return query.at_ms ? name.time_ms > *query.at_ms : name.history != query.history;
  });
  if (!query.at_ms)
    check_age(points, environment.wall_clock_ms(), query, check);
  else if (points.empty())
    check.findings.push_back({Finding::Kind::no_point, std::string(all_points_prefix), "no restore point is that old"});
  if (points.empty()) co_return check;
  // The subjects do not name the point, because the next one is checked to confirm a finding.
  if (log_result<> loaded = co_await load_checked_point(environment, store, points.back(), query, check); !loaded) {
    if (!is_lost_object(loaded.error())) co_return fail(std::move(loaded.error()));
    check.findings.push_back({is_damage(loaded.error()) ? Finding::Kind::damaged_object : Finding::Kind::missing_object,
                              "the restore point", loaded.error().message + std::string(copy_again_advice)});
    co_return check;
  }
  for (const Lack& lack : check.point.point.lacks)
    if (query.topics.empty() || query.topics.contains(lack.topic))
      check.findings.push_back({Finding::Kind::incomplete_point, fmt::format("{}-{}", lack.topic, lack.partition),
                                "the restore point lacks it, because " + lack.reason});
  for (const auto& [id, backup] : check.point.table.partitions)
    if (const auto name = check.names.find(id.topic_id); name != check.names.end())
      for (const auto& [key, problem] : find_missing_objects(inventory, check.point, name->second, id))
        if (check.missing.insert(key).second)
          check.findings.push_back(
              {problem == "it is missing" ? Finding::Kind::missing_object : Finding::Kind::damaged_object, key,
               fmt::format("{}; {}-{} needs it", problem, name->second, id.index)});
  if (query.topics.empty() && !query.at_ms) check_earlier_points(inventory, check);
  co_return check;
}

task<log_result<>> check_all_bytes(const ByteCheck& check, std::vector<Finding>& findings) {
  constexpr uint64_t max_pack_bytes = 64 << 20;
  const LoadedPoint& point = check.point.point;
  std::set<std::string> manifests;
  std::map<Uuid, std::vector<Extent>> extents;  // by pack
  for (const RemoteSegmentPtr& segment : check.segments) manifests.insert(object_key(*segment, ObjectKind::manifest));
  for (const auto& [id, backup] : point.table.partitions) {
    const auto name = check.point.names.find(id.topic_id);
    if (name == check.point.names.end()) continue;
    for (const SegmentRef& segment : backup->segments)
      manifests.insert(object_key(name->second, id, segment, ObjectKind::manifest));
    for (const Extent& extent : backup->extents) extents[extent.pack].push_back(extent);
  }
  const size_t total = manifests.size() + extents.size();
  auto manifest = manifests.begin();
  auto pack = extents.begin();
  const auto check_pack = [](const ByteCheck& of, const std::vector<Extent>& within) -> task<log_result<>> {
    BackupReader reader(of.environment, of.store, of.point.point, max_pack_bytes);
    co_return co_await check_extents(reader, within);
  };
  co_return co_await for_each_concurrently(total, [&](size_t done) {
    check.on_progress(done, total);
    if (manifest != manifests.end()) return check_segment_bytes(check, *manifest++, findings);
    const auto& [id, within] = *pack++;
    return note_damage(check_pack(check, within), object_key(point.point.name.history, id), copy_again_advice,
                       findings);
  });
}

}  // namespace moldau::tiers
