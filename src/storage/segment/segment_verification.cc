#include "storage/segment/segment_verification.h"

#include <algorithm>
#include <cerrno>

#include "protocol/legacy_batch.h"
#include "storage/batch_verifier.h"
#include "storage/segment/index_verifier.h"

namespace moldau::storage {

using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint64_t page_bytes = 4096;

class SegmentVerifier {
 public:
  SegmentVerifier(runtime::Environment& environment, SegmentPtr segment, Offset limit,
                  const SegmentVerificationOptions& options)
      : environment_(environment),
        segment_(std::move(segment)),
        offset_limit_(limit),
        options_(options),
        expected_layout_(segment_->layout()),
        next_offset_(segment_->base_offset()) {
    result_.layout = SegmentLayout::for_empty_segment(next_offset_);
    result_.size_bytes = segment_->size_bytes();
  }

  task<log_result<SegmentVerificationResult>> run(bool is_active) {
    MOLDAU_CO_TRY(file_, co_await segment_->log_file());
    Bytes offset_index, time_index, transaction_index;
    if (!is_active) {
      MOLDAU_CO_TRY(offset_index, co_await read_index_file(FileKind::offset_index));
      MOLDAU_CO_TRY(time_index, co_await read_index_file(FileKind::time_index));
      MOLDAU_CO_TRY(transaction_index, co_await read_index_file(FileKind::transaction_index));
    }
    if (options_.indexes_are_preallocated) {
      offset_index.resize(without_preallocation(offset_index, OffsetIndex::entry_size).size());
      time_index.resize(without_preallocation(time_index, TimeIndex::entry_size).size());
    }
    IndexVerifier index_verifier(segment_->base_offset(), std::move(offset_index), std::move(time_index));
    uint64_t position = 0;
    while (position < result_.size_bytes) {
      BatchVerifier batch_verifier({.start_position = position,
                                    .stop_position = result_.size_bytes,
                                    .file_size = result_.size_bytes,
                                    .min_offset = next_offset_,
                                    .offset_limit = offset_limit_,
                                    .epochs = expected_layout_.is_dense ? &options_.epochs : nullptr},
                                   [&](const RecordBatchHeader& batch, uint64_t at) {
                                     index_verifier.add_batch(batch, at);
                                     record_layout(batch, static_cast<uint32_t>(at));
                                   });
      MOLDAU_CO_TRY(const bool should_continue, co_await feed(batch_verifier));
      if (!should_continue) co_return std::move(result_);
      next_offset_ = batch_verifier.next_offset();
      if (!batch_verifier.is_corrupt()) break;
      MOLDAU_CO_TRY(const std::optional<BatchStart> start, co_await find_next_intact_batch(batch_verifier));
      if (is_canceled_) co_return std::move(result_);
      const BatchStart resume_point = start.value_or(BatchStart{result_.size_bytes, offset_limit_});
      result_.corrupt_ranges.push_back(
          {static_cast<uint32_t>(batch_verifier.valid_end()), static_cast<uint32_t>(resume_point.position),
           next_offset_, std::max(resume_point.first_offset, next_offset_), batch_verifier.corruption()});
      position = resume_point.position;
      next_offset_ = std::max(resume_point.first_offset, next_offset_);
    }
    result_.end_offset = next_offset_;
    if (const auto lost = index_verifier.find_lost_offset(result_.size_bytes, next_offset_, offset_limit_))
      result_.corrupt_ranges.push_back(
          {result_.size_bytes, result_.size_bytes, next_offset_, offset_limit_,
           fmt::format("the end of the file is missing: an index refers to offset {}", *lost)});
    compare_layout(is_active);
    if (!is_active) {
      index_verifier.finish(result_.corrupt_ranges, next_offset_, offset_limit_);
      if (result_.offset_index_error.empty()) result_.offset_index_error = index_verifier.offset_index_error();
      if (result_.time_index_error.empty()) result_.time_index_error = index_verifier.time_index_error();
      if (result_.transaction_index_error.empty())
        result_.transaction_index_error =
            transaction_index_error(transaction_index, segment_->base_offset(), offset_limit_);
    }
    result_.is_finished = true;
    co_return std::move(result_);
  }

 private:
  struct BatchStart {
    uint64_t position = 0;
    Offset first_offset;
  };

  void record_layout(const RecordBatchHeader& batch, uint32_t at) {
    result_.layout.add(batch);
    const LeaderEpoch epoch = options_.epochs.epoch_of(batch.last_offset()).value_or(batch.leader_epoch);
    if (epoch == batch.leader_epoch) return;
    result_.layout.is_dense = false;
    // Ignore batches without a leader epoch, i.e. legacy batches and batches up-converted from them. This cannot hide a
    // bit flip, which would not turn an epoch into -1.
    if (batch.leader_epoch != no_leader_epoch && ++epoch_mismatches_ == 1)
      first_epoch_mismatch_ = {at, at + static_cast<uint32_t>(batch.size_bytes()), batch.base_offset,
                               batch.next_offset(),
                               fmt::format("a batch with leader epoch {} instead of {}", batch.leader_epoch, epoch)};
  }

  void compare_layout(bool is_active) {
    const uint32_t size = result_.size_bytes;
    const bool reaches_expected_end = next_offset_ >= expected_layout_.end_offset ||
                                      (!result_.corrupt_ranges.empty() && result_.corrupt_ranges.back().end == size);
    const bool has_header_mismatch =
        expected_layout_.header_crc != 0 && expected_layout_.header_crc != result_.layout.header_crc;
    // An externally resized file may have been replaced entirely, so even the batches before the corruption cannot be
    // trusted.
    const std::optional<runtime::FileStamp> stamp = file_->stamp();
    if (segment_->may_have_been_replaced() && stamp &&
        (stamp->size_bytes < size || (stamp->size_bytes > size && !is_active)) && has_header_mismatch)
      result_.corrupt_ranges.clear();
    // A single leader epoch mismatch indicates a corrupt batch. A wrong epoch history, as in a log copied from another
    // cluster, would cause many mismatches.
    if (result_.corrupt_ranges.empty() && expected_layout_.header_crc == 0 && epoch_mismatches_ == 1)
      result_.corrupt_ranges.push_back(first_epoch_mismatch_);
    // The header CRC shows that some batch header changed. In a segment with offset gaps there is no way to tell which
    // header, so quarantine the whole segment.
    if (result_.corrupt_ranges.empty() && (reaches_expected_end || !expected_layout_.is_dense) && has_header_mismatch)
      result_.corrupt_ranges.push_back(
          {0, size, segment_->base_offset(), offset_limit_, "the batch headers differ from those originally written"});
    else if (!reaches_expected_end && next_offset_ < offset_limit_)
      result_.corrupt_ranges.push_back(
          {size, size, next_offset_, std::min(expected_layout_.end_offset, offset_limit_), "the records are missing"});
  }

  std::string& index_error_of(FileKind kind) {
    if (kind == FileKind::offset_index) return result_.offset_index_error;
    return kind == FileKind::time_index ? result_.time_index_error : result_.transaction_index_error;
  }

  task<log_result<Bytes>> read_index_file(FileKind kind) {
    auto bytes = co_await runtime::read_file(environment_.files(), segment_->path(kind));
    if (bytes) co_return std::move(*bytes);
    const int error_number = bytes.error().error_number;
    if (error_number != ENOENT && error_number != EIO) co_return fail(Error(bytes.error()));
    const bool is_needed = result_.size_bytes > 0 && kind != FileKind::transaction_index;
    if (is_needed || error_number == EIO)
      index_error_of(kind) = error_number == ENOENT ? "the index file is missing" : bytes.error().message();
    co_return Bytes{};
  }

  // Applies the throttle. Returns false if verification was canceled.
  task<bool> throttle_read(uint64_t bytes) {
    is_canceled_ = options_.should_stop && options_.should_stop();
    if (is_canceled_) co_return false;
    if (options_.throttle) co_await options_.throttle(bytes);
    result_.bytes_read += bytes;
    co_return true;
  }

  // Reads into block_ and returns the number of bytes read. On EIO, reads only the pages before the first unreadable
  // page. Returns 0 at end of file or if the first page is unreadable.
  task<log_result<size_t>> read_block(uint64_t at, uint64_t read_size) {
    block_.resize(read_size);
    is_unreadable_ = false;
    auto bytes_read =
        options_.drops_page_cache ? co_await file_->read_once_at(at, block_) : co_await file_->read_at(at, block_);
    if (bytes_read) co_return *bytes_read;
    if (bytes_read.error().error_number != EIO) co_return fail(Error(bytes_read.error()));
    uint64_t readable_bytes = 0;
    while (readable_bytes < read_size) {
      const uint64_t chunk_bytes =
          std::min(read_size - readable_bytes, page_bytes - (at + readable_bytes) % page_bytes);
      const auto page_read =
          co_await file_->read_at(at + readable_bytes, MutableByteView(block_).subspan(readable_bytes, chunk_bytes));
      if (!page_read || *page_read < chunk_bytes) break;
      readable_bytes += chunk_bytes;
    }
    is_unreadable_ = true;
    co_return readable_bytes;
  }

  // Feeds the file to `batch_verifier` until the verifier is done or detects corruption. Returns false if verification
  // was canceled.
  task<log_result<bool>> feed(BatchVerifier& batch_verifier) {
    bool needs_more = true;
    while (needs_more) {
      const uint64_t at = batch_verifier.consumed_end();
      const uint64_t read_size = std::min<uint64_t>(options_.block_bytes, result_.size_bytes - at);
      if (read_size == 0) break;
      if (!co_await throttle_read(read_size)) co_return false;
      MOLDAU_CO_TRY(const size_t bytes_read, co_await read_block(at, read_size));
      if (bytes_read == 0 && is_unreadable_) batch_verifier.fail("disk read error");
      if (bytes_read == 0) break;
      const auto consume = [&] { needs_more = batch_verifier.consume(ByteView(block_).first(bytes_read)); };
      if (options_.is_low_priority)
        co_await environment_.run_low_priority(consume);
      else
        co_await environment_.run_off_shard(consume);
    }
    batch_verifier.finish();
    co_return true;
  }

  // Finds the first intact batch after the corruption. Returns null if the segment has none.
  task<log_result<std::optional<BatchStart>>> find_next_intact_batch(const BatchVerifier& batch_verifier) {
    const uint64_t begin = batch_verifier.valid_end();
    // If only the payload is corrupt, the batch length still points to the next batch.
    if (const auto& corrupt_header = batch_verifier.corrupt_header();
        corrupt_header && begin + corrupt_header->size_bytes() < result_.size_bytes) {
      const uint64_t end = begin + corrupt_header->size_bytes();
      MOLDAU_CO_TRY(const auto next_batch, co_await batch_at(end, false));
      if (next_batch && (corrupt_header->magic < 2 || next_batch->first_offset == corrupt_header->next_offset()))
        co_return next_batch;
    }
    // Bound the search, so that nested batch-like byte patterns cannot keep it running indefinitely.
    const uint64_t max_bytes = result_.bytes_read + 8 * uint64_t{result_.size_bytes} + (64U << 20);
    for (uint64_t from = begin + 1; from < result_.size_bytes && result_.bytes_read < max_bytes;) {
      MOLDAU_CO_TRY(const std::optional<uint64_t> candidate, co_await find_header_candidate(from));
      if (!candidate) break;
      MOLDAU_CO_TRY(const auto start, co_await batch_at(*candidate, true));
      if (start) co_return start;
      if (is_canceled_) break;
      from = *candidate + 1;
    }
    co_return std::optional<BatchStart>{};
  }

  [[nodiscard]] bool may_begin_batch(const std::byte* at, uint64_t position) const {
    const auto offset = load_be<int64_t>(at);
    if (offset < next_offset_.value() || offset >= offset_limit_.value()) return false;
    const auto length = load_be<int32_t>(at + 8);
    const auto magic = load_be<int8_t>(at + 16);
    return length >= 14 && magic >= 0 && magic <= 2 &&
           position + protocol::batch_overhead_bytes + static_cast<uint32_t>(length) <= result_.size_bytes;
  }

  // Returns the first position at or after `from` that could start a batch header.
  task<log_result<std::optional<uint64_t>>> find_header_candidate(uint64_t from) {
    while (from + protocol::batch_up_to_magic_bytes <= result_.size_bytes) {
      const uint64_t read_size = std::min<uint64_t>(options_.block_bytes, result_.size_bytes - from);
      if (!co_await throttle_read(read_size)) co_return std::optional<uint64_t>{};
      MOLDAU_CO_TRY(const size_t bytes_read, co_await read_block(from, read_size));
      if (bytes_read < protocol::batch_up_to_magic_bytes && is_unreadable_) {
        from = ((from + bytes_read) / page_bytes + 1) * page_bytes;
        continue;
      }
      if (bytes_read < protocol::batch_up_to_magic_bytes) co_return std::optional<uint64_t>{};
      const size_t last = bytes_read - protocol::batch_up_to_magic_bytes;
      std::optional<uint64_t> found;
      co_await environment_.run_off_shard([&] {
        for (size_t i = 0; i <= last && !found; ++i)
          if (may_begin_batch(block_.data() + i, from + i)) found = from + i;
      });
      if (found) co_return found;
      from += last + 1;
    }
    co_return std::optional<uint64_t>{};
  }

  // Checks for an intact batch at `position`. With `needs_successor`, another batch header or the end of the file must
  // follow it.
  task<log_result<std::optional<BatchStart>>> batch_at(uint64_t position, bool needs_successor) {
    std::optional<RecordBatchHeader> batch;
    BatchVerifier batch_verifier({.start_position = position,
                                  .stop_position = position + 1,
                                  .file_size = result_.size_bytes,
                                  .min_offset = next_offset_,
                                  .offset_limit = offset_limit_},
                                 [&](const RecordBatchHeader& header, uint64_t) { batch = header; });
    MOLDAU_CO_TRY(const bool should_continue, co_await feed(batch_verifier));
    if (!should_continue || !batch || (needs_successor && batch_verifier.is_corrupt()))
      co_return std::optional<BatchStart>{};
    BatchStart start{position, batch->base_offset};
    if (batch->magic < 2) {
      Bytes bytes(batch->size_bytes());
      MOLDAU_CO_TRY(const size_t bytes_read, co_await file_->read_at(position, bytes));
      if (bytes_read < bytes.size()) co_return std::optional<BatchStart>{};
      if (const auto first = protocol::first_offset_any_magic(bytes))
        start.first_offset = std::max(*first, next_offset_);
    }
    co_return start;
  }

  runtime::Environment& environment_;
  SegmentPtr segment_;
  Offset offset_limit_;
  const SegmentVerificationOptions& options_;
  FilePtr file_;
  SegmentLayout expected_layout_;
  Offset next_offset_;
  Bytes block_;
  bool is_canceled_ = false;
  bool is_unreadable_ = false;  // the last read_block() stopped at an unreadable page
  SegmentVerificationResult result_;
  size_t epoch_mismatches_ = 0;  // batches that do not match the leader epoch history
  CorruptRange first_epoch_mismatch_;
};

}  // namespace

task<log_result<SegmentVerificationResult>> verify_full_segment(runtime::Environment& environment, SegmentPtr segment,
                                                                Offset limit, bool is_active,
                                                                const SegmentVerificationOptions& options) {
  SegmentVerifier verifier(environment, std::move(segment), limit, options);
  co_return co_await verifier.run(is_active);
}

}  // namespace moldau::storage
