// Opens the log and checks that its state is consistent with how the previous run ended.
#include <gtest/gtest.h>

#include <algorithm>

#include "storage/directory/future_log.h"
#include "storage/file_names.h"
#include "storage/log/log.h"
#include "storage/model/log_scenario_for_test.h"
#include "storage/partition_directory.h"

namespace moldau::storage::test {

static constexpr std::array directories = {"/a", "/b"};

// Mirrors replicas/directories/directory_logs.cc: a crash during future log promotion can leave the partition in both
// log directories.
task<void> LogScenario::open() {
  std::array<std::shared_ptr<Log>, 2> found;
  const bool is_first = run_number_ == 1;
  // Mirrors LogDirectory::begin_run(): make the crashed process's renames durable.
  if (last_shutdown_ != Shutdown::clean || is_first)
    for (const char* directory : directories) EXPECT_TRUE(co_await environment_->files().sync_directory(directory));
  for (int i = 0; i < 2; ++i) {
    if (is_first ? i != current_dir_ : !co_await environment_->files().status(std::string(directories[i]) + "/t-0"))
      continue;
    LoadReport report;
    auto opened = co_await Log::open(options_of(i, "t-0"), &report);
    EXPECT_TRUE(opened) << opened.error().message;
    if (!opened) co_return;
    // An interrupted truncation may be reported as corruption, because the checkpointed offsets can be past the
    // remaining records.
    EXPECT_TRUE(report.corruption.empty() || in_progress_.truncate_to) << report.corruption.front();
    if (last_shutdown_ == Shutdown::clean) EXPECT_EQ(report.segments_recovered, 0U);
    found[i] = std::move(*opened);
  }
  EXPECT_TRUE(found[0] || found[1]) << "no directory holds the log";
  if (!found[0] && !found[1]) co_return;
  current_dir_ = found[0] ? 0 : 1;
  if (found[0] && found[1]) {
    const LogChoice choice = choose_log(*found[0], *found[1], pick(2) != 0);
    EXPECT_FALSE(choice.loses_records) << "the log and its future log have diverged";
    current_dir_ = choice.use_second ? 1 : 0;
    co_await discard(found[1 - current_dir_]);
  }
  log_ = found[current_dir_];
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
      LogOptions options = options_of(i, entry.name);
      options.config = future_log_config(config_);
      options.recovery_point = options.log_start_offset = Offset(0);
      auto opened = co_await Log::open(std::move(options));
      EXPECT_TRUE(opened) << opened.error().message;
      if (!opened) co_return;
      std::shared_ptr<Log> copy = std::move(*opened);
      // Among other cases, discard a future log that starts after the current log. This happens if the crash reverted
      // the current log's start offset.
      if (i == current_dir_ || future_log_ || copy->log_start_offset() > log_->log_start_offset() || pick(3) == 0) {
        co_await discard(copy);
        continue;
      }
      if (config_.is_compacted || last_shutdown_ == Shutdown::power_loss)
        EXPECT_TRUE(co_await copy->truncate_fully_and_start_at(log_->log_start_offset()));
      EXPECT_TRUE(co_await align_future(*log_, *copy));
      future_log_ = copy;
    }
  }
}

task<void> LogScenario::discard(std::shared_ptr<Log> log) {
  const std::string name =
      partition_directory_name("t", 0, PartitionDirectoryKind::deleted, fmt::format("{:032x}", ++names_));
  EXPECT_TRUE(co_await log->rename_directory(name));
  EXPECT_TRUE(co_await log->sync_parent_directory());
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
  if (const auto aborted = co_await log_->aborted_between(Offset(0), log_->log_end_offset()))
    for (const AbortedTransaction& transaction : *aborted)
      message += fmt::format(", aborted {} {} to {} ({})", transaction.producer_id, transaction.first_offset,
                             transaction.last_offset, transaction.last_stable_offset);
  trace(message);
}

task<void> LogScenario::reconcile() {
  const Checkpoint& saved = checkpoints_[current_dir_];
  const Offset start = log_->log_start_offset();
  const Offset end = log_->log_end_offset();
  Offset guaranteed_end = last_shutdown_ == Shutdown::power_loss ? std::min(durable_, naive_.end) : naive_.end;
  if (in_progress_.truncate_to) guaranteed_end = std::min(guaranteed_end, *in_progress_.truncate_to);
  // A mid-batch truncation removes the whole batch, leaving the log end offset past the last record.
  Offset guaranteed_records_end(0);
  for (const NaiveBatch& batch : naive_.batches)
    if (batch.next_offset() <= guaranteed_end && batch.last_offset >= naive_.start)
      guaranteed_records_end = batch.next_offset();
  EXPECT_GE(end, guaranteed_records_end) << "durable records are missing";
  EXPECT_GE(start, std::min(saved.log_start, naive_.start));
  EXPECT_LE(start, std::max(naive_.start, in_progress_.new_log_start.value_or(Offset(0))));
  if (last_shutdown_ == Shutdown::clean) EXPECT_EQ(start, naive_.start);
  co_await trace_layout("opened");
  const std::vector<NaiveBatch> found = co_await read_all_batches();
  if (testing::Test::HasFailure()) co_return;
  expect_found(found, true);

  // A later power loss could undo an interrupted truncation. Sync to simulate kernel writeback.
  if (last_shutdown_ == Shutdown::kill && in_progress_.truncate_to) co_await sync_all();

  // Update the model to match the recovered log.
  if (!in_progress_.batch.empty() && end > naive_.end) naive_.append(decode_batches(in_progress_.batch).front());
  naive_.truncate_to(end);
  naive_.start = start;
  naive_.high_watermark = naive_.end = end;
  const Offset first = log_->segments().front().base_offset;
  std::erase_if(removed_, [first](const NaiveBatch& batch) { return batch.last_offset >= first; });
  for (const NaiveBatch& batch : naive_.batches)
    if (batch.last_offset < first) removed_.push_back(batch);
  naive_.adopt_recovered(found);
  batches_cached_from_ = end;
  durable_ = log_->durable_end_offset();
  clean_to_ = std::min(clean_to_, end);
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
  std::map<ProducerId, std::vector<Offset>> written;
  for (const NaiveBatch& batch : naive_.history)
    if (batch.producer_id != no_producer_id) written[batch.producer_id].push_back(batch.base_offset);
  for (const auto& [id, offsets] : written) {
    const auto matches_model = [&] {
      const auto producers = naive_.producers();
      const auto found = producers.find(id);
      const ProducerEntry* entry = log_->producers().find(id);
      return found == producers.end() ? entry == nullptr : matches_producer(found->second, entry);
    };
    if (matches_model()) continue;
    const auto is_producer_data = [&](const NaiveBatch& batch) { return batch.producer_id == id && !batch.is_control; };
    const auto first_remaining = std::ranges::find_if(naive_.batches, is_producer_data);
    const Offset first = first_remaining == naive_.batches.end() ? naive_.end : first_remaining->base_offset;
    bool includes_removed_markers = true;
    const auto matches_some_suffix = [&] {
      return std::ranges::any_of(offsets, [&](Offset from) {
        if (from > first) return false;
        naive_.remember_from(id, from);
        if (!includes_removed_markers) naive_.forget_removed_markers(id);
        return matches_model();
      });
    };
    if (matches_some_suffix()) continue;
    // A transaction that truncation treated as completed may still be open in the snapshot of an untruncated future
    // log.
    if (naive_.ended_below.erase(id) > 0 && matches_some_suffix()) continue;
    naive_.ended_below[id] = first;
    if (matches_some_suffix()) continue;
    // Next possibility: compaction removed a marker because the producer had written after that marker. Those later
    // writes were then truncated, and the snapshot predates the marker.
    includes_removed_markers = false;
    naive_.ended_below[id] = naive_.end;
    if (matches_some_suffix()) continue;
    naive_.ended_below.erase(id);
    // Last possibility: compaction removed superseded batches. The newer batches were then truncated, and the snapshot
    // predates the removed batches.
    const auto matches_prefix = [&](Offset from) {
      naive_.remember_from(id, Offset(0));
      naive_.forget_removed_batches(id, from);
      return matches_model();
    };
    if (std::ranges::any_of(offsets, matches_prefix)) continue;
    naive_.forget_removed_batches(id);
    if (first_remaining == naive_.batches.end() && !matches_model()) retired_.insert(id);
  }
}

// Compares the log's batches with the model. Each batch must be in its state from either before or after the
// in-progress step, and the log must have no other batches.
void LogScenario::expect_found(const std::vector<NaiveBatch>& found, bool is_opening) {
  std::vector<Offset> lost;
  std::vector<NaiveBatch> expected = removed_;
  expected.insert(expected.end(), naive_.batches.begin(), naive_.batches.end());
  if (!in_progress_.batch.empty()) {
    // An interrupted append may not have written anything.
    const std::vector<NaiveBatch> batch = decode_batches(in_progress_.batch);
    if (log_->log_end_offset() > naive_.end) expected.push_back(batch.front());
  }
  auto at = found.begin();
  for (const NaiveBatch& batch : expected) {
    if (batch.last_offset < log_->segments().front().base_offset || batch.last_offset >= log_->log_end_offset())
      continue;
    const auto cleaned = in_progress_.cleaned.find(batch.base_offset);
    const bool may_be_compacted = cleaned != in_progress_.cleaned.end() && !cleaned->second;
    if (at == found.end() || at->base_offset != batch.base_offset) {
      // A power loss can drop the non-durable end of a segment while the next segment survives.
      const bool was_durable = batch.next_offset() <= durable_ && batch.last_offset >= naive_.start;
      const bool is_lost = last_shutdown_ == Shutdown::power_loss && is_opening && !was_durable;
      EXPECT_TRUE(may_be_compacted || is_lost) << "missing: " << test::describe(batch);
      if (is_lost && !may_be_compacted) lost.push_back(batch.base_offset);
      continue;
    }
    const bool is_cleaned =
        cleaned != in_progress_.cleaned.end() && cleaned->second && matches_cleaned(*at, *cleaned->second);
    if (!is_cleaned) EXPECT_EQ(*at, batch);
    ++at;
  }
  if (at != found.end()) ADD_FAILURE() << "unexpected " << test::describe(*at);
  std::erase_if(naive_.history,
                [&lost](const NaiveBatch& batch) { return std::ranges::binary_search(lost, batch.base_offset); });
}

}  // namespace moldau::storage::test
