// The state that tiered storage must reach once the faults have ended: everything closed is uploaded, the disks hold
// only what local retention allows, the objects match their metadata records, and the metadata topic is small.
#include "client/fetcher.h"
#include "local_segments.h"
#include "objects/simulated_store_for_test.h"
#include "tiers/catalog/manifest.h"
#include "tiers/catalog/metadata_records.h"
#include "workload.h"

namespace moldau::sim {

using client::Cluster;
using runtime::task;
using tiers::SegmentState;

namespace {

struct RecordedSegment {
  tiers::RemoteSegment segment;
  SegmentState state = SegmentState::copy_started;
};
using RecordedSegments = std::map<Uuid, RecordedSegment>;  // those that are not deleted, by id

void apply_metadata_record(const tiers::MetadataRecord& record, RecordedSegments& segments) {
  if (const auto* segment = std::get_if<tiers::RemoteSegment>(&record)) segments.try_emplace(segment->id, *segment);
  const auto* change = std::get_if<tiers::StateChange>(&record);
  const auto found = change == nullptr ? segments.end() : segments.find(change->segment_id);
  if (found == segments.end()) return;
  found->second.state = std::max(found->second.state, change->state);
  if (change->state == SegmentState::deleted) segments.erase(found);
}

task<result<int64_t, std::string>> list_offset(Cluster& cluster, client::TopicPartition partition, int64_t timestamp) {
  std::vector<client::OffsetQuery> queries{{.partition = std::move(partition), .timestamp = timestamp}};
  const auto found = co_await client::find_offsets(cluster, std::move(queries));
  if (!found) co_return fail(found.error().message);
  if (found->front().error) co_return fail(found->front().error->message);
  co_return found->front().offset;
}

// Replays one metadata partition, as a new broker would.
task<result<RecordedSegments, std::string>> read_recorded_segments(Cluster& cluster, const Workload& workload,
                                                                   int32_t index) {
  const client::TopicPartition partition{std::string(tiers::remote_log_metadata_topic), index};
  MOLDAU_CO_TRY(const int64_t start, co_await list_offset(cluster, partition, client::earliest_offset));
  MOLDAU_CO_TRY(const int64_t end, co_await list_offset(cluster, partition, client::latest_offset));
  RecordedSegments segments;
  client::Fetcher fetcher(cluster, {});
  for (fetcher.assign(partition, start); fetcher.positions().at(partition) < end;) {
    const auto fetched = co_await fetcher.poll(500);
    if (!fetched) co_return fail(fetched.error().message);
    for (const client::FetchedPartition& entry : *fetched) {
      if (entry.error) co_return fail(entry.error->message);
      for (const client::FetchedRecord& record : entry.records) {
        MOLDAU_CO_TRY(const tiers::MetadataRecord decoded, tiers::decode_metadata_record(*record.value));
        apply_metadata_record(decoded, segments);
      }
    }
  }
  // A segment needs two records, and there may be as many obsolete ones.
  if (end - start > 4 * std::ssize(segments) + 2 * workload.tiering->max_dead_metadata_records)
    co_return fail(fmt::format("{} has {} records for {} segments", name_of(partition), end - start, segments.size()));
  co_return segments;
}

Offset copied_end(const RecordedSegments& segments, const tiers::PartitionId& partition) {
  Offset end(0);
  for (const auto& [id, entry] : segments)
    if (entry.state == SegmentState::copied && entry.segment.partition == partition)
      end = std::max(end, entry.segment.end_offset);
  return end;
}

std::string find_stale_record(const Workload& workload, const metadata::MetadataImage& image,
                              const RecordedSegments& segments) {
  for (const auto& [id, entry] : segments) {
    const std::string name = tiers::object_key(entry.segment, tiers::ObjectKind::log);
    if (image.find_topic(entry.segment.partition.topic_id) == nullptr) return name + " belongs to a deleted topic";
    if (entry.state == SegmentState::deletion_started) return name + " is still being deleted";
    if (entry.state != SegmentState::copied) continue;
    for (const auto kind : {tiers::ObjectKind::log, tiers::ObjectKind::indexes, tiers::ObjectKind::manifest})
      if (const std::string key = tiers::object_key(entry.segment, kind); !workload.bucket->objects.contains(key))
        return key + " is recorded as copied, but does not exist";
  }
  return "";
}

// An object may stay without a record until the segments that count have passed its offsets.
std::string find_orphan(const Workload& workload, const metadata::MetadataImage& image,
                        const RecordedSegments& segments) {
  const auto& objects = workload.bucket->objects;
  for (const auto& [key, object] : objects) {
    if (key.starts_with("moldau/")) continue;
    const std::optional<tiers::ObjectName> name = tiers::parse_object_key(key);
    if (name && segments.contains(name->segment_id)) continue;
    const bool has_topic = name && image.find_topic(name->partition.topic_id) != nullptr;
    if (!has_topic && object.is_late) continue;  // see docs/limits.md
    if (!has_topic) return key + " belongs to no topic";
    const auto manifest = objects.find(key.substr(0, key.rfind('.')) + ".rsm-manifest");
    const Offset end = manifest == objects.end() ? name->base_offset + 1
                                                 : tiers::decode_manifest(manifest->second.bytes)->segment.end_offset;
    if (end <= copied_end(segments, name->partition)) return key + " has no metadata record";
  }
  return "";
}

// A follower keeps a segment that ends in the leader's active segment.
std::string find_excess_segment(const Workload& workload, const Server& broker, const metadata::Partition& partition,
                                int64_t uploaded_end) {
  const Partition name = partition_name(partition.index);
  for (const std::vector<SegmentFile>& segments : local_segments(broker, name)) {
    if (segments.size() == 1) continue;
    if (broker.id == partition.leader && segments.back().base_offset > uploaded_end)
      return fmt::format("{} is closed up to offset {}, but uploaded only up to {}", name, segments.back().base_offset,
                         uploaded_end);
    int64_t newer_bytes = 0;
    for (size_t i = 1; i < segments.size(); ++i) newer_bytes += std::ssize(segments[i].file->cached);
    if (segments[1].base_offset <= uploaded_end && newer_bytes >= workload.tiering->local_retention_bytes)
      return fmt::format("broker {} still has segment {} of {}", broker.id, segments[0].base_offset, name);
  }
  return "";
}

task<std::string> find_main_topic_backlog(Cluster& cluster, const Workload& workload, const metadata::Topic& topic,
                                          const RecordedSegments& segments) {
  for (const metadata::Partition& partition : topic.partitions) {
    const auto log_start = co_await list_offset(cluster, topic_partition(partition.index), client::earliest_offset);
    if (!log_start) co_return log_start.error();
    const tiers::PartitionId partition_id{topic.id, partition.index};
    for (const auto& [id, entry] : segments)
      if (entry.segment.partition == partition_id && entry.segment.end_offset <= Offset(*log_start))
        co_return tiers::object_key(entry.segment, tiers::ObjectKind::log) + " is below the log start offset";
    const int64_t uploaded_end = std::max(copied_end(segments, partition_id).value(), *log_start);
    for (const Server* broker : workload.brokers)
      if (std::string excess = find_excess_segment(workload, *broker, partition, uploaded_end); !excess.empty())
        co_return excess;
  }
  co_return "";
}

std::string find_tiering_problem(const Workload& workload) {
  for (const Server* broker : workload.brokers) {
    const auto problem = workload.tiering_problems.find(&broker->machine);
    if (problem == workload.tiering_problems.end())
      return fmt::format("broker {} has not reported its health", broker->id);
    if (!problem->second.empty()) return fmt::format("broker {} reports: {}", broker->id, problem->second);
  }
  return "";
}

task<std::string> find_tiering_backlog(Cluster& cluster, const Workload& workload) {
  if (workload.bucket->late_requests() > 0) co_return "a late request has not arrived";
  for (auto& [key, object] : workload.bucket->objects) object.modified_ms = 0;  // old enough to be swept
  RecordedSegments segments;
  for (int32_t index = 0; index < remote_log_metadata_partitions; ++index) {
    auto recorded = co_await read_recorded_segments(cluster, workload, index);
    if (!recorded) co_return recorded.error();
    segments.merge(*recorded);
  }
  const metadata::MetadataImagePtr image = workload.brokers.front()->metadata();
  if (!image || image->find_topic(topic_name) == nullptr) co_return "broker 1 has no metadata";
  std::string problem = find_tiering_problem(workload);
  if (problem.empty()) problem = find_stale_record(workload, *image, segments);
  if (problem.empty()) problem = find_orphan(workload, *image, segments);
  if (!problem.empty()) co_return problem;
  co_return co_await find_main_topic_backlog(cluster, workload, *image->find_topic(topic_name), segments);
}

}  // namespace

task<void> await_tiers(runtime::Environment& environment, const Workload& workload, std::string& problem) {
  while (!problem.empty()) {
    Cluster cluster(environment, cluster_options(workload));
    std::string current_problem = co_await find_tiering_backlog(cluster, workload);
    co_await cluster.close();
    if (!current_problem.empty()) co_await runtime::sleep_ms(1000);
    problem = std::move(current_problem);
  }
}

}  // namespace moldau::sim
