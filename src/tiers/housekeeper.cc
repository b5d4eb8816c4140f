#include "tiers/housekeeper.h"

#include "base/log.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using runtime::task;

static constexpr size_t max_records_per_batch = 200;

task<void> Housekeeper::run() {
  while (true) {
    if (!co_await context_.sleep_ms(context_.config.task_interval_ms)) co_return;
    log_result<> trimmed;
    for (int32_t index = 0; index < metadata_.partition_count(); ++index) {
      if (!metadata_.is_leader_of(index)) continue;
      if (const log_result<> outcome = co_await trim(index); !outcome) trimmed = outcome;
    }
    const log_result<> removed = co_await remove_deleted_topics();
    if (context_.is_stopping) co_return;
    context_.problems.update(fmt::format("trimming {}", remote_log_metadata_topic), trimmed);
    context_.problems.update("deleting the objects of deleted topics", removed);
  }
}

// Readers that have not reached the deleted records yet start over.
task<log_result<>> Housekeeper::trim(int32_t index) {
  for (bool has_repeats = true; has_repeats;) {
    const Catalog* catalog = metadata_.catalog(index);
    if (catalog == nullptr) break;
    // Leaving some records spares readers that are only a moment behind from starting over.
    const Offset recent = catalog->next_offset() - context_.options.max_dead_metadata_records / 8;
    const Catalog::TrimPlan plan =
        catalog->plan_trim(context_.options.max_dead_metadata_records, max_records_per_batch / 2);
    const Offset start = std::min(plan.first_needed, recent);
    if (start > Offset(0))
      MOLDAU_CO_CHECK(co_await context_.on_partition(
          {metadata_.topic_id(), index}, [start](replicas::ReplicaShard&, replicas::Partition& partition) {
            if (!partition.is_leader() || start > partition.log().high_watermark())
              return runtime::ready(log_result<bool>(false));
            return partition.delete_records_before(start);
          }));
    std::vector<MetadataTopic::Change> changes;
    for (const RemoteLog::Entry& entry : plan.repeats) {
      changes.push_back({entry.segment, SegmentState::copy_started});
      if (entry.state != SegmentState::copy_started) changes.push_back({entry.segment, entry.state});
    }
    has_repeats = !changes.empty();
    MOLDAU_CO_CHECK(co_await metadata_.publish(std::move(changes)));
  }
  co_return log_result<>{};
}

// Only partitions with records qualify: a prefix without any may belong to another cluster that shares the bucket.
task<log_result<>> Housekeeper::remove_deleted_topics() {
  if (!context_.is_image_current()) co_return log_result<>{};
  const metadata::MetadataImagePtr image = context_.image();
  std::map<PartitionId, int64_t> absent;
  std::vector<std::pair<PartitionId, std::string>> due;
  for (int32_t index = 0; index < metadata_.partition_count(); ++index) {
    Catalog* const catalog = metadata_.catalog(index);
    if (catalog == nullptr) continue;
    std::vector<PartitionId> forgotten;
    for (const auto& [partition, log] : catalog->logs()) {
      if (image->find_topic(partition.topic_id) != nullptr) continue;
      const auto known = absent_since_us_.find(partition);
      const int64_t since_us = absent[partition] = known == absent_since_us_.end() ? context_.now_us() : known->second;
      if (context_.now_us() - since_us < context_.options.deleted_topic_delay_ms * 1000) continue;
      if (metadata_.is_leader_of(index) && !context_.config.is_read_only)
        due.emplace_back(partition, log.topic());
      else
        forgotten.push_back(partition);
    }
    for (const PartitionId& partition : forgotten) catalog->forget(partition);
  }
  absent_since_us_ = std::move(absent);
  log_result<> outcome;
  for (auto& [partition, topic] : due)
    if (const log_result<> removed = co_await remove_partition(partition, std::move(topic)); !removed)
      outcome = removed;
  co_return outcome;
}

// The segments keep their records until no object is left, so that a failure is not forgotten.
task<log_result<>> Housekeeper::remove_partition(PartitionId partition, std::string topic) {
  MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
  const std::string prefix = partition_prefix(topic, partition);
  MOLDAU_CO_TRY(objects::Listing listing,
                to_log_result(co_await context_.store->list(prefix, objects::ListDepth::recursive)));
  std::ranges::partition(listing.objects,
                         [](const objects::ObjectInfo& object) { return is_manifest_key(object.key); });
  for (const objects::ObjectInfo& object : listing.objects) {
    MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(object.key)));
  }
  while (true) {
    MOLDAU_CO_TRY(const RemoteLog* log, metadata_.log_of(partition));
    std::vector<MetadataTopic::Change> changes;
    for (auto it = log->entries().begin(); it != log->entries().end() && changes.size() < max_records_per_batch; ++it)
      changes.insert(changes.end(), {{it->second.segment, SegmentState::deletion_started},
                                     {it->second.segment, SegmentState::deleted}});
    if (changes.empty()) break;
    MOLDAU_CO_CHECK(co_await metadata_.publish(std::move(changes)));
  }
  metadata_.catalog_of(partition)->forget(partition);
  if (!listing.objects.empty())
    log_info("tiered storage: deleted the {} objects of the deleted partition {}", listing.objects.size(), prefix);
  co_return log_result<>{};
}

}  // namespace moldau::tiers
