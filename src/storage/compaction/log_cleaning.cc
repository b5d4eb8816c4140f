#include "storage/compaction/log_cleaning.h"

#include "base/assert.h"
#include "base/log.h"
#include "storage/compaction/offset_map_builder.h"
#include "storage/compaction/segment_groups.h"
#include "storage/log/log_integrity.h"
#include "storage/log/log_swap.h"
#include "storage/segment/segment_reader.h"
#include "storage/segment/segment_verification.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

namespace {

constexpr size_t max_chunk_output_bytes = 512 << 10;  // bounded because the output is written on the shard

LastRecords last_records_of(const ProducerState& producers) {
  LastRecords last_records;
  for (const auto& [id, entry] : producers.producers())
    last_records.emplace(id, LastRecord{entry.last_data_offset(), entry.epoch});
  return last_records;
}

log_result<> check_not_corrupt(Segment& segment) {
  if (!segment.integrity().has_corruption()) return {};
  const CorruptRange& range = segment.integrity().corrupt_ranges().front();
  return fail(Error(protocol::ErrorCode::corrupt_message, fmt::format("position {} of {} is corrupt: {}", range.begin,
                                                                      segment.path(FileKind::log), range.reason)));
}

class CleaningRound {
 public:
  CleaningRound(Log& log, CleaningRange range, const CleaningOptions& options)
      : log_(log), range_(range), options_(options), map_(make_map(log, range, options)) {}

  task<log_result<CleaningResult>> run() {
    MOLDAU_CO_TRY(const bool is_built, co_await build_map());
    if (!is_built) co_return std::move(result_);
    result_.map_utilization = map_.utilization();
    const Offset end = map_.latest_offset() + 1;
    rules_ = make_rules();
    MOLDAU_CO_TRY(const int64_t legacy_horizon_ms, co_await find_legacy_horizon());
    legacy_horizon_ms_ = legacy_horizon_ms;
    const std::vector<SegmentPtr> segments = log_.segments_between(Offset(0), end);
    MOLDAU_CO_TRY(const std::vector<size_t> groups, co_await group(segments));
    CleanedTransactions transactions;
    auto group_begin = segments.begin();
    for (const size_t count : groups) {
      MOLDAU_CO_TRY(const bool is_swapped,
                    co_await clean_group({group_begin, group_begin + static_cast<ptrdiff_t>(count)}, transactions));
      if (!is_swapped) co_return std::move(result_);
      group_begin += static_cast<ptrdiff_t>(count);
    }
    result_.is_finished = true;
    result_.next_dirty_offset = end;
    co_return std::move(result_);
  }

 private:
  static OffsetMap make_map(Log& log, const CleaningRange& range, const CleaningOptions& options) {
    const auto max_key_count =
        static_cast<uint64_t>(std::max<int64_t>(range.first_uncleanable_offset - range.first_dirty_offset, 0));
    runtime::Environment& environment = log.environment();
    return OffsetMap(options.offset_map, max_key_count, KeyHasher{environment.random(), environment.random()});
  }

  [[nodiscard]] DecompressionLimits decompression_limits() const {
    return {log_.config().max_decompressed_message_bytes, log_.environment().memory_plan().max_batch_bytes};
  }

  [[nodiscard]] CleaningRules make_rules() const {
    const LogConfig& config = log_.config();
    CleaningRules rules;
    rules.now_ms = log_.expiry_now_ms();
    rules.delete_retention_ms = config.delete_retention_ms;
    rules.upper_bound = range_.first_uncleanable_offset;
    rules.levels = {config.gzip_level, config.lz4_level, config.zstd_level};
    rules.limits = decompression_limits();
    return rules;
  }

  // Tombstones with magic 0 and 1 expire by the age of their segment relative to the last clean segment.
  task<log_result<int64_t>> find_legacy_horizon() {
    const std::vector<SegmentPtr> clean_segments = log_.segments_between(Offset(0), range_.first_dirty_offset);
    if (clean_segments.empty() || clean_segments.front()->base_offset() >= range_.first_dirty_offset) co_return 0;
    MOLDAU_CO_TRY(const int64_t modified_ms, co_await clean_segments.back()->modified_ms());
    co_return modified_ms - rules_.delete_retention_ms;
  }

  [[nodiscard]] bool should_stop() const {
    return log_.is_offline() || log_.truncation_count() != range_.truncation_count ||
           (options_.should_stop && options_.should_stop());
  }
  task<void> throttle(uint64_t bytes) {
    if (options_.throttle && bytes > 0) co_await options_.throttle(bytes);
  }

  // Reads `segment` from `position` and passes its batches to `visit`, which runs off the shard. The work is split into
  // chunks: a chunk ends after chunk_bytes or when `should_yield()` is true, and then `after_chunk(bytes)` runs on the
  // shard. Returns false if the cleaning round must abort.
  template <class Visit, class ShouldYield, class AfterChunk>
  task<log_result<bool>> for_each_batch(SegmentPtr segment, uint32_t position, Visit visit, ShouldYield should_yield,
                                        AfterChunk after_chunk) {
    MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
    SegmentReader reader(std::move(file), position, segment->size_bytes(), options_.io_buffer_bytes);
    while (true) {
      if (should_stop()) co_return false;
      log_result<uint64_t> bytes_read;
      co_await log_.environment().run_off_shard([&] {
        bytes_read =
            reader.read_batches(visit, [&](uint64_t bytes) { return bytes >= options_.chunk_bytes || should_yield(); });
      });
      MOLDAU_CO_TRY(const uint64_t bytes, std::move(bytes_read));
      if (bytes == 0) co_return true;
      co_await throttle(bytes);
      MOLDAU_CO_TRY(const bool should_continue, co_await after_chunk(bytes));
      if (!should_continue) co_return true;
    }
  }

  task<log_result<bool>> build_map() {
    const std::vector<SegmentPtr> dirty_segments =
        log_.segments_between(range_.first_dirty_offset, range_.first_uncleanable_offset);
    CleanedTransactions transactions;
    MOLDAU_CO_TRY(const auto aborted, co_await log_.aborted_transactions_between(range_.first_dirty_offset,
                                                                                 range_.first_uncleanable_offset));
    transactions.add_aborted(aborted);
    OffsetMapBuilder builder(map_, transactions, range_.first_dirty_offset, decompression_limits());
    bool is_full = false;
    const auto visit = [&](ByteView batch) -> log_result<bool> {
      MOLDAU_TRY(const bool has_capacity, builder.add_batch(batch));
      is_full = !has_capacity;
      return has_capacity;
    };
    const auto after_chunk = [&](uint64_t bytes) {
      result_.map_bytes_read += bytes;
      return runtime::ready(log_result<bool>(!is_full));
    };
    for (size_t i = 0; i < dirty_segments.size() && !is_full; ++i) {
      MOLDAU_CO_TRY(const uint32_t position,
                    co_await dirty_segments[i]->scan_start_position(range_.first_dirty_offset));
      MOLDAU_CO_TRY(const bool should_continue,
                    co_await for_each_batch(dirty_segments[i], position, visit, [] { return false; }, after_chunk));
      if (!should_continue) co_return false;
      const Offset end =
          i + 1 < dirty_segments.size() ? dirty_segments[i + 1]->base_offset() : range_.first_uncleanable_offset;
      if (!is_full) map_.set_latest_offset(end - 1);
    }
    co_return true;
  }

  task<log_result<std::vector<size_t>>> group(std::vector<SegmentPtr> segments) {
    std::vector<SegmentSizes> sizes;
    for (const SegmentPtr& segment : segments) {
      MOLDAU_CO_TRY(const Segment::IndexSizes indexes, co_await segment->index_sizes());
      sizes.push_back({segment->base_offset(), segment->size_bytes(), indexes.offset_bytes, indexes.time_bytes});
    }
    const LogConfig& config = log_.config();
    co_return group_segments(sizes,
                             {config.segment_bytes, config.segment_index_bytes, range_.first_uncleanable_offset});
  }

  // Cleans a group of segments into one segment and swaps it in. Returns false, leaving the group unchanged, if the
  // cleaning round must abort.
  task<log_result<bool>> clean_group(std::vector<SegmentPtr> group, CleanedTransactions& transactions) {
    MOLDAU_CO_TRY(SegmentPtr output, co_await LogSwap::create_cleaned_segment(log_, group.front()->base_offset()));
    auto is_written = co_await write_output(group, *output, transactions);
    // A reader or the scrubber may have found corruption in the meantime, which the cleaned segment would mask.
    for (const SegmentPtr& source : group)
      if (auto intact = check_not_corrupt(*source); !intact) is_written = fail(std::move(intact.error()));
    if (!is_written || !*is_written) {
      co_await LogSwap::discard_cleaned_segment(log_, std::move(output));
      co_return is_written;
    }
    co_return co_await LogSwap::replace_segments(log_, std::move(output), std::move(group));
  }

  task<log_result<bool>> write_output(const std::vector<SegmentPtr>& group, Segment& output,
                                      CleanedTransactions& transactions) {
    const LastRecords last_records = last_records_of(log_.producers());
    BatchFilter filter(rules_, map_, last_records, transactions);
    FilteredBatches retained;
    const auto visit = [&](ByteView batch) -> log_result<bool> {
      MOLDAU_CHECK(filter.filter(batch, retained));
      return true;
    };
    for (size_t i = 0; i < group.size(); ++i) {
      Offset end;
      if (i + 1 < group.size()) {
        end = group[i + 1]->base_offset();
      } else {
        MOLDAU_CO_TRY(end, co_await group[i]->read_next_offset());
      }
      MOLDAU_CO_TRY(const auto aborted, co_await log_.aborted_transactions_between(group[i]->base_offset(), end));
      transactions.add_aborted(aborted);
      MOLDAU_CO_TRY(const int64_t modified_ms, co_await group[i]->modified_ms());
      rules_.keeps_legacy_tombstones = modified_ms > legacy_horizon_ms_;
      const auto should_yield = [&] { return retained.bytes.size() >= max_chunk_output_bytes; };
      const auto after_chunk = [&](uint64_t) { return write_retained(output, retained, transactions); };
      MOLDAU_CO_TRY(const bool should_continue, co_await for_each_batch(group[i], 0, visit, should_yield, after_chunk));
      if (!should_continue) co_return false;
    }
    result_.counts += filter.counts();
    co_return true;
  }

  task<log_result<bool>> write_retained(Segment& output, FilteredBatches& retained, CleanedTransactions& transactions) {
    if (!retained.headers.empty()) {
      const Offset last_offset = retained.headers.back().last_offset();
      if (!output.can_index_offset(last_offset))
        co_return fail(Error(protocol::ErrorCode::corrupt_message,
                             fmt::format("index offset overflow: offset {} is too far from segment base offset {}",
                                         last_offset, output.base_offset())));
      const ByteView parts[] = {retained.bytes};
      MOLDAU_CO_CHECK(co_await output.append(parts, retained.headers, log_.config()));
      co_await throttle(retained.bytes.size());
      retained.clear();
    }
    for (const AbortedTransaction& aborted : transactions.drain_retained_aborted())
      co_await output.append_aborted(aborted);
    co_return true;
  }

  Log& log_;
  CleaningRange range_;
  const CleaningOptions& options_;
  OffsetMap map_;
  CleaningRules rules_;
  int64_t legacy_horizon_ms_ = 0;
  CleaningResult result_;
};

}  // namespace

// Verifies the source segments before cleaning. Otherwise a corrupt base offset or leader epoch would be copied into
// the cleaned segment, where it would look valid forever.
static task<log_result<>> verify_sources(Log& log, Offset end, const CleaningOptions& options) {
  for (const SegmentPtr& segment : log.segments_between(Offset(0), end)) {
    MOLDAU_CO_CHECK(co_await segment->log_file());
    (void)segment->invalidate_stale_verification(log.environment().wall_clock_ms());
    // An empty segment file has no bytes to verify, but still needs a check, because it may be empty due to data loss.
    const bool is_unverified = segment->size_bytes() == 0 && !segment->integrity().is_fully_scanned();
    if (is_unverified || segment->was_appended_to() || !segment->integrity().is_verified(0, segment->size_bytes()))
      MOLDAU_CO_CHECK(co_await LogIntegrity::verify_segment(
          log, segment, {.throttle = options.throttle, .should_stop = options.should_stop}));
    MOLDAU_CO_CHECK(check_not_corrupt(*segment));
  }
  co_return log_result<>{};
}

task<log_result<CleaningResult>> clean_log(Log& log, CleaningRange range, const CleaningOptions& options) {
  MOLDAU_ASSERT(range.first_dirty_offset <= range.first_uncleanable_offset);
  MOLDAU_ASSERT_MSG(options.offset_map.max_keys() >= 1, "the offset map must have capacity for at least one key");
  if (range.first_dirty_offset == range.first_uncleanable_offset)
    co_return CleaningResult{.is_finished = true, .next_dirty_offset = range.first_dirty_offset};
  // The records that justify a deletion (a newer record for the key, or a transaction marker) must be durable first.
  // Otherwise the cleaner could delete a key's durable old value, and a power loss could then lose the new one.
  MOLDAU_CO_CHECK(co_await log.sync_records());
  MOLDAU_CO_CHECK(co_await verify_sources(log, range.first_uncleanable_offset, options));
  CleaningRound round(log, range, options);
  co_return co_await round.run();
}

}  // namespace moldau::storage
