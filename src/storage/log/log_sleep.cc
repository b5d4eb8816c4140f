#include "storage/log/log_sleep.h"

#include "storage/file_names.h"
#include "storage/log/count_records.h"

namespace moldau::storage {

using runtime::task;

bool LogSleep::is_settled(const Log& log) {
  const SegmentMap& segments = log.state_.segments;
  const bool has_obsolete_segment = segments.size() > 1 && std::next(segments.begin())->first <= log.log_start_offset();
  return log.last_stable_offset() == log.log_end_offset() && !log.first_unstable_offset_ && !has_obsolete_segment &&
         !log.has_deleted_files() && !log.has_corruption() && !log.corruption().needs_repair() && !log.is_offline() &&
         !log.health()->is_hung() && log.pending_truncation_ == Log::TruncationStep::none &&
         log.background_tasks_.running() == 0 && !log.mutex_.is_locked() && !log.flush_mutex_.is_locked();
}

task<log_result<LogSummary>> LogSleep::summarize(Log& log, Offset cleaner_offset) {
  LogSummary summary{.start = log.log_start_offset(),
                     .end = log.log_end_offset(),
                     .size_bytes = log.size_bytes(),
                     .segment_count = static_cast<uint32_t>(log.segment_count())};
  for (const EpochEntry& entry : log.leader_epochs().entries())
    if (entry.start_offset < summary.end) summary.last_epoch = entry;
  if (summary.start < summary.end)
    summary.first_epoch = log.leader_epochs().epoch_of(summary.start).value_or(no_leader_epoch);

  uint64_t dirty_bytes = 0;
  const uint64_t closed_bytes = summary.size_bytes - log.active().size_bytes();
  if (const Offset from = std::max(cleaner_offset, summary.start); from < log.active_base_offset())
    for (const SegmentPtr& segment : log.segments_between(from, log.active_base_offset()))
      dirty_bytes += segment->size_bytes();
  if (dirty_bytes > 0) summary.dirty_permille = static_cast<uint16_t>((dirty_bytes * 1000 - 1) / closed_bytes + 1);
  if (summary.size_bytes == 0) co_return summary;

  const SegmentPtr oldest = log.state_.segments.begin()->second;
  const SegmentPtr newest = floor_segment(log.state_.segments, std::max(summary.end - 1, oldest->base_offset()));
  summary.oldest_segment_bytes = oldest->size_bytes();
  MOLDAU_CO_TRY(summary.oldest_timestamp_ms, co_await oldest->largest_timestamp_ms());
  MOLDAU_CO_TRY(summary.written_ms, co_await newest->modified_ms());
  if (log.log_start_offset() != summary.start || log.high_watermark() != summary.end) co_return summary;
  CountingBudget budget{1 << 20};
  const RecordTally tally = co_await count_records(log, summary.start, summary.end, budget);
  summary.is_plain = !tally.is_estimate && tally.records == summary.end - summary.start;
  co_return summary;
}

task<log_result<>> LogSleep::close(Log& log) {
  MOLDAU_CO_CHECK(co_await log.close());
  const Segment& active = log.active();
  std::vector<runtime::FilePtr> written;
  for (const std::string& path :
       {active.path(FileKind::offset_index), active.path(FileKind::time_index),
        active.path(FileKind::transaction_index),
        file_path(log.directory(), std::max(log.state_.producers.latest_snapshot_digest().offset, Offset(0)),
                  FileKind::producer_snapshot),
        fmt::format("{}/{}", log.directory(), manifest_file)}) {
    auto file = co_await log.state_.open_file(path, runtime::OpenMode::read_write);
    if (!file && file.error().error_number != ENOENT) co_return fail(log.handle_error(Error(file.error())));
    if (file) written.push_back(std::move(*file));
  }
  MOLDAU_CO_CHECK(co_await log.sync(written));
  co_return co_await log.sync_directory();
}

int64_t next_work_ms(const LogSummary& log, const LogConfig& config) {
  const bool is_dirty = log.dirty_permille > config.min_cleanable_dirty_ratio * 1000 ||
                        (log.dirty_permille > 0 && config.max_compaction_lag_ms != INT64_MAX);
  if (config.is_compacted && is_dirty) return 0;
  if (!config.has_delete_policy || log.size_bytes == 0) return INT64_MAX;
  if (config.retention_bytes >= 0 &&
      std::cmp_greater_equal(log.size_bytes - log.oldest_segment_bytes, config.retention_bytes))
    return 0;
  if (config.retention_ms < 0 || log.oldest_timestamp_ms >= INT64_MAX - config.retention_ms) return INT64_MAX;
  return log.oldest_timestamp_ms + config.retention_ms + 1;
}

}  // namespace moldau::storage
