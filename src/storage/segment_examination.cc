#include "storage/segment_examination.h"

#include <algorithm>
#include <cerrno>

#include "base/mutant.h"
#include "protocol/legacy_batch.h"
#include "storage/batch_check.h"
#include "storage/index_check.h"

namespace moldau::storage {

using protocol::RecordBatchHeader;
using runtime::FilePtr;
using runtime::task;

namespace {

constexpr uint64_t page_bytes = 4096;

class Walk {
 public:
  Walk(runtime::Environment& environment, SegmentPtr segment, Offset limit, const ExaminationTerms& terms)
      : environment_(environment),
        segment_(std::move(segment)),
        limit_(limit),
        terms_(terms),
        expected_(segment_->layout()),
        next_(segment_->base_offset()) {
    found_.layout = SegmentLayout::of_empty(next_);
    found_.size_bytes = segment_->size_bytes();
  }

  task<log_result<Examination>> run(bool is_active) {
    MOLDAU_CO_TRY(file_, co_await segment_->log_file());
    Bytes offsets, times, transactions;
    if (!is_active) {
      MOLDAU_CO_TRY(offsets, co_await index_bytes(FileKind::offset_index));
      MOLDAU_CO_TRY(times, co_await index_bytes(FileKind::time_index));
      MOLDAU_CO_TRY(transactions, co_await index_bytes(FileKind::transaction_index));
    }
    if (terms_.indexes_have_room) {
      offsets.resize(without_room(offsets, OffsetIndex::entry_size).size());
      times.resize(without_room(times, TimeIndex::entry_size).size());
    }
    IndexCheck indexes(segment_->base_offset(), std::move(offsets), std::move(times));
    uint64_t position = 0;
    if (MOLDAU_MUTANT("scrubber-skips-first-batch")) {
      if (auto first = co_await segment_->find(segment_->base_offset()); first && *first) {
        position = (*first)->size_bytes;
        next_ = (*first)->last_offset + 1;
      }
    }
    while (position < found_.size_bytes) {
      BatchCheck check({.begin = position,
                        .stop = found_.size_bytes,
                        .size = found_.size_bytes,
                        .least = next_,
                        .limit = limit_,
                        .epochs = expected_.is_dense ? &terms_.epochs : nullptr},
                       [&](const RecordBatchHeader& batch, uint64_t at) {
                         indexes.take(batch, at);
                         note_layout(batch, static_cast<uint32_t>(at));
                       });
      MOLDAU_CO_TRY(const bool goes_on, co_await feed(check));
      if (!goes_on) co_return std::move(found_);
      next_ = check.next_offset();
      if (!check.is_damaged()) break;
      MOLDAU_CO_TRY(const std::optional<Place> place, co_await find_next(check));
      if (is_stopped_) co_return std::move(found_);
      const Place after = place.value_or(Place{found_.size_bytes, limit_});
      found_.damage.push_back({static_cast<uint32_t>(check.sound_end()), static_cast<uint32_t>(after.position), next_,
                               std::max(after.first_offset, next_), check.damage()});
      position = after.position;
      next_ = std::max(after.first_offset, next_);
    }
    found_.end_offset = next_;
    if (const auto lost = indexes.lost_offset(found_.size_bytes, next_, limit_))
      found_.damage.push_back({found_.size_bytes, found_.size_bytes, next_, limit_,
                               fmt::format("the end of the file is missing: an index refers to offset {}", *lost)});
    compare_layout(is_active);
    if (!is_active) {
      indexes.finish(found_.damage, next_, limit_);
      if (found_.offset_index_fault.empty()) found_.offset_index_fault = indexes.offset_index_fault();
      if (found_.time_index_fault.empty()) found_.time_index_fault = indexes.time_index_fault();
      if (found_.transaction_index_fault.empty())
        found_.transaction_index_fault = transaction_index_fault(transactions, segment_->base_offset(), limit_);
    }
    found_.is_finished = true;
    co_return std::move(found_);
  }

 private:
  struct Place {
    uint64_t position = 0;
    Offset first_offset;
  };

  void note_layout(const RecordBatchHeader& batch, uint32_t at) {
    found_.layout.add(batch);
    const LeaderEpoch epoch = terms_.epochs.epoch_of(batch.last_offset()).value_or(batch.leader_epoch);
    if (epoch == batch.leader_epoch) return;
    found_.layout.is_dense = false;
    // Legacy batches and batches up-converted from them have no leader epoch. A bit flip cannot turn an epoch into -1.
    if (batch.leader_epoch != no_leader_epoch && ++deviations_ == 1)
      first_deviation_ = {at, at + static_cast<uint32_t>(batch.size_bytes()), batch.base_offset, batch.next_offset(),
                          fmt::format("a batch with leader epoch {} instead of {}", batch.leader_epoch, epoch)};
  }

  void compare_layout(bool is_active) {
    const uint32_t size = found_.size_bytes;
    const bool has_its_end =
        next_ >= expected_.end_offset || (!found_.damage.empty() && found_.damage.back().end == size);
    const bool has_other_headers = expected_.header_crc != 0 && expected_.header_crc != found_.layout.header_crc;
    // An externally resized file may have been replaced entirely, so even the batches before the corruption cannot be
    // trusted.
    const std::optional<runtime::FileStamp> stamp = file_->stamp();
    if (segment_->was_replaced() && stamp && (stamp->size_bytes < size || (stamp->size_bytes > size && !is_active)) &&
        has_other_headers)
      found_.damage.clear();
    // A single mismatch indicates a corrupt batch. A wrong epoch history, as in a log copied from another cluster,
    // would cause many.
    if (found_.damage.empty() && expected_.header_crc == 0 && deviations_ == 1 &&
        !MOLDAU_MUTANT("epochs-believed-without-manifest"))
      found_.damage.push_back(first_deviation_);
    // With offset gaps, there is no way to tell which batch changed, so quarantine the whole segment.
    if (found_.damage.empty() && (has_its_end || !expected_.is_dense) && has_other_headers &&
        !MOLDAU_MUTANT("compacted-headers-believed"))
      found_.damage.push_back(
          {0, size, segment_->base_offset(), limit_, "the batch headers differ from those originally written"});
    else if (!has_its_end && next_ < limit_)
      found_.damage.push_back({size, size, next_, std::min(expected_.end_offset, limit_), "the records are missing"});
  }

  std::string& fault_of(FileKind kind) {
    if (kind == FileKind::offset_index) return found_.offset_index_fault;
    return kind == FileKind::time_index ? found_.time_index_fault : found_.transaction_index_fault;
  }

  task<log_result<Bytes>> index_bytes(FileKind kind) {
    auto bytes = co_await runtime::read_file(environment_.files(), segment_->path(kind));
    if (bytes) co_return std::move(*bytes);
    const int number = bytes.error().error_number;
    if (number != ENOENT && number != EIO) co_return fail(Error(bytes.error()));
    const bool is_needed = found_.size_bytes > 0 && kind != FileKind::transaction_index;
    if (is_needed || number == EIO) fault_of(kind) = number == ENOENT ? "it is missing" : bytes.error().message();
    co_return Bytes{};
  }

  // Applies the throttle. Returns false if verification was canceled.
  task<bool> may_read(uint64_t bytes) {
    is_stopped_ = terms_.should_stop && terms_.should_stop();
    if (is_stopped_) co_return false;
    if (terms_.throttle) co_await terms_.throttle(bytes);
    found_.bytes_read += bytes;
    co_return true;
  }

  // Reads into block_. On EIO, reads the pages before the unreadable one. Returns 0 at end of file or if no page is
  // readable.
  task<log_result<size_t>> read_block(uint64_t at, uint64_t wanted) {
    block_.resize(wanted);
    is_unreadable_ = false;
    auto got = terms_.leaves_cache ? co_await file_->read_once_at(at, block_) : co_await file_->read_at(at, block_);
    if (got) co_return *got;
    if (got.error().error_number != EIO) co_return fail(Error(got.error()));
    uint64_t done = 0;
    while (done < wanted) {
      const uint64_t part = std::min(wanted - done, page_bytes - (at + done) % page_bytes);
      const auto piece = co_await file_->read_at(at + done, MutableByteView(block_).subspan(done, part));
      if (!piece || *piece < part) break;
      done += part;
    }
    is_unreadable_ = true;
    co_return done;
  }

  // Feeds `check` until it is done or detects corruption. Returns false if verification was canceled.
  task<log_result<bool>> feed(BatchCheck& check) {
    bool wants_more = true;
    while (wants_more) {
      const uint64_t at = check.taken_end();
      const uint64_t wanted = std::min<uint64_t>(terms_.block_bytes, found_.size_bytes - at);
      if (wanted == 0) break;
      if (!co_await may_read(wanted)) co_return false;
      MOLDAU_CO_TRY(const size_t got, co_await read_block(at, wanted));
      if (got == 0 && is_unreadable_) check.fail("disk read error");
      if (got == 0) break;
      co_await environment_.run_off_shard([&] { wants_more = check.take(ByteView(block_).first(got)); });
    }
    check.finish();
    co_return true;
  }

  // Finds the first intact batch after the corruption. Returns null if the segment has none.
  task<log_result<std::optional<Place>>> find_next(const BatchCheck& check) {
    if (MOLDAU_MUTANT("quarantine-forgets-end")) co_return std::optional<Place>{};
    const uint64_t begin = check.sound_end();
    // If only the payload is corrupt, the batch length still points to the next batch.
    if (const auto& claimed = check.claimed(); claimed && begin + claimed->size_bytes() < found_.size_bytes) {
      const uint64_t end = begin + claimed->size_bytes();
      MOLDAU_CO_TRY(const auto following, co_await batch_at(end, false));
      if (following && (claimed->magic < 2 || following->first_offset == claimed->next_offset())) co_return following;
    }
    // Bound the search, so that nested batch-like byte patterns cannot keep it running indefinitely.
    const uint64_t most_bytes = found_.bytes_read + 8 * uint64_t{found_.size_bytes} + (64U << 20);
    for (uint64_t from = begin + 1; from < found_.size_bytes && found_.bytes_read < most_bytes;) {
      MOLDAU_CO_TRY(const std::optional<uint64_t> candidate, co_await find_front(from));
      if (!candidate) break;
      MOLDAU_CO_TRY(const auto place, co_await batch_at(*candidate, true));
      if (place) co_return place;
      if (is_stopped_) break;
      from = *candidate + 1;
    }
    co_return std::optional<Place>{};
  }

  [[nodiscard]] bool may_begin_batch(const std::byte* at, uint64_t position) const {
    const auto offset = load_be<int64_t>(at);
    if (offset < next_.value() || offset >= limit_.value()) return false;
    const auto length = load_be<int32_t>(at + 8);
    const auto magic = load_be<int8_t>(at + 16);
    return length >= 14 && magic >= 0 && magic <= 2 &&
           position + protocol::batch_overhead_bytes + static_cast<uint32_t>(length) <= found_.size_bytes;
  }

  // Returns the first position at or after `from` that could start a batch header.
  task<log_result<std::optional<uint64_t>>> find_front(uint64_t from) {
    while (from + protocol::batch_up_to_magic_bytes <= found_.size_bytes) {
      const uint64_t wanted = std::min<uint64_t>(terms_.block_bytes, found_.size_bytes - from);
      if (!co_await may_read(wanted)) co_return std::optional<uint64_t>{};
      MOLDAU_CO_TRY(const size_t got, co_await read_block(from, wanted));
      if (got < protocol::batch_up_to_magic_bytes && is_unreadable_) {
        from = ((from + got) / page_bytes + 1) * page_bytes;
        continue;
      }
      if (got < protocol::batch_up_to_magic_bytes) co_return std::optional<uint64_t>{};
      const size_t last = got - protocol::batch_up_to_magic_bytes;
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
  task<log_result<std::optional<Place>>> batch_at(uint64_t position, bool needs_follower) {
    std::optional<RecordBatchHeader> batch;
    BatchCheck check(
        {.begin = position, .stop = position + 1, .size = found_.size_bytes, .least = next_, .limit = limit_},
        [&](const RecordBatchHeader& header, uint64_t) { batch = header; });
    MOLDAU_CO_TRY(const bool goes_on, co_await feed(check));
    if (!goes_on || !batch || (needs_follower && check.is_damaged())) co_return std::optional<Place>{};
    Place place{position, batch->base_offset};
    if (batch->magic < 2) {
      Bytes bytes(batch->size_bytes());
      MOLDAU_CO_TRY(const size_t got, co_await file_->read_at(position, bytes));
      if (got < bytes.size()) co_return std::optional<Place>{};
      if (const auto first = protocol::first_offset_in_any_magic(bytes)) place.first_offset = std::max(*first, next_);
    }
    co_return place;
  }

  runtime::Environment& environment_;
  SegmentPtr segment_;
  Offset limit_;
  const ExaminationTerms& terms_;
  FilePtr file_;
  SegmentLayout expected_;
  Offset next_;
  Bytes block_;
  bool is_stopped_ = false;
  bool is_unreadable_ = false;  // the last read_block() stopped at an unreadable page
  Examination found_;
  size_t deviations_ = 0;  // batches that do not match the leader epoch history
  DamagedRange first_deviation_;
};

}  // namespace

task<log_result<Examination>> examine_segment(runtime::Environment& environment, SegmentPtr segment, Offset limit,
                                              bool is_active, const ExaminationTerms& terms) {
  Walk walk(environment, std::move(segment), limit, terms);
  co_return co_await walk.run(is_active);
}

}  // namespace moldau::storage
