#include "storage/directory/group_commit.h"

#include "storage/run_file.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

// syncfs needs an open file on the file system. This file exists in every formatted log directory.
static constexpr std::string_view syncfs_file_name = "meta.properties";

// A round that runs out of file descriptors has flushed nothing, so it is safe to retry.
static constexpr int max_commit_retries = 50;
static constexpr int64_t commit_retry_backoff_ms = 100;

void GroupCommit::request(CommitMemberPtr member) {
  if (!member->is_queued_) {
    member->is_queued_ = true;
    queued_members_.push_back(std::move(member));
  }
  if (running_) return;
  running_ = true;
  rounds_.spawn(run_rounds());
}

task<> GroupCommit::run_rounds() {
  co_await runtime::yield();  // batch with other appends in this event loop iteration
  while (!queued_members_.empty()) {
    const Members members = std::exchange(queued_members_, {});
    for (const CommitMemberPtr& member : members) member->is_queued_ = false;
    const int64_t started_us = runtime::Shard::current().read_clock_us();
    log_result<> outcome = co_await commit(members);
    for (int retries_left = max_commit_retries; !outcome && outcome.error().is_resource_exhausted && retries_left > 0;
         --retries_left) {
      co_await runtime::sleep_ms(commit_retry_backoff_ms);
      outcome = co_await commit(members);
    }
    if (!outcome && !outcome.error().is_resource_exhausted)
      co_await record_failed_flush(files_, health_, outcome.error().message);
    metrics_.rounds->add();
    metrics_.logs->add(members.size());
    metrics_.flush_latency->record_us(runtime::Shard::current().read_clock_us() - started_us);
    for (const CommitMemberPtr& member : members) member->on_commit(outcome);
  }
  running_ = false;
}

task<log_result<>> GroupCommit::commit(const Members& members) {
  std::vector<std::pair<std::shared_ptr<Log>, Log::Commit>> commits;
  std::vector<FilePtr> files;
  std::vector<std::shared_ptr<Log>> logs_with_new_files;
  for (const CommitMemberPtr& member : members) {
    std::shared_ptr<Log> log = member->log_to_commit();
    if (log->health() != health_) continue;  // the log has moved to another log directory since the request
    MOLDAU_CO_TRY(Log::Commit pending, co_await log->begin_commit());
    if (pending.has_new_files) logs_with_new_files.push_back(log);
    // With more than max_individual_syncs files, sync() flushes the whole file system, so there is no need to keep
    // every file open.
    if (files.size() <= max_individual_syncs)
      files.insert(files.end(), std::make_move_iterator(pending.files.begin()),
                   std::make_move_iterator(pending.files.end()));
    pending.files.clear();
    commits.emplace_back(std::move(log), std::move(pending));
  }
  MOLDAU_CO_CHECK(co_await sync(std::move(files), std::move(logs_with_new_files)));
  if (health_->is_offline()) co_return fail(health_->offline_error());  // a concurrent flush on another shard failed
  for (const auto& [log, pending] : commits) log->end_commit(pending);
  co_return log_result<>{};
}

task<log_result<>> GroupCommit::sync(std::vector<FilePtr> files,
                                     std::vector<std::shared_ptr<Log>> logs_with_new_files) {
  if (files.size() > max_individual_syncs) co_return co_await sync_file_system();
  log_result<> outcome;
  runtime::Scope syncs;
  for (const FilePtr& file : files) syncs.spawn(sync_file(file, outcome));
  co_await syncs.join();
  if (!outcome) co_return outcome;
  for (const std::shared_ptr<Log>& log : logs_with_new_files) {
    const auto synced = co_await files_.sync_directory(log->directory());
    // The directory may be gone if the log was concurrently moved or deleted.
    if (!synced && log->health() == health_) co_return fail(Error(synced.error()));
  }
  co_return outcome;
}

task<> GroupCommit::sync_file(FilePtr file, log_result<>& outcome) {
  const auto synced = co_await file->sync();
  if (synced) co_return;
  co_await record_failed_flush(files_, health_, synced.error().message());
  outcome = fail(Error(synced.error()));
}

task<log_result<>> GroupCommit::sync_file_system() {
  if (syncfs_file_ == nullptr) {
    MOLDAU_CO_TRY(syncfs_file_, co_await files_.open(fmt::format("{}/{}", health_->path(), syncfs_file_name),
                                                     runtime::OpenMode::read));
  }
  MOLDAU_CO_CHECK(co_await syncfs_file_->sync_file_system());
  co_return log_result<>{};
}

}  // namespace moldau::storage
