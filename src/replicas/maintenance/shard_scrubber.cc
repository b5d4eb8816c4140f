#include "replicas/maintenance/shard_scrubber.h"

#include <algorithm>

#include "base/log.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "replicas/sleep.h"
#include "runtime/slices.h"
#include "storage/log/log_integrity.h"
#include "storage/segment/segment_verification.h"

namespace moldau::replicas {

using runtime::task;

static constexpr uint32_t block_bytes = 256 * 1024;

ShardScrubber::ShardScrubber(ReplicaShard& shard, IoThrottle& throttle)
    : shard_(shard),
      throttle_(throttle),
      last_pass_ms_(shard.replicas.wall_clock_ms()),
      verified_bytes_(
          &shard.metrics.counter("moldau_scrub_verified_bytes_total", "Bytes that the scrubber has verified.")),
      verified_segments_(
          &shard.metrics.counter("moldau_scrub_verified_segments_total", "Segments that the scrubber has verified.")) {}

void ShardScrubber::start() {
  work_.spawn(run());
  work_.spawn(run_for_sleeping_logs());
}

task<void> ShardScrubber::stop() {
  work_.request_stop();
  changed_.notify_all();
  co_await work_.join();
}

void ShardScrubber::apply_settings(ScrubSettings settings) {
  settings_ = settings;
  changed_.notify_all();
}

task<void> ShardScrubber::run() {
  const auto is_enabled = [this] { return !work_.is_stopping() && settings_.bytes_per_second > 0; };
  while (!work_.is_stopping()) {
    if (!is_enabled()) {
      (void)co_await changed_.wait();
      continue;
    }
    const int64_t start_us = shard_.shard.now_us();
    if (!co_await run_pass()) continue;
    last_pass_ms_ = shard_.replicas.wall_clock_ms();
    while (is_enabled()) {
      const int64_t due_us = start_us + std::clamp<int64_t>(settings_.interval_ms, 1000, INT64_MAX / 4000) * 1000;
      if (shard_.shard.now_us() >= due_us) break;
      (void)co_await changed_.wait_until(due_us);
    }
  }
}

task<std::shared_ptr<Partition>> ShardScrubber::next_sleeping_log(PartitionKey& cursor) {
  constexpr size_t max_visits = 2000;
  const metadata::MetadataImagePtr image = shard_.image;
  runtime::Slices slices(256);
  size_t visits = 0;
  for (auto next = image->topics_by_id.lower_bound(cursor.topic_id); next != image->topics_by_id.end(); ++next) {
    const metadata::Topic& topic = *next->second;
    if (topic.id != cursor.topic_id) cursor = {topic.id, 0};
    while (std::cmp_less(cursor.partition, topic.partitions.size())) {
      if (++visits > max_visits) co_return nullptr;
      co_await slices.next();
      Partition* partition = shard_.find(topic.id, cursor.partition++);
      if (partition != nullptr && partition->is_asleep() && partition->size_bytes() > 0)
        co_return partition->shared_from_this();
    }
  }
  cursor = {{INT64_MIN, INT64_MIN}, 0};
  co_return nullptr;
}

// Opening and closing a log costs several flushes, so with very many logs a round takes longer than the interval.
task<void> ShardScrubber::run_for_sleeping_logs() {
  constexpr int64_t min_gap_ms = 4000;
  PartitionKey cursor{{static_cast<int64_t>(shard_.replicas.environment.random()), 0}, 0};
  for (int64_t since_ms = shard_.shard.now_ms(); !work_.is_stopping();) {
    const int64_t interval_ms = std::min<int64_t>(settings_.interval_ms, INT32_MAX);
    int64_t logs = 1;
    for (const auto& directory : shard_.replicas.directories->directories())
      logs += static_cast<int64_t>(directory->files->ledger().size() / shard_.replicas.shards.size());
    const int64_t due_ms = since_ms + std::max(interval_ms / logs, std::min(min_gap_ms, interval_ms / 10));
    if (settings_.bytes_per_second <= 0 || shard_.shard.now_ms() < due_ms) {
      const int64_t recheck_ms = shard_.shard.now_ms() + 60'000;  // the number of logs changes
      const int64_t until_ms = settings_.bytes_per_second <= 0 ? recheck_ms : std::min(due_ms, recheck_ms);
      (void)co_await changed_.wait_until(1000 * until_ms);
      continue;
    }
    since_ms = shard_.shard.now_ms();
    const std::shared_ptr<Partition> partition = co_await next_sleeping_log(cursor);
    if (partition == nullptr) continue;
    (void)co_await wake(shard_, partition, WakeReason::maintenance);
    for (std::optional<Offset> after = no_offset; after && !work_.is_stopping();)
      after = co_await scrub_next_segment(partition->key(), *after);
  }
}

task<bool> ShardScrubber::run_pass() {
  struct Cursor {
    PartitionKey key;
    Offset after = no_offset;
  };
  std::vector<Cursor> cursors;
  for (const auto& [key, partition] : shard_.awake_partitions) cursors.push_back({key});
  if (cursors.empty()) co_return true;
  const auto first = static_cast<uint64_t>(shard_.replicas.wall_clock_ms()) % cursors.size();
  std::ranges::rotate(cursors, cursors.begin() + static_cast<ptrdiff_t>(first));
  while (!cursors.empty()) {
    std::vector<Cursor> remaining;
    for (const Cursor& cursor : cursors) {
      const auto base_offset = co_await scrub_next_segment(cursor.key, cursor.after);
      if (work_.is_stopping() || settings_.bytes_per_second <= 0) co_return false;
      if (base_offset) remaining.push_back({cursor.key, *base_offset});
      co_await runtime::yield();
    }
    cursors = std::move(remaining);
  }
  co_return true;
}

task<std::optional<Offset>> ShardScrubber::scrub_next_segment(PartitionKey key, Offset after) {
  const Partition* partition = shard_.find_awake(key.topic_id, key.partition);
  if (partition == nullptr || verifications_.contains(key)) co_return std::nullopt;
  const std::shared_ptr<storage::Log> log = partition->shared_log();
  if (log->is_offline() || log->health()->is_hung()) co_return std::nullopt;
  const auto segments = log->segments_between(std::max(after + 1, Offset(0)), log->log_end_offset());
  const auto next = std::ranges::find_if(
      segments, [after](const storage::SegmentPtr& segment) { return segment->base_offset() > after; });
  if (next == segments.end()) co_return std::nullopt;
  co_await wait_unless_hung(work_, log->health(), verify(key, log, *next));
  co_return (*next)->base_offset();
}

task<void> ShardScrubber::verify(PartitionKey key, std::shared_ptr<storage::Log> log, storage::SegmentPtr segment) {
  storage::SegmentVerificationOptions options;
  options.block_bytes = block_bytes;
  options.drops_page_cache = true;
  options.should_stop = [this, key] { return should_abort(key); };
  options.throttle = [this, key](uint64_t bytes) { return wait_for_throttle(key, bytes); };
  verifications_[key] = {};
  const auto verified = co_await storage::LogIntegrity::verify_segment(*log, segment, options);
  const bool was_released = verifications_.extract(key).mapped().is_released;
  changed_.notify_all();
  if (was_released) co_return;
  if (!verified) {
    log_error("cannot verify the segment of {}-{} at offset {}: {}", log->topic(), log->partition(),
              segment->base_offset(), verified.error().message);
  } else if (*verified) {
    verified_bytes_->add(segment->size_bytes());
    verified_segments_->add();
  }
}

task<void> ShardScrubber::wait_for_throttle(PartitionKey key, uint64_t bytes) {
  const IoThrottle::Delay delay = throttle_.delay_for(bytes, shard_.shard.now_us());
  while (!should_abort(key) && !throttle_.has_elapsed(delay, shard_.shard.now_us()))
    (void)co_await changed_.wait_until(delay.until_us);
}

task<void> ShardScrubber::release(PartitionKey key) {
  while (verifications_.contains(key)) {
    verifications_.at(key).is_released = true;
    changed_.notify_all();
    (void)co_await changed_.wait();
  }
}

}  // namespace moldau::replicas
