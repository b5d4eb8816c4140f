#include <algorithm>
#include <utility>

#include "doctor/collectors/collectors.h"
#include "doctor/upload_backlog.h"
#include "protocol/messages/remote_log_segment_metadata_record.h"
#include "protocol/record_frame.h"
#include "protocol/topic_name.h"

namespace moldau::doctor {

namespace {

struct TieredPartition {
  TopicPartition id;
  TierSettings settings;
  PartitionSnapshot* snapshot = nullptr;
};

std::vector<TieredPartition> tiered_partitions(ClusterSnapshot& snapshot) {
  std::vector<TieredPartition> found;
  for (auto& [name, topic] : snapshot.topics)
    if (const TierSettings settings = tier_settings(topic.settings); settings.is_tiered)
      for (size_t index = 0; index < topic.partitions.size(); ++index)
        found.push_back({{name, static_cast<int32_t>(index)}, settings, &topic.partitions[index]});
  return found;
}

// Returns the bytes of memory retained for the record.
size_t add_upload_attempt(ClusterSnapshot& snapshot, const client::FetchedRecord& record) {
  using SegmentRecord = protocol::RemoteLogSegmentMetadataRecord;
  if (!record.value) return 0;
  protocol::Reader reader{ByteView(*record.value)};
  const auto frame = protocol::read_metadata_frame(reader);
  if (!frame || frame->type != SegmentRecord::record_type || !SegmentRecord::valid_versions.contains(frame->version))
    return 0;
  const auto segment = protocol::decode<SegmentRecord>(reader, frame->version);
  // Moldau repeats old records to keep the topic small. They keep their event timestamps.
  if (!segment || segment->event_timestamp_ms < snapshot.now_ms - snapshot.window_ms) return 0;
  const auto& name = segment->remote_log_segment_id.topic_id_partition;
  const auto topic = snapshot.topics.find(name.name);
  const auto index = static_cast<size_t>(name.partition);
  if (topic == snapshot.topics.end() || topic->second.metadata.id != name.id ||
      index >= topic->second.partitions.size())
    return 0;
  topic->second.partitions[index].tiers.attempts.push_back(
      {.time_ms = segment->event_timestamp_ms, .base_offset = segment->start_offset});
  return sizeof(UploadAttempt);
}

task<void> collect_upload_history(CollectorContext& context) {
  constexpr int64_t max_records = 2'000;  // per partition
  ClusterSnapshot& snapshot = context.snapshot;
  const std::string name(protocol::remote_log_metadata_topic);
  const auto topic = snapshot.topics.find(name);
  if (topic == snapshot.topics.end()) co_return;
  std::map<TopicPartition, int64_t> start_offsets;
  bool is_complete = true;
  for (size_t index = 0; index < topic->second.partitions.size(); ++index) {
    const PartitionSnapshot& partition = topic->second.partitions[index];
    if (partition.window_start_offset < 0) is_complete = false;
    if (partition.recent_records() > 0)
      start_offsets[{name, static_cast<int32_t>(index)}] =
          std::max(partition.window_start_offset, partition.end - max_records);
  }
  co_await read_records(context, std::move(start_offsets), context.options.sample_max_bytes / 2,
                        [&snapshot](const TopicPartition&, client::FetchedRecord& record) {
                          return add_upload_attempt(snapshot, record);
                        });
  const auto unreadable = snapshot.not_examined.find(unreadable_topic_reason);
  snapshot.has_upload_history =
      is_complete && (unreadable == snapshot.not_examined.end() || !unreadable->second.contains("topic " + name));
}

}  // namespace

task<void> find_remote_windows(CollectorContext& context) {
  const int64_t window_ms = context.options.window_ms;
  std::vector<TieredPartition> partitions = tiered_partitions(context.snapshot);
  std::erase_if(partitions, [window_ms](const TieredPartition& partition) {
    const TierSettings& settings = partition.settings;
    const bool keeps_window = settings.local_retention_bytes < 0 &&
                              (settings.local_retention_ms < 0 || settings.local_retention_ms > window_ms);
    return keeps_window || !partition.snapshot->is_remote(partition.snapshot->start);
  });
  std::vector<LogPosition> positions;
  for (const TieredPartition& partition : partitions)
    if (partition.snapshot->tiers.local_start < partition.snapshot->end)
      positions.push_back({partition.id, partition.snapshot->tiers.local_start});
  const auto oldest_local = co_await sample_batches(context, std::move(positions));
  const int64_t now_ms = context.cluster.environment().wall_clock_ms();
  for (const TieredPartition& entry : partitions) {
    PartitionSnapshot& partition = *entry.snapshot;
    const auto oldest = oldest_local.find(entry.id);
    const bool is_known = oldest != oldest_local.end() && oldest->second.timestamp_ms >= 0;
    const int64_t local_ms = is_known ? std::max<int64_t>(1, now_ms - oldest->second.timestamp_ms) : 0;
    partition.tiers.is_window_remote = local_ms <= window_ms;
    if (!is_known || !partition.tiers.is_window_remote) continue;
    const double recent_records = static_cast<double>(partition.end - partition.tiers.local_start) *
                                  static_cast<double>(window_ms) / static_cast<double>(local_ms);
    partition.window_start_offset =
        partition.end -
        static_cast<int64_t>(std::min(recent_records, static_cast<double>(partition.end - partition.start)));
  }
}

task<void> collect_uploads(CollectorContext& context) {
  std::vector<TieredPartition> partitions = tiered_partitions(context.snapshot);
  std::erase_if(partitions, [](const TieredPartition& partition) {
    const int64_t uploaded_end = partition.snapshot->tiers.uploaded_end;
    return !partition.settings.uploads || uploaded_end < 0 || uploaded_end >= partition.snapshot->end;
  });
  if (partitions.empty()) co_return;
  co_await collect_upload_history(context);
  // The budget for samples may not suffice for all partitions.
  std::ranges::sort(partitions, std::greater<>{}, [](const TieredPartition& partition) {
    return (partition.snapshot->end - partition.snapshot->tiers.uploaded_end) * partition.snapshot->bytes_per_record(1);
  });
  std::vector<LogPosition> positions;
  for (const TieredPartition& partition : partitions)
    positions.push_back({partition.id, partition.snapshot->tiers.uploaded_end});
  auto first_unuploaded = co_await sample_batches(context, std::move(positions));
  std::vector<LogPosition> markers;
  for (const TieredPartition& partition : partitions) {
    partition.snapshot->tiers.first_unuploaded = first_unuploaded[partition.id];
    if (const auto marker = find_upload_marker(partition.settings, *partition.snapshot))
      markers.push_back({partition.id, marker->offset});
  }
  auto marked = co_await sample_batches(context, std::move(markers));
  for (const TieredPartition& partition : partitions)
    partition.snapshot->tiers.marker_timestamp_ms = marked[partition.id].timestamp_ms;
}

}  // namespace moldau::doctor
