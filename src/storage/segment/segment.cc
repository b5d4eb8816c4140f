#include "storage/segment/segment.h"

#include <cerrno>
#include <cstdlib>
#include <utility>

#include "base/assert.h"
#include "base/log.h"

namespace moldau::storage {

using protocol::ErrorCode;
using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::OpenMode;
using runtime::task;

Segment::Segment(OpenFiles& cache, const std::string& directory, Offset base_offset, int64_t created_ms,
                 int64_t roll_jitter_ms, bool has_transaction_index, FileStage stage)
    : directory_(directory),
      base_offset_(base_offset),
      stage_(stage),
      log_(cache, FileUse::records),
      offset_index_(cache, base_offset),
      time_index_(cache, base_offset),
      transaction_index_(cache, has_transaction_index),
      expected_modified_ms_(created_ms),
      verified_since_ms_(created_ms),
      created_ms_(created_ms),
      roll_jitter_ms_(roll_jitter_ms) {}

task<log_result<FilePtr>> Segment::log_file() {
  if (FilePtr open = log_.get_if_open()) co_return open;
  auto opened = co_await log_.open(path(FileKind::log), OpenMode::read_write);
  if (opened) co_return std::move(*opened);
  Error error(std::move(opened.error()));
  if (error.io_error_number == ENOENT && !is_deleted_)
    error.message += ". If the file was deleted manually, restart the node to replicate the missing records";
  co_return fail(std::move(error));
}

task<log_result<>> Segment::create() {
  MOLDAU_CO_TRY(const FilePtr file, co_await log_.open(path(FileKind::log), OpenMode::truncate));
  size_bytes_ = 0;
  integrity_.truncate(0);
  layout_ = SegmentLayout::for_empty_segment(base_offset_);
  max_timestamp_.reset();
  co_return log_result<>{};
}

task<log_result<>> Segment::open_existing() {
  MOLDAU_CO_TRY(const FilePtr file, co_await log_file());
  MOLDAU_CO_TRY(const uint64_t size, co_await file->size());
  if (size > INT32_MAX)
    co_return fail(Error(ErrorCode::kafka_storage_error, fmt::format("{} is larger than 2 GiB", file->path())));
  size_bytes_ = static_cast<uint32_t>(size);
  co_return log_result<>{};
}

// --- verification state ---

bool Segment::invalidate_stale_verification(int64_t now_ms) {
  constexpr int64_t stat_interval_ms = 20;
  constexpr int64_t verification_ttl_ms = 300'000;  // by then the pages may have been evicted and reread from disk
  if (std::abs(now_ms - verified_since_ms_) > verification_ttl_ms) {
    integrity_.clear_verified();
    verified_since_ms_ = now_ms;
  }
  if (std::abs(now_ms - last_stat_ms_) < stat_interval_ms) return true;
  const FilePtr file = log_.get_if_open();
  const std::optional<runtime::FileStamp> stamp = file == nullptr ? std::nullopt : file->stamp();
  if (!stamp) return true;
  last_stat_ms_ = now_ms;
  const bool is_modified = stamp->modified_ms > std::exchange(expected_modified_ms_, stamp->modified_ms);
  const bool is_resized =
      stamp->size_bytes != size_bytes_ && std::exchange(unexpected_size_bytes_, stamp->size_bytes) != stamp->size_bytes;
  if (integrity_.is_fully_scanned()) may_have_been_replaced_ = false;
  // Only the first unexpected modification time counts as a possible replacement. Otherwise a network file server whose
  // clock runs ahead would trigger repeated verification of the whole segment.
  if (is_resized || (is_modified && !std::exchange(was_modified_externally_, true))) may_have_been_replaced_ = true;
  if (is_modified || is_resized) integrity_.invalidate();
  return !is_resized;
}

static constexpr int64_t append_period_ms = 100;

void Segment::record_own_append(uint32_t position, int64_t now_ms) {
  record_own_write(now_ms);
  if (was_appended_to() && std::abs(now_ms - append_period_start_ms_) < append_period_ms) return;
  previous_period_position_ =
      was_recently_appended(append_period_position_, now_ms) ? append_period_position_ : position;
  append_period_position_ = position;
  append_period_start_ms_ = now_ms;
}

bool Segment::was_recently_appended(uint32_t position, int64_t now_ms) const {
  return position >= previous_period_position_ && std::abs(now_ms - append_period_start_ms_) < 2 * append_period_ms;
}

SegmentSummary Segment::summary() const {
  return {.base_offset = base_offset_,
          .size_bytes = size_bytes_,
          .layout = layout_,
          .max_timestamp_ms = max_timestamp_ ? max_timestamp_->timestamp_ms : expected_max_timestamp_ms_,
          .transaction_index = transaction_index_.digest().value_or(TransactionIndexDigest{})};
}

// --- append ---

task<log_result<bool>> Segment::should_roll(RollParams params, const LogConfig& config) {
  if (!first_timestamp_ms_ && size_bytes_ > 0) MOLDAU_CO_CHECK(co_await first_batch_timestamp());
  const int64_t segment_age_ms = first_timestamp_ms_ && *first_timestamp_ms_ >= 0
                                     ? params.max_timestamp_ms - *first_timestamp_ms_
                                     : params.now_ms - created_ms_;
  const bool exceeds_segment_bytes = int64_t{size_bytes_} > int64_t{config.segment_bytes} - int64_t{params.size_bytes};
  if (size_bytes_ > 0 && exceeds_segment_bytes) co_return true;
  // Each segment of a tiered log costs three objects, so a backfill that spans years must not roll for each segment.ms.
  constexpr int64_t min_tiered_lifetime_ms = 300'000;
  const int64_t max_age_ms = config.max_segment_ms() - roll_jitter_ms_;
  const bool is_young = config.is_tiered && params.now_ms - created_ms_ < std::min(max_age_ms, min_tiered_lifetime_ms);
  if (size_bytes_ > 0 && segment_age_ms > max_age_ms && !is_young) co_return true;
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  if (offset_index_.is_full(config.segment_index_bytes)) co_return true;
  MOLDAU_CO_CHECK(co_await ensure_time_index());
  co_return time_index_.is_full(config.segment_index_bytes) || !can_index_offset(params.last_offset);
}

task<log_result<std::optional<int64_t>>> Segment::first_batch_timestamp() {
  if (first_timestamp_ms_ || size_bytes_ == 0) co_return first_timestamp_ms_;
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  BatchScanner scanner(std::move(file), 0, size_bytes_);
  MOLDAU_CO_TRY(const bool has_batch, co_await scanner.next());
  if (has_batch) first_timestamp_ms_ = scanner.header().max_timestamp_ms;
  co_return first_timestamp_ms_;
}

task<log_result<>> Segment::append(std::span<const ByteView> parts, std::span<const RecordBatchHeader> batches,
                                   const LogConfig& config) {
  MOLDAU_ASSERT(!batches.empty());
  MOLDAU_ASSERT_MSG(can_index_offset(batches.back().last_offset()),
                    "the log must roll before the relative offset overflows");
  if (!offset_index_.file().is_loaded()) MOLDAU_CO_CHECK(co_await ensure_offset_index());
  if (!max_timestamp_ || rebuild_mutex_.is_locked()) MOLDAU_CO_CHECK(co_await max_timestamp());
  FilePtr file = log_.get_if_open();
  if (file == nullptr) {
    MOLDAU_CO_TRY(file, co_await log_file());
  }
  const uint32_t position = size_bytes_;
  if (auto written = co_await file->write_at(position, parts); !written) {
    Error error(written.error());
    // Remove any partial write, so that the next append directly follows the acknowledged records.
    if (const auto truncated = co_await file->truncate(position); !truncated) {
      error.message += "; " + truncated.error().message();
      error.io_error_number = EIO;
      error.is_resource_exhausted = false;
    }
    co_return fail(std::move(error));
  }
  if (position == 0) first_timestamp_ms_ = batches.front().max_timestamp_ms;
  census_ = {.kind = position == 0 ? RecordCensus::Kind::plain : census_.kind};
  uint32_t batch_position = position;
  for (const RecordBatchHeader& batch : batches) {
    if (!RecordCensus::is_plain(batch)) census_.kind = RecordCensus::Kind::mixed;
    index_batch(batch, batch_position, config.index_interval_bytes);
    layout_.add(batch);
    newest_batch_ = BatchLocation::of(batch, batch_position, batch_position);
    batch_position += static_cast<uint32_t>(batch.size_bytes());
  }
  size_t written_bytes = 0;
  for (const ByteView& part : parts) written_bytes += part.size();
  MOLDAU_ASSERT_MSG(batch_position - position == written_bytes, "batch sizes must add up to the bytes written");
  size_bytes_ = batch_position;
  integrity_.mark_verified(position, batch_position);
  if (offset_index_.file().should_write() || time_index_.file().should_write() || position == 0) {
    // The records are already in the log, so the append succeeds even if the index write fails. Unwritten index entries
    // stay buffered.
    if (const auto indexed = co_await write_indexes(config.segment_index_bytes); !indexed)
      log_warning("cannot write index entries; retrying on the next append: {}", indexed.error().message);
  }
  co_return log_result<>{};
}

task<> Segment::append_aborted(AbortedTransaction aborted) {
  // The abort marker is already in the log, so a failed index write is not fatal: the index entry stays buffered and is
  // visible to readers.
  const auto written = co_await transaction_index_.append(path(FileKind::transaction_index), aborted);
  if (!written)
    log_warning("cannot write the transaction index; retrying on the next append: {}", written.error().message());
}

task<log_result<>> Segment::truncate_transaction_index(Offset offset) {
  MOLDAU_CO_CHECK(co_await transaction_index_.truncate_to(path(FileKind::transaction_index), offset));
  co_return log_result<>{};
}

task<log_result<std::vector<AbortedTransaction>>> Segment::read_aborted() {
  MOLDAU_CO_TRY(auto entries, co_await transaction_index_.read_verified(path(FileKind::transaction_index)));
  if (entries) co_return std::move(*entries);
  co_return fail(
      Error(ErrorCode::corrupt_message, fmt::format("transaction index {} is corrupt; restart the node to rebuild it",
                                                    path(FileKind::transaction_index))));
}

task<log_result<bool>> Segment::collect_aborted(Offset from, Offset upper_bound,
                                                std::vector<AbortedTransaction>& into) {
  if (!transaction_index_.may_have_entries()) co_return false;
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> entries, co_await read_aborted());
  for (const AbortedTransaction& aborted : entries) {
    if (aborted.last_offset >= from && aborted.first_offset < upper_bound) into.push_back(aborted);
    if (aborted.last_stable_offset >= upper_bound) co_return true;
  }
  co_return false;
}

// --- truncation, rolling, closing ---

task<log_result<>> Segment::truncate_file(uint32_t size_bytes) {
  MOLDAU_ASSERT(size_bytes <= size_bytes_);
  if (size_bytes == size_bytes_) co_return log_result<>{};
  MOLDAU_CO_TRY(const FilePtr file, co_await log_file());
  MOLDAU_CO_CHECK(co_await file->truncate(size_bytes));
  size_bytes_ = size_bytes;
  newest_batch_.reset();
  layout_ =
      size_bytes == 0 ? SegmentLayout::for_empty_segment(base_offset_) : SegmentLayout{.is_dense = layout_.is_dense};
  integrity_.truncate(size_bytes);
  co_return log_result<>{};
}

// A corrupt index must not cause records to survive truncation, and corrupt records must not prevent emptying the
// segment.
task<log_result<std::optional<BatchLocation>>> Segment::find_truncation_point(Offset offset) {
  if (offset == base_offset_) {
    integrity_ = SegmentIntegrity();
    layout_ = SegmentLayout::for_empty_segment(base_offset_);
    MOLDAU_CO_CHECK(co_await ensure_offset_index());
    co_return BatchLocation{};
  }
  auto found = co_await find_strict(offset);
  if (found || found.error().code != ErrorCode::corrupt_message) co_return found;
  MOLDAU_CO_CHECK(co_await rebuild_indexes(LogConfig()));
  co_return co_await find(offset);
}

task<log_result<uint32_t>> Segment::truncate_to(Offset offset, int64_t now_ms) {
  MOLDAU_ASSERT(offset >= base_offset_);
  MOLDAU_CO_TRY(const std::optional<BatchLocation> location, co_await find_truncation_point(offset));
  MOLDAU_CO_CHECK(co_await ensure_time_index());
  MOLDAU_CO_CHECK(co_await max_timestamp());
  MOLDAU_CO_CHECK(co_await offset_index_.truncate_to(path(FileKind::offset_index), offset));
  MOLDAU_CO_CHECK(co_await time_index_.truncate_to(path(FileKind::time_index), offset));
  const uint32_t previous_size_bytes = size_bytes_;
  if (location) MOLDAU_CO_CHECK(co_await truncate_file(location->position));
  // Truncate the transaction index last, in case of a crash in between. An abort marker without its index entry would
  // expose aborted records, whereas an index entry without its marker is harmless and is removed at startup.
  MOLDAU_CO_CHECK(co_await transaction_index_.truncate_to(path(FileKind::transaction_index), offset));
  if (size_bytes_ == 0) {
    MOLDAU_CO_CHECK(co_await transaction_index_.reset(path(FileKind::transaction_index)));
    created_ms_ = now_ms;
    first_timestamp_ms_.reset();
  }
  bytes_since_index_entry_ = 0;
  // Recompute the largest timestamp by scanning the batches after the last time index entry.
  TimestampOffset largest = time_index_.last_entry();
  MOLDAU_CO_TRY(const OffsetPosition index_entry,
                co_await offset_index_.lookup(path(FileKind::offset_index), largest.offset));
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  BatchScanner scanner(std::move(file), index_entry.position, size_bytes_);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const RecordBatchHeader& batch = scanner.header();
    // These headers are unverified, and the time index cannot hold a corrupt offset.
    if (!can_index_offset(batch.last_offset()) || batch.last_offset() >= offset) continue;
    if (batch.max_timestamp_ms > largest.timestamp_ms) largest = {batch.max_timestamp_ms, batch.last_offset()};
  }
  max_timestamp_ = largest;
  co_return previous_size_bytes - size_bytes_;
}

task<log_result<>> Segment::on_become_inactive() {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_CHECK(co_await ensure_time_index());
  MOLDAU_CO_CHECK(co_await max_timestamp());
  time_index_.maybe_append(*max_timestamp_);
  MOLDAU_CO_TRY(const FilePtr transaction_index_file,
                co_await transaction_index_.prepare_flush(path(FileKind::transaction_index)));
  MOLDAU_CO_CHECK(co_await time_index_.file().trim(path(FileKind::time_index)));
  MOLDAU_CO_CHECK(co_await offset_index_.file().trim(path(FileKind::offset_index)));
  co_return log_result<>{};
}

task<log_result<>> Segment::close() {
  if (expects_indexes_) {
    MOLDAU_CO_CHECK(co_await ensure_offset_index());
    MOLDAU_CO_CHECK(co_await ensure_time_index());
  }
  if (max_timestamp_) {
    MOLDAU_CO_CHECK(co_await ensure_time_index());
    time_index_.maybe_append(*max_timestamp_);
  }
  if (time_index_.file().is_loaded()) MOLDAU_CO_CHECK(co_await time_index_.file().trim(path(FileKind::time_index)));
  if (offset_index_.file().is_loaded())
    MOLDAU_CO_CHECK(co_await offset_index_.file().trim(path(FileKind::offset_index)));
  close_files();
  co_return log_result<>{};
}

void Segment::close_files() {
  log_.close();
  offset_index_.file().close();
  time_index_.file().close();
  transaction_index_.close();
}

task<log_result<std::vector<FilePtr>>> Segment::prepare_flush(const LogConfig& config) {
  std::vector<FilePtr> files;
  MOLDAU_CO_TRY(FilePtr log, co_await log_file());
  files.push_back(std::move(log));
  MOLDAU_CO_TRY(FilePtr time_index_file,
                co_await time_index_.file().prepare_flush(path(FileKind::time_index), config.segment_index_bytes));
  if (time_index_file != nullptr) files.push_back(std::move(time_index_file));
  MOLDAU_CO_TRY(FilePtr offset_index_file,
                co_await offset_index_.file().prepare_flush(path(FileKind::offset_index), config.segment_index_bytes));
  if (offset_index_file != nullptr) files.push_back(std::move(offset_index_file));
  MOLDAU_CO_TRY(FilePtr transaction_index_file,
                co_await transaction_index_.prepare_flush(path(FileKind::transaction_index)));
  if (transaction_index_file != nullptr) files.push_back(std::move(transaction_index_file));
  co_return files;
}

}  // namespace moldau::storage
