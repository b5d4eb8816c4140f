// Segment index maintenance: lazy loading, updates on append, and rebuilding from the log.
#include "base/log.h"
#include "runtime/shard.h"
#include "storage/segment/segment.h"

namespace moldau::storage {

using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

task<log_result<>> Segment::ensure_offset_index() {
  if (!offset_index_.file().is_loaded()) {
    MOLDAU_CO_TRY(const bool is_valid, co_await offset_index_.load(path(FileKind::offset_index)));
    if (!is_valid) MOLDAU_CO_CHECK(co_await rebuild_indexes(LogConfig()));
  }
  if (rebuild_mutex_.is_locked()) (void)co_await rebuild_mutex_.lock();
  co_return log_result<>{};
}

task<log_result<>> Segment::ensure_time_index() {
  if (!time_index_.file().is_loaded()) {
    MOLDAU_CO_TRY(const bool is_valid, co_await time_index_.load(path(FileKind::time_index)));
    if (!is_valid) MOLDAU_CO_CHECK(co_await rebuild_indexes(LogConfig()));
  }
  if (rebuild_mutex_.is_locked()) (void)co_await rebuild_mutex_.lock();
  co_return log_result<>{};
}

task<log_result<bool>> Segment::rebuild_indexes(LogConfig config) {
  const runtime::Mutex::Guard lock = co_await rebuild_mutex_.lock();
  log_warning("rebuilding missing or corrupt indexes of {}", path(FileKind::log));
  offset_index_.start_empty();
  time_index_.start_empty();
  max_timestamp_ = TimestampOffset{-1, base_offset_};
  bool is_complete = true;
  for (uint32_t begin = 0; is_complete && begin < size_bytes_;) {
    const uint32_t end = integrity_.intact_end(begin, size_bytes_);
    MOLDAU_CO_TRY(is_complete, co_await index_range(begin, end, config));
    begin = integrity_.corruption_end(end);
  }
  time_index_.maybe_append(*max_timestamp_);
  bytes_since_index_entry_ = 0;
  MOLDAU_CO_CHECK(co_await time_index_.file().trim(path(FileKind::time_index)));
  MOLDAU_CO_CHECK(co_await offset_index_.file().trim(path(FileKind::offset_index)));
  co_return is_complete;
}

task<log_result<bool>> Segment::index_range(uint32_t begin, uint32_t end, const LogConfig& config) {
  MOLDAU_CO_TRY(FilePtr file, co_await log_file());
  BatchScanner scanner(std::move(file), begin, end);
  uint64_t last_entry_position = begin;
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const RecordBatchHeader& batch = scanner.header();
    if (overflows_index(batch.last_offset())) co_return false;
    if (!can_index_offset(batch.last_offset())) co_return true;
    if (batch.last_offset() < std::max(max_timestamp_->offset, offset_index_.last_offset())) {
      log_error("{}: offset {} at position {} is out of order", path(FileKind::log), batch.last_offset(),
                scanner.position());
      co_return true;
    }
    bytes_since_index_entry_ = static_cast<uint32_t>(scanner.position() - last_entry_position);
    if (bytes_since_index_entry_ > config.index_interval_bytes) last_entry_position = scanner.position();
    index_batch(batch, static_cast<uint32_t>(scanner.position()), config.index_interval_bytes);
  }
  if (scanner.is_corrupt()) log_error("{}: {}", path(FileKind::log), scanner.corruption());
  co_return true;
}

// Adds a batch at `position` to the indexes, which must be loaded; max_timestamp_ must be known.
void Segment::index_batch(const RecordBatchHeader& batch, uint32_t position, uint32_t index_interval_bytes) {
  if (batch.max_timestamp_ms > max_timestamp_->timestamp_ms)
    max_timestamp_ = TimestampOffset{batch.max_timestamp_ms, batch.last_offset()};
  if (bytes_since_index_entry_ > index_interval_bytes) {
    if (offset_index_.entries() == 0 || batch.last_offset() > offset_index_.last_offset())
      offset_index_.append(batch.last_offset(), position);
    time_index_.maybe_append(*max_timestamp_);
    bytes_since_index_entry_ = 0;
  }
  bytes_since_index_entry_ += static_cast<uint32_t>(batch.size_bytes());
}

// Writes the time index first, because resume_indexes() requires the time index to be complete up to the last offset
// index entry.
task<log_result<>> Segment::write_indexes(uint32_t full_size_bytes) {
  MOLDAU_CO_CHECK(co_await time_index_.file().write_pending(
      path(FileKind::time_index), full_size_bytes / TimeIndex::entry_size * TimeIndex::entry_size));
  MOLDAU_CO_CHECK(co_await offset_index_.file().write_pending(
      path(FileKind::offset_index), full_size_bytes / OffsetIndex::entry_size * OffsetIndex::entry_size));
  co_return log_result<>{};
}

task<log_result<Segment::IndexSizes>> Segment::index_sizes() {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  MOLDAU_CO_CHECK(co_await ensure_time_index());
  co_return IndexSizes{uint64_t{offset_index_.entries()} * OffsetIndex::entry_size,
                       uint64_t{time_index_.entries()} * TimeIndex::entry_size};
}

task<log_result<>> Segment::reset_indexes() {
  offset_index_.start_empty();
  time_index_.start_empty();
  MOLDAU_CO_CHECK(co_await transaction_index_.reset(path(FileKind::transaction_index)));
  max_timestamp_ = TimestampOffset{-1, base_offset_};
  first_timestamp_ms_.reset();
  bytes_since_index_entry_ = 0;
  co_return log_result<>{};
}

task<log_result<>> Segment::index_recovered_batch(const RecordBatchHeader& batch, uint32_t position,
                                                  const LogConfig& config) {
  index_batch(batch, position, config.index_interval_bytes);
  if (offset_index_.file().should_write() || time_index_.file().should_write())
    MOLDAU_CO_CHECK(co_await write_indexes(0));
  co_return log_result<>{};
}

task<log_result<>> Segment::finish_recovery() {
  time_index_.maybe_append(*max_timestamp_);
  bytes_since_index_entry_ = 0;
  MOLDAU_CO_CHECK(co_await time_index_.file().trim(path(FileKind::time_index)));
  MOLDAU_CO_CHECK(co_await offset_index_.file().trim(path(FileKind::offset_index)));
  co_return log_result<>{};
}

task<log_result<Segment::ResumePoint>> Segment::resume_indexes() {
  MOLDAU_CO_CHECK(co_await offset_index_.load_after_crash(path(FileKind::offset_index)));
  MOLDAU_CO_TRY(const OffsetPosition last, co_await offset_index_.last_entry(path(FileKind::offset_index)));
  std::optional<RecordBatchHeader> batch;
  if (offset_index_.entries() > 0) {
    MOLDAU_CO_TRY(batch, co_await header_at(last.position));
  }
  bool is_valid = batch && batch->last_offset() == last.offset;
  if (is_valid) {
    // The time index is written before the offset index, so it is complete up to this batch.
    MOLDAU_CO_CHECK(co_await time_index_.load_after_crash(path(FileKind::time_index)));
    if (time_index_.last_entry().offset > last.offset)
      MOLDAU_CO_CHECK(co_await time_index_.truncate_to(path(FileKind::time_index), last.offset + 1));
    is_valid = time_index_.last_entry().timestamp_ms >= batch->max_timestamp_ms;
  }
  if (!is_valid) {
    offset_index_.start_empty();
    time_index_.start_empty();
    max_timestamp_ = TimestampOffset{-1, base_offset_};
    co_return ResumePoint{base_offset_, 0};
  }
  max_timestamp_ = time_index_.last_entry();
  co_return ResumePoint{batch->base_offset, last.position};
}

task<log_result<>> Segment::load_indexes() {
  MOLDAU_CO_CHECK(co_await ensure_offset_index());
  co_return co_await ensure_time_index();
}

}  // namespace moldau::storage
