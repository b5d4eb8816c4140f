// Opens the log and checks that its state is consistent with how the previous run ended.
#include <gtest/gtest.h>

#include <algorithm>

#include "storage/directory/future_log.h"
#include "storage/file_names.h"
#include "storage/log/log.h"
#include "storage/log/log_move.h"
#include "storage/model/log_scenario_for_test.h"
#include "storage/partition_directory.h"

namespace moldau::storage::test {

static constexpr std::array directories = {"/a", "/b"};

// Mirrors replicas/directories/directory_logs.cc: a crash during future log promotion can leave the partition in both
// log directories.
task<void> LogScenario::open() {
  std::array<std::shared_ptr<Log>, 2> opened_logs;
  const bool is_first_run = run_number_ == 1;
  // Mirrors LogDirectory::begin_run(): make the crashed process's renames durable.
  if (last_shutdown_ != Shutdown::clean || is_first_run)
    for (const char* directory : directories) EXPECT_TRUE(co_await environment_->files().sync_directory(directory));
  for (int i = 0; i < 2; ++i) {
    disks_[i]->replay = (co_await replay_journal(environment_->files(), directories[i])).value();
    EXPECT_EQ(disks_[i]->replay.damage, "");
    if (is_first_run && i != current_dir_) continue;
    if (!is_first_run && !co_await environment_->files().status(std::string(directories[i]) + "/t-0")) continue;
    LoadReport report;
    auto opened = co_await Log::open(log_options_for(i, "t-0"), &report);
    EXPECT_TRUE(opened) << opened.error().message;
    if (!opened) co_return;
    // An interrupted truncation may be reported as corruption, because the checkpointed offsets can be past the
    // remaining records.
    EXPECT_TRUE(report.corruption.empty() || in_progress_.truncate_to) << report.corruption.front();
    if (last_shutdown_ == Shutdown::clean) EXPECT_EQ(report.segments_recovered, 0U);
    opened_logs[i] = std::move(*opened);
  }
  EXPECT_TRUE(opened_logs[0] || opened_logs[1]) << "no directory holds the log";
  if (!opened_logs[0] && !opened_logs[1]) co_return;
  current_dir_ = opened_logs[0] ? 0 : 1;
  if (opened_logs[0] && opened_logs[1]) {
    const LogChoice choice = choose_log(*opened_logs[0], *opened_logs[1], pick(2) != 0);
    EXPECT_FALSE(choice.loses_records) << "the log and its future log have diverged";
    current_dir_ = choice.use_second ? 1 : 0;
    co_await discard(opened_logs[1 - current_dir_]);
  }
  log_ = opened_logs[current_dir_];
  co_await reconcile();
  if (!testing::Test::HasFailure()) co_await open_future_log();
}

// Resumes or discards an existing future log. Copying restarts from scratch if the log is compacted, or after a power
// loss, which may have left an offset gap in the future log.
task<void> LogScenario::open_future_log() {
  future_log_ = nullptr;
  for (int i = 0; i < 2; ++i) {
    const auto entries = co_await environment_->files().list(directories[i]);
    EXPECT_TRUE(entries);
    for (const runtime::DirectoryEntry& entry : *entries) {
      const auto name = parse_partition_directory(entry.name);
      if (!name || name->kind != PartitionDirectoryKind::future) continue;
      LogOptions options = log_options_for(i, entry.name);
      options.config = future_log_config(config_);
      options.recovery_point = options.log_start_offset = Offset(0);
      auto opened = co_await Log::open(std::move(options));
      EXPECT_TRUE(opened) << opened.error().message;
      if (!opened) co_return;
      std::shared_ptr<Log> future_log = std::move(*opened);
      // Among other cases, discard a future log that starts after the current log. This happens if the crash reverted
      // the current log's start offset.
      if (i == current_dir_ || future_log_ || future_log->log_start_offset() > log_->log_start_offset() ||
          pick(3) == 0) {
        co_await discard(future_log);
        continue;
      }
      if (config_.is_compacted || last_shutdown_ == Shutdown::power_loss)
        EXPECT_TRUE(co_await future_log->truncate_fully_and_start_at(log_->log_start_offset()));
      EXPECT_TRUE(co_await align_future(*log_, *future_log));
      future_log_ = future_log;
    }
  }
}

task<void> LogScenario::discard(std::shared_ptr<Log> log) {
  const std::string name = partition_directory_name("t", 0, PartitionDirectoryKind::deleted,
                                                    fmt::format("{:032x}", ++directory_name_counter_));
  EXPECT_TRUE(co_await LogMove::rename_directory(*log, name));
  EXPECT_TRUE(co_await LogMove::sync_parent_directory(*log));
  co_await log->abandon();
  const auto entries = co_await environment_->files().list(log->directory());
  EXPECT_TRUE(entries);
  for (const runtime::DirectoryEntry& entry : *entries)
    EXPECT_TRUE(co_await environment_->files().remove(log->directory() + "/" + entry.name));
  EXPECT_TRUE(co_await environment_->files().remove(log->directory()));
}

task<void> LogScenario::trace_layout(std::string message) {
  message +=
      fmt::format(" in {} from {} to {}, segments", log_->log_dir(), log_->log_start_offset(), log_->log_end_offset());
  for (const SegmentInfo& segment : log_->segments())
    message += fmt::format(" {} ({} bytes)", segment.base_offset, segment.size_bytes);
  if (const auto aborted = co_await log_->aborted_transactions_between(Offset(0), log_->log_end_offset()))
    for (const AbortedTransaction& transaction : *aborted)
      message += fmt::format(", aborted {} {} to {} ({})", transaction.producer_id, transaction.first_offset,
                             transaction.last_offset, transaction.last_stable_offset);
  trace(message);
}

task<void> LogScenario::reconcile() {
  const Checkpoint& saved_checkpoint = checkpoints_[current_dir_];
  const Offset start = log_->log_start_offset();
  const Offset end = log_->log_end_offset();
  Offset guaranteed_end =
      last_shutdown_ == Shutdown::power_loss ? std::min(durable_end_offset_, model_.end_offset) : model_.end_offset;
  if (in_progress_.truncate_to) guaranteed_end = std::min(guaranteed_end, *in_progress_.truncate_to);
  // A mid-batch truncation removes the whole batch, leaving the log end offset past the last record.
  Offset guaranteed_records_end(0);
  for (const ModelBatch& batch : model_.batches)
    if (batch.next_offset() <= guaranteed_end && batch.last_offset >= model_.start_offset)
      guaranteed_records_end = batch.next_offset();
  EXPECT_GE(end, guaranteed_records_end) << "durable records are missing";
  EXPECT_GE(start, std::min(saved_checkpoint.log_start, model_.start_offset));
  EXPECT_LE(start, std::max(model_.start_offset, in_progress_.new_log_start.value_or(Offset(0))));
  if (last_shutdown_ == Shutdown::clean) EXPECT_EQ(start, model_.start_offset);
  co_await trace_layout("opened");
  const std::vector<ModelBatch> actual = co_await read_all_batches();
  if (testing::Test::HasFailure()) co_return;
  expect_batches_match_model(actual, true);

  // A later power loss could undo an interrupted truncation. Sync to simulate kernel writeback.
  if (last_shutdown_ == Shutdown::kill && in_progress_.truncate_to) co_await sync_all();

  // Update the model to match the recovered log.
  if (!in_progress_.batch.empty() && end > model_.end_offset) model_.append(decode_batches(in_progress_.batch).front());
  model_.truncate_to(end);
  model_.start_offset = start;
  model_.high_watermark = model_.end_offset = end;
  const Offset first = log_->segments().front().base_offset;
  std::erase_if(removed_batches_, [first](const ModelBatch& batch) { return batch.last_offset >= first; });
  for (const ModelBatch& batch : model_.batches)
    if (batch.last_offset < first) removed_batches_.push_back(batch);
  model_.adopt_recovered(actual);
  batches_cached_from_ = end;
  durable_end_offset_ = log_->durable_end_offset();
  cleaner_checkpoint_ = std::min(cleaner_checkpoint_, end);
  for (auto& checkpoint : checkpoints_) checkpoint.recovery_point = std::min(checkpoint.recovery_point, end);
  checkpoints_[1 - current_dir_] = {};
  epochs_known_from_ = std::max(epochs_known_from_, in_progress_.new_log_start.value_or(Offset(0)));
  in_progress_ = {};
  ++leader_epoch_;
  log_->update_high_watermark(end);
  reconcile_producers();
  check_offsets();
  check_producers();
  if (!testing::Test::HasFailure()) co_await check_all();
}

task<void> LogScenario::sync_all() {
  EXPECT_TRUE(co_await environment_->files().sync_directory(log_->directory()));
  for (const SegmentInfo& segment : log_->segments()) {
    const auto file = co_await environment_->files().open(
        log_->directory() + "/" + file_name(segment.base_offset, FileKind::log), runtime::OpenMode::read_write);
    EXPECT_TRUE(file);
    if (file) EXPECT_TRUE(co_await (*file)->sync());
  }
}

// Reconciles the model's producer state with the log's producer state, which the log rebuilds from a snapshot or from
// the remaining records. A power loss can restore a deleted snapshot, and a future log has its own snapshots, so the
// rebuilt state is only guaranteed to cover the remaining records. If all of a producer's records are gone, the log may
// have state from a later snapshot that the model cannot predict. The scenario then retires that producer, i.e. never
// writes with it again.
void LogScenario::reconcile_producers() {
  std::map<ProducerId, std::vector<Offset>> offsets_by_producer;
  for (const ModelBatch& batch : model_.history)
    if (batch.producer_id != no_producer_id) offsets_by_producer[batch.producer_id].push_back(batch.base_offset);
  for (const auto& [id, offsets] : offsets_by_producer) {
    const auto matches_model = [&] {
      const auto producers = model_.producers();
      const auto found = producers.find(id);
      const ProducerEntry* entry = log_->producers().find(id);
      return found == producers.end() ? entry == nullptr : matches_producer(found->second, entry);
    };
    if (matches_model()) continue;
    const auto is_producer_data = [&](const ModelBatch& batch) { return batch.producer_id == id && !batch.is_control; };
    const auto first_remaining = std::ranges::find_if(model_.batches, is_producer_data);
    const Offset first = first_remaining == model_.batches.end() ? model_.end_offset : first_remaining->base_offset;
    bool includes_removed_markers = true;
    const auto matches_some_suffix = [&] {
      return std::ranges::any_of(offsets, [&](Offset from) {
        if (from > first) return false;
        model_.include_batches_from(id, from);
        if (!includes_removed_markers) model_.exclude_removed_markers(id);
        return matches_model();
      });
    };
    if (matches_some_suffix()) continue;
    // A transaction that truncation treated as completed may still be open in the snapshot of an untruncated future
    // log.
    if (model_.transactions_ended_below.erase(id) > 0 && matches_some_suffix()) continue;
    model_.transactions_ended_below[id] = first;
    if (matches_some_suffix()) continue;
    // Next possibility: compaction removed a marker because the producer had written after that marker. Those later
    // writes were then truncated, and the snapshot predates the marker.
    includes_removed_markers = false;
    model_.transactions_ended_below[id] = model_.end_offset;
    if (matches_some_suffix()) continue;
    model_.transactions_ended_below.erase(id);
    // Last possibility: compaction removed superseded batches. The newer batches were then truncated, and the snapshot
    // predates the removed batches.
    const auto matches_prefix = [&](Offset from) {
      model_.include_batches_from(id, Offset(0));
      model_.exclude_removed_batches(id, from);
      return matches_model();
    };
    if (std::ranges::any_of(offsets, matches_prefix)) continue;
    model_.exclude_removed_batches(id);
    if (first_remaining == model_.batches.end() && !matches_model()) retired_producers_.insert(id);
  }
}

// Compares the log's batches with the model. Each batch must be in its state from either before or after the
// in-progress step, and the log must have no other batches.
void LogScenario::expect_batches_match_model(const std::vector<ModelBatch>& actual, bool is_opening) {
  std::vector<Offset> lost_offsets;
  std::vector<ModelBatch> expected = removed_batches_;
  expected.insert(expected.end(), model_.batches.begin(), model_.batches.end());
  if (!in_progress_.batch.empty()) {
    // An interrupted append may not have written anything.
    const std::vector<ModelBatch> batch = decode_batches(in_progress_.batch);
    if (log_->log_end_offset() > model_.end_offset) expected.push_back(batch.front());
  }
  auto actual_it = actual.begin();
  for (const ModelBatch& batch : expected) {
    if (batch.last_offset < log_->segments().front().base_offset || batch.last_offset >= log_->log_end_offset())
      continue;
    const auto cleaned = in_progress_.cleaned.find(batch.base_offset);
    const bool may_be_compacted = cleaned != in_progress_.cleaned.end() && !cleaned->second;
    if (actual_it == actual.end() || actual_it->base_offset != batch.base_offset) {
      // A power loss can drop the non-durable end of a segment while the next segment survives.
      const bool was_durable = batch.next_offset() <= durable_end_offset_ && batch.last_offset >= model_.start_offset;
      const bool is_lost = last_shutdown_ == Shutdown::power_loss && is_opening && !was_durable;
      EXPECT_TRUE(may_be_compacted || is_lost) << "missing: " << test::describe(batch);
      if (is_lost && !may_be_compacted) lost_offsets.push_back(batch.base_offset);
      continue;
    }
    const bool is_cleaned =
        cleaned != in_progress_.cleaned.end() && cleaned->second && matches_cleaned(*actual_it, *cleaned->second);
    if (!is_cleaned) EXPECT_EQ(*actual_it, batch);
    ++actual_it;
  }
  if (actual_it != actual.end()) ADD_FAILURE() << "unexpected " << test::describe(*actual_it);
  std::erase_if(model_.history, [&lost_offsets](const ModelBatch& batch) {
    return std::ranges::binary_search(lost_offsets, batch.base_offset);
  });
}

}  // namespace moldau::storage::test
