#include "storage/log/log.h"

#include <algorithm>

#include "base/assert.h"
#include "storage/checkpoints.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_move.h"
#include "storage/log/manifest.h"
#include "storage/log/recovery/log_loader.h"
#include "storage/partition_directory.h"

namespace moldau::storage {

using runtime::task;

Log::Log(LogOptions options) : state_(std::move(options)) {}

Log::~Log() = default;

Log::CheckedLockGuard::~CheckedLockGuard() {
  log_.assert_offset_invariants();
  if (log_.observer_) log_.observer_();
}

// Readers take no lock, so these invariants must hold at every suspension point, not only when the mutex is free.
void Log::assert_offset_invariants() const {
  MOLDAU_ASSERT(log_start_offset() <= local_start_offset());
  MOLDAU_ASSERT(local_start_offset() <= last_stable_offset());
  MOLDAU_ASSERT(last_stable_offset() <= high_watermark());
  MOLDAU_ASSERT(high_watermark() <= log_end_offset());
  MOLDAU_ASSERT(recovery_point() <= durable_end_offset());
  MOLDAU_ASSERT(durable_end_offset() <= log_end_offset());
  MOLDAU_ASSERT(state_.segments.empty() || state_.segments.begin()->first <= local_start_offset());
}

task<log_result<std::unique_ptr<Log>>> Log::open(LogOptions options, LoadReport* report) {
  if (options.health->is_offline()) co_return fail(options.health->offline_error());
  std::unique_ptr<Log> log(new Log(std::move(options)));
  LoadReport local_report;
  if (report == nullptr) report = &local_report;
  auto opened = co_await log->load(*report);
  if (opened) opened = co_await log->verify_replayed_batches();
  if (!opened) {
    if (opened.error().io_error_number == EACCES)  // concerns only this log
      opened.error().message += ". Give this user permission to read and write it, and restart the node";
    else
      log->state_.options.health->handle_error(opened.error());
    co_await log->abandon();
    co_return fail(std::move(opened.error()));
  }
  co_return log;
}

task<log_result<>> Log::load(LoadReport& report) {
  const LockGuard lock = co_await mutex_.lock();
  LogLoader loader(state_, report, lock);
  MOLDAU_CO_TRY(const Offset end, co_await loader.load());
  set_log_end(end);
  // The records of a corrupt log may differ from those that were committed, so ignore the checkpointed high watermark.
  const bool is_corrupt = corruption().is_incomplete || (corruption().needs_truncation() && !corruption().is_suspected);
  update_high_watermark(is_corrupt ? Offset(0) : state_.options.high_watermark);
  if (state_.options.seal && !is_corrupt) last_caught_up_ = state_.options.seal->last_caught_up;
  update_first_unstable_offset();
  assert_offset_invariants();
  co_return log_result<>{};
}

void Log::update_config(const LogConfig& config) {
  state_.options.config = config;
  if (config.is_tiered || !state_.remote_start) return;
  state_.remote_start.reset();
  if (state_.epochs.truncate_from_start(state_.local_start)) state_.epochs_changed = true;
  if (observer_) observer_();
  if (!is_closed_) background_tasks_.spawn(write_epochs_in_background());
}

task<> Log::write_epochs_in_background() {
  const LockGuard lock = co_await mutex_.lock();
  if (is_closed_ || is_offline()) co_return;
  if (auto written = co_await state_.write_epochs_if_possible(lock); !written) (void)handle_error(written.error());
}

uint64_t Log::size_bytes() const {
  uint64_t sum = 0;
  for (const auto& [base, segment] : state_.segments) sum += segment->size_bytes();
  return sum;
}

std::vector<SegmentInfo> Log::segments() const {
  std::vector<SegmentInfo> infos;
  infos.reserve(state_.segments.size());
  for (const auto& [base, segment] : state_.segments) infos.push_back({base, segment->size_bytes()});
  return infos;
}

LogSeal LogIntegrity::seal(const Log& log) {
  // Only compacted logs need the last caught-up time. Round that time down, so that an idle node rarely has to rewrite
  // its seal (integrity checkpoint).
  const int64_t step_ms = std::max<int64_t>(log.config().delete_retention_ms / 4, 3'600'000);
  return {.recovery_point = log.recovery_point(),
          .log_start = log.log_start_offset() != log.state_.segments.begin()->first || log.config().is_tiered
                           ? log.log_start_offset()
                           : Offset(0),
          .high_watermark = log.high_watermark_.offset,
          .committed_epoch = log.state_.epochs.epoch_of(log.high_watermark_.offset - 1).value_or(no_leader_epoch),
          .epochs_crc = log.state_.epochs_crc(log.log_end_.offset),
          .last_caught_up =
              log.config().is_compacted && log.last_caught_up_.at_ms >= 0
                  ? LastCaughtUp{log.last_caught_up_.at_ms / step_ms * step_ms, log.last_caught_up_.delete_retention_ms}
                  : LastCaughtUp{},
          .snapshot = log.state_.producers.latest_snapshot_digest(),
          .corruption = log.state_.corruption,
          .active_segment = log.active().summary()};
}

bool LogIntegrity::was_recently_caught_up(const Log& log) {
  return log.last_caught_up_.at_ms >= 0 &&
         log.expiry_now_ms() - log.last_caught_up_.at_ms <=
             std::min(log.last_caught_up_.delete_retention_ms, log.config().delete_retention_ms);
}

void LogIntegrity::set_persist_end_offset(Log& log, bool enabled) {
  const bool is_newly_enabled = enabled && !log.persist_end_offset_;
  log.persist_end_offset_ = enabled;
  // Records that were appended earlier can still be committed, so persist the current log end offset now instead of
  // waiting for the next append.
  if (is_newly_enabled && log.log_end_.offset > log.high_watermark_.offset && !log.is_closed_)
    log.background_tasks_.spawn(log.persist_end_offset_in_background());
}

task<> Log::persist_end_offset_in_background() {
  const LockGuard lock = co_await mutex_.lock();
  if (!is_closed_ && !is_offline()) co_await state_.record_end_offset(lock, active().layout().end_offset);
}

// --- offsets ---

void Log::set_high_watermark(OffsetMetadata to) {
  MOLDAU_ASSERT(to.offset >= state_.local_start && to.offset <= log_end_.offset);
  high_watermark_ = to;
  state_.producers.on_high_watermark_updated(to.offset);
  update_first_unstable_offset();
}

Offset Log::update_high_watermark(Offset to) {
  if (to >= log_end_.offset)
    set_high_watermark(log_end_);
  else
    set_high_watermark({std::max(to, state_.local_start)});
  return high_watermark_.offset;
}

void Log::update_first_unstable_offset() {
  std::optional<Offset> first = state_.producers.first_unstable_offset();
  if (first) first = std::max(*first, state_.local_start);
  if (first == first_unstable_offset_) return;
  first_unstable_offset_ = first;
  first_unstable_metadata_ = {first.value_or(Offset{0})};
}

Offset Log::last_stable_offset() const {
  return first_unstable_offset_ ? std::min(*first_unstable_offset_, high_watermark_.offset) : high_watermark_.offset;
}

std::optional<LeaderEpoch> Log::latest_epoch() const {
  const auto latest = state_.epochs.latest();
  return latest ? std::optional(latest->epoch) : std::nullopt;
}

task<log_result<>> Log::assign_epoch_start(LeaderEpoch epoch, Offset start_offset) {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (state_.epochs.assign(epoch, start_offset)) state_.epochs_changed = true;
  if (auto written = co_await state_.write_epochs(lock); !written)
    co_return fail(handle_error(std::move(written.error())));
  co_return log_result<>{};
}

std::vector<ActiveProducer> Log::active_producers() const {
  std::vector<ActiveProducer> active;
  active.reserve(state_.producers.producer_count());
  for (const auto& [id, entry] : state_.producers.producers())
    active.push_back({id, entry.epoch, entry.last_sequence(), entry.last_timestamp_ms, entry.coordinator_epoch,
                      entry.transaction_first_offset});
  return active;
}

task<log_result<>> Log::take_producer_snapshot() {
  if (is_offline()) co_return fail(state_.options.health->offline_error());
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  co_await record_aborts_in_manifest(state_, lock);
  auto written = co_await state_.producers.write_snapshot(lock, true);
  if (!written) co_return fail(handle_error(std::move(written.error())));
  co_return log_result<>{};
}

// --- shutdown ---

task<log_result<>> Log::close() {
  co_await background_tasks_.join();
  const CheckedLockGuard lock(*this, co_await mutex_.lock());
  if (is_closed_) co_return log_result<>{};
  is_closed_ = true;
  state_.end_offset_file_handle.reset();
  if (is_offline()) {
    for (const auto& [base, segment] : state_.segments) segment->close_files();
    co_return fail(state_.options.health->offline_error());
  }
  auto written = co_await write_shutdown_state(lock);
  if (written) co_return written;
  state_.options.health->require_recovery();
  for (const auto& [base, segment] : state_.segments) segment->close_files();
  co_return fail(handle_error(std::move(written.error())));
}

task<log_result<>> Log::write_shutdown_state(const LockGuard& lock) {
  MOLDAU_CO_CHECK(co_await leave_journal(lock));
  const bool has_resolved_corruption = !state_.corruption_reason.empty() && !state_.corruption.needs_truncation();
  if (state_.has_aborts_missing_from_manifest() || has_resolved_corruption) co_await state_.write_manifest(lock);
  MOLDAU_CO_CHECK(co_await state_.producers.write_snapshot(lock, true));
  for (const auto& [base, segment] : state_.segments) MOLDAU_CO_CHECK(co_await segment->close());
  co_return log_result<>{};
}

task<> Log::abandon() {
  co_await background_tasks_.join();
  // Skip the invariant checks, because the offsets are undefined if loading failed.
  const LockGuard lock = co_await mutex_.lock();
  is_closed_ = true;
  state_.end_offset_file_handle.reset();
  for (const auto& [base, segment] : state_.segments) segment->close_files();
}

task<log_result<>> LogMove::rename_directory(Log& log, std::string name) {
  const Log::CheckedLockGuard lock(log, co_await log.mutex_.lock());
  std::string to = log.state_.options.directory.substr(0, log.state_.options.directory.rfind('/') + 1) + name;
  for (const auto& [base, segment] : log.state_.segments) segment->close_files();
  const auto kind = parse_partition_directory(name);
  const DirectoryHealthPtr health = log.state_.options.health;
  if (kind && (kind->kind == PartitionDirectoryKind::deleted || kind->kind == PartitionDirectoryKind::stray))
    log.state_.options.health = DirectoryHealth::for_deleted_log(health->path());
  if (auto renamed = co_await log.files().rename(log.state_.options.directory, to); !renamed) {
    log.state_.options.health = health;
    co_return fail(log.handle_error(Error(renamed.error())));
  }
  log.state_.options.directory = std::move(to);
  for (LogState::DeletedFile& file : log.state_.deleted_files)
    file.path = log.state_.options.directory + file.path.substr(file.path.rfind('/'));
  co_return log_result<>{};
}

}  // namespace moldau::storage
