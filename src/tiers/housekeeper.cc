#include "tiers/housekeeper.h"

#include "base/events.h"
#include "base/log.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using runtime::task;

static constexpr size_t max_records_per_batch = 200;

task<void> Housekeeper::run() {
  while (true) {
    if (!co_await context_.stop.sleep_ms(context_.config.task_interval_ms)) co_return;
    log_result<> trimmed;
    for (int32_t index = 0; index < metadata_.partition_count(); ++index) {
      if (!metadata_.is_leader_of(index)) continue;
      if (const log_result<> outcome = co_await trim(index); !outcome) trimmed = outcome;
    }
    notice_deleted_topics();
    if (context_.stop.is_stopping()) co_return;
    context_.problems.update(fmt::format("trimming {}", remote_log_metadata_topic), trimmed);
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

bool Housekeeper::has_long_been_absent(const PartitionId& partition) const {
  const auto since_us = absent_since_us_.find(partition);
  return since_us != absent_since_us_.end() &&
         context_.now_us() - since_us->second >= context_.options.deleted_topic_delay_ms * 1000;
}

void Housekeeper::notice_deleted_topics() {
  if (!context_.is_image_current()) return;
  const metadata::MetadataImagePtr image = context_.image();
  std::map<PartitionId, int64_t> absent;
  for (int32_t index = 0; index < metadata_.partition_count(); ++index) {
    Catalog* const catalog = metadata_.catalog(index);
    if (catalog == nullptr) continue;
    std::vector<PartitionId> forgotten;
    for (const auto& [partition, log] : catalog->logs()) {
      if (image->find_topic(partition.topic_id) != nullptr) continue;
      absent[partition] = absent_since_us_.try_emplace(partition, context_.now_us()).first->second;
      // By then the coordinator has deleted the objects that have no record.
      if (context_.now_us() - absent[partition] >=
          (context_.options.deleted_topic_delay_ms + context_.options.sweep_interval_ms) * 1000)
        forgotten.push_back(partition);
    }
    for (const PartitionId& partition : forgotten) catalog->forget(partition);
  }
  absent_since_us_ = std::move(absent);
}

// Only partitions with records qualify: a prefix without any may belong to another cluster that shares the bucket.
Housekeeper::Removals Housekeeper::plan_removals(const std::function<bool(const RemoteSegment&)>& is_needed,
                                                 bool is_purge) {
  Removals removals;
  const metadata::MetadataImagePtr image = context_.image();
  for (int32_t index = 0; index < metadata_.partition_count(); ++index) {
    const Catalog* const catalog = metadata_.catalog(index);
    if (catalog == nullptr) continue;
    for (const auto& [partition, log] : catalog->logs()) {
      const bool is_deleted =
          image->find_topic(partition.topic_id) == nullptr && (is_purge || has_long_been_absent(partition));
      std::vector<RemoteSegmentPtr> segments;
      if (is_deleted) {
        for (const auto& [id, entry] : log.entries()) segments.push_back(entry.segment);
      } else {
        for (const Uuid& id : log.unreadable())
          if (const RemoteLog::Entry& entry = log.entries().at(id); entry.state == SegmentState::deletion_started)
            segments.push_back(entry.segment);
      }
      std::erase_if(segments, [&](const RemoteSegmentPtr& segment) { return is_needed(*segment); });
      if (is_deleted && segments.size() == log.entries().size())
        removals.partitions.emplace_back(partition, log.topic());
      else if (!is_deleted && !segments.empty())
        removals.segments.push_back(std::move(segments));
    }
  }
  return removals;
}

task<log_result<>> Housekeeper::remove(Removals removals) {
  constexpr size_t max_segments_at_once = 16;
  log_result<> outcome;
  for (std::vector<RemoteSegmentPtr>& segments : removals.segments) {
    std::ranges::sort(segments, std::greater(), &RemoteSegment::base_offset);
    while (!segments.empty()) {
      const size_t remaining = segments.size() - std::min(segments.size(), max_segments_at_once);
      const std::vector<RemoteSegmentPtr> some(segments.begin() + static_cast<ptrdiff_t>(remaining), segments.end());
      segments.resize(remaining);
      MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
      if (const log_result<> removed = co_await remove_marked_segments(context_, metadata_, some); !removed) {
        outcome = removed;
        break;
      }
      events::emit(events::RemoteSegmentsDeleted{});
      log_info("{}-{}: deleted {} remote segments, the last of which ended at offset {}", some.front()->topic,
               some.front()->partition.index, some.size(), some.front()->end_offset - 1);
    }
    if (!outcome) break;  // the next points must not wait while every partition meets the same error
  }
  for (auto& [partition, topic] : removals.partitions)
    MOLDAU_CO_CHECK(co_await remove_partition(partition, std::move(topic)));
  co_return outcome;
}

static task<void> remove_into(objects::ObjectStore& store, RemoteSegmentPtr segment,
                              std::vector<RemoteSegmentPtr>& removed, log_result<>& outcome) {
  if (const auto done = co_await remove_segment(store, *segment); done)
    removed.push_back(std::move(segment));
  else
    outcome = fail(to_storage_error(done.error()));
}

// A segment stays in the state deletion_started until its objects are gone, so a failure is not forgotten.
task<log_result<>> remove_marked_segments(Context& context, MetadataTopic& metadata,
                                          std::vector<RemoteSegmentPtr> segments) {
  std::vector<RemoteSegmentPtr> removed;
  log_result<> outcome;
  runtime::Scope removals;
  for (const RemoteSegmentPtr& segment : segments)
    removals.spawn(remove_into(*context.store, segment, removed, outcome));
  co_await removals.join();
  MOLDAU_CO_CHECK(co_await metadata.publish(removed, SegmentState::deleted));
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
  // A mirror can bring a topic back with the same id. Its leader checks each object before it relies on it.
  const auto is_back = [&] { return context_.image()->find_topic(partition.topic_id) != nullptr; };
  for (const objects::ObjectInfo& object : listing.objects) {
    MOLDAU_CO_CHECK(co_await ownership_.check_for_deleting());
    if (is_back()) co_return log_result<>{};
    MOLDAU_CO_CHECK(to_log_result(co_await context_.store->remove(object.key)));
  }
  while (true) {
    if (is_back()) co_return log_result<>{};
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
