// Steps that roll, truncate, delete, compact and move the log.
#include <gtest/gtest.h>

#include <algorithm>

#include "storage/compaction/cleanable_log.h"
#include "storage/directory/future_log.h"
#include "storage/log/log.h"
#include "storage/log/log_move.h"
#include "storage/model/log_scenario_for_test.h"
#include "storage/partition_directory.h"

namespace moldau::storage::test {

static constexpr int64_t max_step_ms = 500;  // maximum duration of a step in simulated time

void LogScenario::skip_deadlines(const std::vector<int64_t>& deadlines_ms) {
  const auto is_near = [this](int64_t deadline) { return deadline >= now_ms() && deadline <= now_ms() + max_step_ms; };
  while (std::ranges::any_of(deadlines_ms, is_near)) node_.clock_offset_ms += max_step_ms;
}

task<void> LogScenario::roll() {
  if (log_->segments().back().size_bytes == 0) co_return;
  trace(fmt::format("roll at {}", model_.end_offset));
  const auto rolled = co_await log_->roll();
  EXPECT_TRUE(rolled) << rolled.error().message;
  model_.high_watermark = log_->high_watermark();  // a roll may move it along with the log end offset
}

// Truncates to a batch boundary or mid-batch, which removes the whole batch. Then bumps the leader epoch.
task<void> LogScenario::truncate() {
  Offset target_offset = model_.end_offset;
  for (int64_t count = pick(4); count > 0 && target_offset > model_.start_offset; --count)
    for (auto batch = model_.batches.rbegin(); batch != model_.batches.rend(); ++batch)
      if (batch->base_offset < target_offset) {
        target_offset = batch->base_offset;
        break;
      }
  if (target_offset < model_.end_offset && pick(4) == 0) target_offset = target_offset + 1;
  if (target_offset < std::max(model_.start_offset, min_truncation_offset_)) co_return;
  trace(fmt::format("truncate to {} from {}", target_offset, model_.end_offset));
  in_progress_.truncate_to = target_offset;
  const auto truncated = co_await log_->truncate_to(target_offset);
  EXPECT_TRUE(truncated) << truncated.error().message;
  if (!truncated) co_return;
  EXPECT_EQ(*truncated, target_offset < model_.end_offset);
  if (target_offset == model_.end_offset) co_return;
  model_.truncate_to(target_offset);
  durable_end_offset_ = std::min(durable_end_offset_, target_offset);
  cleaner_checkpoint_ = std::min(cleaner_checkpoint_, target_offset);
  batches_cached_from_ = target_offset;
  // Producer snapshots do not record transactions that completed above the high watermark.
  model_.high_watermark = log_->update_high_watermark(target_offset);
  reconcile_producers();
  for (Checkpoint& checkpoint : checkpoints_)
    checkpoint.recovery_point = std::min(checkpoint.recovery_point, log_->recovery_point());
  ++leader_epoch_;
  if (future_log_) EXPECT_TRUE(co_await align_future(*log_, *future_log_));
}

task<void> LogScenario::delete_records() {
  const Offset target_offset = model_.start_offset + pick(model_.high_watermark - model_.start_offset + 2);
  trace(fmt::format("delete records before {}", target_offset));
  in_progress_.new_log_start = target_offset;
  const auto moved = co_await log_->delete_records_before(target_offset);
  if (target_offset > model_.high_watermark) {
    EXPECT_FALSE(moved);
    co_return;
  }
  EXPECT_TRUE(moved) << moved.error().message;
  if (moved) EXPECT_EQ(*moved, target_offset > model_.start_offset);
  model_.start_offset = std::max(model_.start_offset, target_offset);
}

// Segments are deleted oldest first: by log start offset, then by size, then by age, and only below the high watermark.
task<void> LogScenario::apply_retention() {
  struct ModelSegment {
    Offset base;
    Offset next_base;
    uint64_t size_bytes;
    std::optional<int64_t> newest_ms;
  };
  std::vector<ModelSegment> segments;
  const std::vector<SegmentInfo> actual_segments = log_->segments();
  for (size_t i = 0; i < actual_segments.size(); ++i) {
    ModelSegment& segment =
        segments.emplace_back(actual_segments[i].base_offset,
                              i + 1 < actual_segments.size() ? actual_segments[i + 1].base_offset : model_.end_offset,
                              actual_segments[i].size_bytes);
    for (const ModelBatch& batch : model_.batches)
      if (batch.base_offset >= actual_segments[i].base_offset && batch.base_offset < segment.next_base)
        segment.newest_ms = std::max(segment.newest_ms.value_or(-1), batch.max_timestamp_ms);
  }
  std::vector<int64_t> deadlines;
  for (const ModelSegment& segment : segments)
    deadlines.push_back(segment.newest_ms.value_or(0) + config_.retention_ms);
  skip_deadlines(deadlines);
  const auto is_deletable = [&](size_t i) {
    return model_.high_watermark >= segments[i].next_base &&
           (i + 1 < segments.size() || segments[i].next_base > segments[i].base);
  };
  size_t min_deleted = 0;
  while (min_deleted + 1 < segments.size() && is_deletable(min_deleted) &&
         segments[min_deleted].next_base <= model_.start_offset)
    ++min_deleted;
  size_t max_deleted = min_deleted;
  if (config_.has_delete_policy) {
    // Only bytes below the high watermark count toward retention.bytes. In the segment that contains the high
    // watermark, the log estimates those bytes from the index, so the model computes a lower and an upper bound.
    const auto deleted_by_size = [&](size_t first, bool counts_partly_committed) {
      int64_t excess = -config_.retention_bytes;
      for (size_t i = first; i < segments.size(); ++i)
        if (segments[i].next_base <= model_.high_watermark ||
            (counts_partly_committed && segments[i].base < model_.high_watermark))
          excess += static_cast<int64_t>(segments[i].size_bytes);
      for (;
           first < segments.size() && is_deletable(first) && excess >= static_cast<int64_t>(segments[first].size_bytes);
           ++first)
        excess -= static_cast<int64_t>(segments[first].size_bytes);
      return first;
    };
    if (config_.retention_bytes >= 0) {
      max_deleted = deleted_by_size(min_deleted, true);
      min_deleted = deleted_by_size(min_deleted, false);
    }
    // An empty segment expires by its modification time, which the model does not track.
    const auto is_expired = [&](size_t i, bool if_empty) {
      return segments[i].newest_ms ? now_ms() - *segments[i].newest_ms > config_.retention_ms : if_empty;
    };
    if (config_.retention_ms >= 0) {
      while (min_deleted < segments.size() && is_deletable(min_deleted) && is_expired(min_deleted, false))
        ++min_deleted;
      while (max_deleted < segments.size() && is_deletable(max_deleted) && is_expired(max_deleted, true)) ++max_deleted;
    }
  }
  trace(fmt::format("retention: {} to {} of {} segments", min_deleted, max_deleted, segments.size()));
  in_progress_.new_log_start = max_deleted == 0 ? model_.start_offset : segments[max_deleted - 1].next_base;
  const auto deleted = co_await log_->delete_old_segments();
  EXPECT_TRUE(deleted) << deleted.error().message;
  if (!deleted) co_return;
  EXPECT_GE(static_cast<size_t>(*deleted), min_deleted);
  EXPECT_LE(static_cast<size_t>(*deleted), max_deleted);
  const Offset base = log_->segments().front().base_offset;
  for (const ModelBatch& batch : model_.batches)
    if (batch.last_offset < base) removed_batches_.push_back(batch);
  model_.remove_below(base);
  EXPECT_TRUE(co_await log_->remove_deleted_files(now_ms()));
}

bool matches_cleaned(const ModelBatch& actual, const ModelBatch& expected) {
  ModelBatch adjusted = expected;
  if (expected.delete_horizon_ms && actual.delete_horizon_ms &&
      *actual.delete_horizon_ms >= *expected.delete_horizon_ms &&
      *actual.delete_horizon_ms <= *expected.delete_horizon_ms + max_step_ms)
    adjusted.delete_horizon_ms = actual.delete_horizon_ms;
  return actual == adjusted;
}

// Compaction is paused while a partition moves between log directories.
task<void> LogScenario::clean() {
  if (!config_.is_compacted || future_log_) co_return;
  // The model cannot identify the last batch of a retired producer, i.e. a producer whose state it no longer tracks.
  const auto is_from_retired_producer = [this](const ModelBatch& batch) {
    return retired_producers_.contains(batch.producer_id);
  };
  if (std::ranges::any_of(model_.batches, is_from_retired_producer)) co_return;
  const bool is_from_start = pick(6) == 0;
  const Offset from = is_from_start ? model_.start_offset : std::max(cleaner_checkpoint_, model_.start_offset);
  std::vector<int64_t> deadlines;
  for (const ModelBatch& batch : model_.batches) {
    deadlines.push_back(batch.delete_horizon_ms.value_or(0));
    deadlines.push_back(batch.max_timestamp_ms + config_.min_compaction_lag_ms);
  }
  skip_deadlines(deadlines);
  ModelCleaningRound round{.first_dirty = from, .now_ms = now_ms(), .delete_retention_ms = config_.delete_retention_ms};
  const auto cleanable = co_await measure_cleanable(*log_, from, now_ms());
  EXPECT_TRUE(cleanable) << cleanable.error().message;
  if (!cleanable) co_return;
  EXPECT_FALSE(cleanable->is_checkpoint_invalid);
  round.upper_bound = round.map_end = round.rewrite_end = cleanable->range.first_uncleanable_offset;
  for (const ModelBatch& batch : model_.batches) {
    if (batch.base_offset < from || batch.base_offset >= round.upper_bound) continue;
    EXPECT_LT(batch.last_offset, model_.last_stable_offset());
    if (config_.min_compaction_lag_ms > 0) EXPECT_LE(batch.max_timestamp_ms, now_ms() - config_.min_compaction_lag_ms);
  }
  for (const auto& [id, entry] : log_->producers().producers()) round.known_producers.insert(id);
  trace(fmt::format("clean {} to {}", from, round.upper_bound));
  if (from == round.upper_bound) co_return;
  CleaningOptions options;
  options.io_buffer_bytes = 4096;
  in_progress_.cleaned = clean_model_log(model_, round);
  // If a round is interrupted, the end of its offset map is unknown unless the map fits all keys.
  const bool has_small_map = pick(3) == 0 && !(is_in_last_step_ && crashes_mid_step_);
  if (has_small_map) options.offset_map = {OffsetMapLimits::slot_bytes * static_cast<uint64_t>(2 + pick(8)), 0.9};
  int64_t blocks_left = !has_small_map && pick(8) == 0 ? pick(6) : INT64_MAX;
  options.should_stop = [&blocks_left] { return blocks_left-- <= 0; };
  min_truncation_offset_ = std::max(min_truncation_offset_, model_.high_watermark);
  const ModelLog::State state_before = model_.committed_state();
  const std::vector<SegmentInfo> segments = log_->segments();
  const auto outcome = co_await clean_log(*log_, cleanable->range, options);
  EXPECT_TRUE(outcome) << outcome.error().message;
  if (!outcome) co_return;
  if (outcome->is_finished) {
    EXPECT_GT(outcome->next_dirty_offset, from);
    EXPECT_LE(outcome->next_dirty_offset, round.upper_bound);
    round.map_end = outcome->next_dirty_offset;
    for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment)
      if (segment->base_offset >= round.map_end) round.rewrite_end = segment->base_offset;
    in_progress_.cleaned = clean_model_log(model_, round);
    write_checkpoint();  // as in replicas/maintenance/cleaner.cc
    cleaner_checkpoint_ = std::max(cleaner_checkpoint_, outcome->next_dirty_offset);
  }
  // Batches that an aborted round did not reach are unchanged.
  const std::vector<ModelBatch> actual = co_await read_all_batches();
  expect_batches_match_model(actual, false);
  model_.batches = actual;
  EXPECT_EQ(model_.committed_state(), state_before) << "compaction changed the committed state";
}

task<void> LogScenario::begin_move() {
  trace("begin move");
  const std::string name = partition_directory_name("t", 0, PartitionDirectoryKind::future,
                                                    fmt::format("{:032x}", ++directory_name_counter_));
  LogOptions options = log_options_for(1 - current_dir_, name);
  options.config = future_log_config(config_);
  options.recovery_point = options.log_start_offset = Offset(0);
  options.had_clean_shutdown = true;  // there is nothing to recover
  auto opened = co_await Log::open(std::move(options));
  EXPECT_TRUE(opened) << opened.error().message;
  if (!opened) co_return;
  future_log_ = std::move(*opened);
  EXPECT_TRUE(co_await align_future(*log_, *future_log_));
}

task<void> LogScenario::copy_to_future_log() {
  Bytes buffer;
  const auto copied = co_await copy_to_future(*log_, *future_log_, static_cast<uint32_t>(1 + pick(3'000)), buffer);
  EXPECT_TRUE(copied) << copied.error().message;
  trace(fmt::format("copied to {} of {}", future_log_->log_end_offset(), model_.end_offset));
}

task<void> LogScenario::promote() {
  if (!future_log_) co_return;
  trace("promote");
  const std::shared_ptr<Log> old_log = log_;
  std::optional write_lock(co_await LogMove::block_writes(*log_));
  const auto promoted = co_await promote_future(*log_, *future_log_, write_lock, [this] {
    log_ = std::move(future_log_);
    current_dir_ = 1 - current_dir_;
  });
  write_lock.reset();
  EXPECT_TRUE(promoted && *promoted) << (promoted ? "the future log has not caught up" : promoted.error().message);
  if (!promoted || !*promoted) co_return;
  co_await discard(old_log);
  checkpoints_[static_cast<size_t>(1 - current_dir_)] = {};
  // The future log may hold batches below the log start offset, copied before retention deleted them from the current
  // log.
  const std::vector<ModelBatch> actual = co_await read_all_batches();
  expect_batches_match_model(actual, false);
  model_.adopt_recovered(actual);
  std::erase_if(removed_batches_,
                [this](const ModelBatch& batch) { return batch.last_offset >= log_->segments().front().base_offset; });
  co_await trace_layout("moved");
  if (pick(2) == 0) write_checkpoint();
  if (pick(2) == 0) log_->update_high_watermark(model_.high_watermark);
}

}  // namespace moldau::storage::test
