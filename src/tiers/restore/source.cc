#include "tiers/restore/source.h"

#include "base/human_readable.h"

namespace moldau::tiers {

using runtime::task;

std::unexpected<storage::Error> restore_refusal(std::string message) {
  return fail(storage::Error(protocol::ErrorCode::invalid_config, std::move(message)));
}

log_result<std::vector<PointName>> points_until(const std::vector<PointName>& points, std::optional<int64_t> at_ms,
                                                std::string_view location) {
  if (points.empty())
    return restore_refusal(fmt::format("{} holds no restore point. Check the bucket and the prefix", location));
  std::vector<PointName> found(points.rbegin(), points.rend());
  std::erase_if(found, [at_ms](const PointName& name) { return at_ms && name.time_ms > *at_ms; });
  if (!found.empty()) return found;
  return restore_refusal(fmt::format("the oldest restore point is that of {}. moldau backup list shows all of them",
                                     format_timestamp(std::ranges::min(points, {}, &PointName::time_ms).time_ms)));
}

static task<log_result<RestoreSource>> load_exactly(runtime::Environment& environment, objects::ObjectStore& store,
                                                    PointName name) {
  RestoreSource source;
  MOLDAU_CO_TRY(source.point, co_await load_point(environment, store, name));
  MOLDAU_CO_TRY(source.metadata, co_await get_metadata(store, source.point.point));
  co_return source;
}

task<log_result<RestoreSource>> load_source(runtime::Environment& environment, objects::ObjectStore& store,
                                            PointName name, const std::vector<PointName>& points) {
  log_result<RestoreSource> source = co_await load_exactly(environment, store, name);
  if (source || !is_lost_object(source.error())) co_return source;
  const auto found = std::ranges::lower_bound(points, name);
  co_return fail(storage::Error(
      protocol::ErrorCode::corrupt_message,
      fmt::format("the restore point of {} is unusable: {}{}", format_timestamp(name.time_ms), source.error().message,
                  found == points.begin() ? ""
                                          : fmt::format(". For the one before, add --at {}",
                                                        format_timestamp(std::prev(found)->time_ms)))));
}

// The objects of one round come before its point.
void report_missing_points(const Inventory& inventory, RestoreReport& report) {
  std::map<Uuid, int64_t> rounds_ahead;
  for (const auto& [key, size_bytes] : inventory.object_sizes) rounds_ahead[key.first] = sequence_of(key.second);
  std::map<Uuid, int64_t> newest;
  for (const PointName& name : inventory.points) newest[name.history] = name.sequence;
  for (const auto& [history, sequence] : rounds_ahead)
    if (sequence > newest[history] + 1)
      report.losses.push_back(
          fmt::format("{} has objects of restore points that {}{}/ lacks. If the store is still being "
                      "copied, wait for that",
                      objects_prefix(history), all_points_prefix, history));
}

void report_lacks(const Point& point, std::string_view topic, const std::vector<PointName>& points,
                  RestoreReport& report) {
  const size_t known = report.losses.size();
  for (const Lack& lack : point.lacks)
    if (topic.empty() || lack.topic == topic)
      report.losses.push_back(fmt::format("{}-{} is older than the rest of the point, because at that time {}",
                                          lack.topic, lack.partition, lack.reason));
  const auto complete = std::find_if(points.rbegin(), points.rend(),
                                     [&](const PointName& name) { return name < point.name && name.is_complete; });
  if (report.losses.size() > known && complete != points.rend())
    report.notes.push_back(
        fmt::format("For the last complete point before this one, use --at {}", format_timestamp(complete->time_ms)));
}

void report_topic(const Inventory& inventory, const LoadedPoint& point, const TopicName& topic, int32_t partitions,
                  RestoreReport& report) {
  RestoredTopicReport& summary = report.topics[topic.name];
  summary.partitions = partitions;
  for (int32_t index = 0; index < partitions; ++index) {
    const PartitionBackup& backup = point.table.find({topic.id, index});
    summary.offsets += backup.end - backup.log_start;
    summary.local_bytes += backup.extent_bytes();
    for (const SegmentRef& segment : backup.segments) summary.remote_bytes += segment.size_bytes;
    for (const auto& [key, problem] : find_missing_objects(inventory, point, topic.name, {topic.id, index}))
      report.losses.push_back(fmt::format("{}-{} needs {}, but {}", topic.name, index, key, problem));
  }
}

}  // namespace moldau::tiers
