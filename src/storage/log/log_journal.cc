#include "storage/log/log_journal.h"

#include <cerrno>

namespace moldau::storage {

using runtime::task;

void Log::copy_for_journal(ByteView appended) {
  if (journal_.new_bytes->size() + appended.size() > LogJournal::max_journaled_bytes) return journal_.new_bytes.reset();
  journal_.new_bytes->insert(journal_.new_bytes->end(), appended.begin(), appended.end());
}

std::optional<uint32_t> LogJournal::new_bytes(const Log& log) {
  const auto& state = log.journal_;
  if (!state.covered_end || !state.new_bytes || log.is_closed_ ||
      state.covered_end->segment_base_offset != log.log_end_.segment_base_offset)
    return std::nullopt;
  MOLDAU_ASSERT(state.covered_end->position + state.new_bytes->size() == log.log_end_.position);
  return static_cast<uint32_t>(state.new_bytes->size());
}

std::optional<LogJournal::Commit> LogJournal::begin_commit(Log& log, Journal& journal, Journal::Host& host) {
  auto& state = log.journal_;
  const JournalEntry entry{.log_name = std::string_view(log.directory()).substr(log.directory().rfind('/') + 1),
                           .token = state.token,
                           .base_offset = state.covered_end->segment_base_offset,
                           .position = state.covered_end->position,
                           .end_offset = log.log_end_.offset,
                           .bytes = *state.new_bytes};
  const std::optional<Journal::Round> round = journal.try_append(host, entry, state.listing);
  if (!round) return std::nullopt;
  const Commit commit{*round, entry.end_offset, static_cast<uint32_t>(entry.bytes.size()), log.truncation_count_};
  state.covered_end = log.log_end_;
  state.new_bytes.emplace();
  return commit;
}

void LogJournal::end_commit(Log& log, Commit commit) {
  if (commit.truncation_count == log.truncation_count_) log.state_.durability.on_commit(commit.end_offset);
}

// --- flushing the records ---

task<log_result<Log::UnsyncedFiles>> Log::unsynced_records(const LockGuard&) {
  const Offset from = state_.durability.synced_end();
  UnsyncedFiles unsynced{.has_new_files = state_.durability.has_removals_after(from)};
  for (const SegmentPtr& segment : segments_between(from, log_end_.offset)) {
    auto file = co_await segment->log_file();
    if (!file) co_return fail(handle_error(std::move(file.error())));
    unsynced.files.push_back(std::move(*file));
    unsynced.has_new_files = unsynced.has_new_files || segment->base_offset() >= from;
  }
  co_return unsynced;
}

task<log_result<>> Log::sync_records(bool joins_journal) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  std::optional<CheckedLockGuard> lock;
  lock.emplace(*this, co_await mutex_.lock());
  if (is_closed_) co_return log_result<>{};
  const OffsetMetadata end = log_end_;
  const uint64_t truncation_count = truncation_count_;
  const uint64_t leave_count = journal_.leave_count;
  MOLDAU_CO_TRY(UnsyncedFiles unsynced, co_await unsynced_records(*lock));
  if (joins_journal && !journal_.covered_end) {
    if (journal_.token == 0) journal_.token = min_journal_token + static_cast<int64_t>(environment().random() >> 2);
    const auto token =
        co_await state_.open_file(journal_token_path(directory(), journal_.token), runtime::OpenMode::create);
    if (!token && !Error(token.error()).is_transient()) co_return fail(handle_error(Error(token.error())));
    joins_journal = token.has_value();
  }
  // The token and the name of the active segment must be durable before an entry relies on them.
  const bool is_joined = journal_.covered_end && journal_.covered_end->segment_base_offset == end.segment_base_offset;
  if (joins_journal) {
    journal_.covered_end.reset();
    journal_.new_bytes.emplace();
    if (!is_joined) journal_.listing = 0;
  }
  lock.reset();
  log_result<> synced = co_await sync(unsynced.files);
  if (synced && (unsynced.has_new_files || (joins_journal && !is_joined))) synced = co_await sync_directory();
  if (state_.options.health->is_of_deleted_log()) co_return log_result<>{};  // its directory may have been renamed
  MOLDAU_CO_CHECK(std::move(synced));
  // After another flush has failed, these may have succeeded without writing anything.
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  if (truncation_count != truncation_count_) co_return log_result<>{};
  state_.durability.on_sync(end.offset);
  if (joins_journal && leave_count == journal_.leave_count) journal_.covered_end = end;
  co_return log_result<>{};
}

task<log_result<>> Log::leave_journal(const LockGuard& lock) {
  if (journal_.token == 0) co_return log_result<>{};
  journal_.covered_end.reset();
  journal_.new_bytes.reset();
  ++journal_.leave_count;
  MOLDAU_CO_TRY(const UnsyncedFiles unsynced, co_await unsynced_records(lock));
  MOLDAU_CO_CHECK(co_await sync(unsynced.files));
  if (unsynced.has_new_files) MOLDAU_CO_CHECK(co_await sync_directory());
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const auto removed = co_await files().remove(journal_token_path(directory(), journal_.token));
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  MOLDAU_CO_CHECK(co_await sync_directory());
  journal_.token = 0;
  co_return log_result<>{};
}

}  // namespace moldau::storage
