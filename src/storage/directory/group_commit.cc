#include "storage/directory/group_commit.h"

namespace moldau::storage {

using runtime::task;

// A commit that runs out of file descriptors has lost nothing, so it is safe to retry.
static constexpr int max_commit_retries = 50;
static constexpr int64_t commit_retry_backoff_ms = 100;

static Counter& commits_counter(MetricRegistry& metrics, const Journal& journal, const char* method) {
  return metrics.counter("moldau_durable_commits_total", "Times that the new records of a log were made durable.",
                         {{"directory", journal.health()->path()}, {"method", method}});
}

GroupCommit::GroupCommit(Journal& journal, uint64_t max_journal_bytes, MetricRegistry& metrics)
    : journal_(journal),
      max_journal_bytes_(max_journal_bytes),
      host_(metrics, journal.health()->path()),
      journaled_commits_(commits_counter(metrics, journal, "journal")),
      synced_commits_(commits_counter(metrics, journal, "segment")) {}

void GroupCommit::request(CommitMemberPtr member) {
  if (member->is_syncing_ || std::exchange(member->is_queued_, true)) return;
  queued_members_.push_back(std::move(member));
  if (queued_members_.size() == 1) host_.scope.spawn(dispatch());
}

// Does not wait for earlier commits: whatever arrives during a round can still join the next one.
task<> GroupCommit::dispatch() {
  co_await runtime::yield();  // batch with other appends in this event loop iteration
  const bool has_journal = journal_.prepare(host_, max_journal_bytes_);
  std::vector<Journaled> entries;
  entries.reserve(queued_members_.size());
  for (CommitMemberPtr& member : std::exchange(queued_members_, {}))
    begin_commit(std::move(member), has_journal, entries);
  if (!entries.empty()) co_await await_round(std::move(entries));
}

void GroupCommit::begin_commit(CommitMemberPtr member, bool has_journal, std::vector<Journaled>& entries) {
  member->is_queued_ = false;
  std::shared_ptr<Log> log = member->log_to_commit();
  if (log->durable_end_offset() == log->log_end_offset() && !log->is_offline()) return member->on_commit({});
  const bool may_join = has_journal && log->health() == journal_.health();  // it may have moved since the request
  const std::optional<uint32_t> new_bytes = may_join ? LogJournal::new_bytes(*log) : std::nullopt;
  if (new_bytes == 0 && member->journaling_bytes_ > 0) return;
  if (new_bytes > 0 && *new_bytes + member->journaling_bytes_ <= LogJournal::max_journaled_bytes) {
    if (const auto commit = LogJournal::begin_commit(*log, journal_, host_)) {
      member->journaling_bytes_ += commit->size_bytes;
      return entries.push_back({std::move(member), std::move(log), *commit});
    }
  }
  member->is_syncing_ = true;
  host_.scope.spawn(sync(std::move(member), std::move(log), may_join));
}

task<> GroupCommit::await_round(std::vector<Journaled> entries) {
  const log_result<> outcome = co_await journal_.commit(host_, entries.back().commit.round);
  journaled_commits_.add(entries.size());
  for (const auto& [member, log, commit] : entries) {
    if (outcome) LogJournal::end_commit(*log, commit);
    member->journaling_bytes_ -= commit.size_bytes;
    member->on_commit(outcome);
  }
}

task<> GroupCommit::sync(CommitMemberPtr member, std::shared_ptr<Log> log, bool joins_journal) {
  log_result<> outcome;
  for (int retries_left = max_commit_retries;; --retries_left) {
    task<log_result<>> attempt = joins_journal ? LogJournal::join(*log) : log->sync_records();
    outcome = co_await std::move(attempt);
    if (outcome || !outcome.error().is_resource_exhausted || retries_left == 0) break;
    co_await runtime::sleep_ms(commit_retry_backoff_ms);
  }
  synced_commits_.add();
  member->is_syncing_ = false;
  member->on_commit(outcome);
}

}  // namespace moldau::storage
