#include "storage/log/count_records.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "protocol/record_timestamp_iterator.h"
#include "storage/batch_scanner.h"

namespace moldau::storage {

namespace {

using protocol::RecordBatchHeader;
using runtime::task;

constexpr int64_t census_sample_bytes = 128 << 10;
constexpr int64_t census_min_read_bytes = 4 << 10;
constexpr int64_t census_max_read_bytes = 1 << 20;

// Reads the batch headers of a range once, in order.
class CountingScan {
 public:
  CountingScan(Log& log, Offset from, Offset to, CountingBudget& budget)
      : position(from), log_(log), to_(to), budget_(budget) {
    // Taken before the aborted ones, so that a transaction that ends in between is not mistaken for a committed one.
    if (log.last_stable_offset() < to)
      for (const ActiveProducer& producer : log.active_producers())
        if (producer.transaction_start_offset != no_offset)
          hidden_[{producer.producer_id, Offset(INT64_MAX)}] = producer.transaction_start_offset;
  }

  // Reads until the end of the range, or for about `max_bytes`; with `stops_at_first`, only up to the first record.
  task<log_result<>> run(int64_t max_bytes, bool stops_at_first) {
    stops_at_first_ = stops_at_first;
    for (int64_t step = census_min_read_bytes; bytes < max_bytes && !is_done();
         step = std::min(step * 4, census_max_read_bytes)) {
      const auto read_bytes = static_cast<uint32_t>(std::clamp(max_bytes - bytes, census_min_read_bytes, step));
      MOLDAU_CO_TRY(const ReadInfo read, co_await log_.read(position, read_bytes, true, ReadIsolation::log_end));
      if (read.file == nullptr) position = to_;
      if (read.file == nullptr) break;
      const Offset before = position;
      budget_ -= std::max<int64_t>(read.size_bytes, census_min_read_bytes);
      BatchScanner scanner(read.file, read.position, read.position + read.size_bytes);
      MOLDAU_FOR_EACH_BATCH (scanner) {
        MOLDAU_CO_CHECK(co_await add(scanner.header(), *read.file, scanner.position()));
        if (is_done()) break;
      }
      if (position == before) co_return fail(Error(protocol::ErrorCode::corrupt_message, scanner.corruption()));
      if (runtime::Shard::current_or_null() != nullptr && runtime::Shard::current().should_yield())
        co_await runtime::yield();
    }
    co_return log_result<>{};
  }

  [[nodiscard]] bool is_done() const { return position >= to_ || (stops_at_first_ && records > 0); }

  Offset position;  // everything below has been read
  int64_t bytes = 0;
  int64_t records = 0;
  bool is_plain = true;
  OffsetLookupResult first;  // without a record, only the timestamp of the last batch

 private:
  task<log_result<>> add(const RecordBatchHeader& batch, runtime::File& file, uint64_t file_position) {
    // The header of a compressed v0 or v1 message has only its last offset.
    const Offset begin = batch.magic < 2 ? position : std::max(position, batch.base_offset);
    const Offset end = std::min(to_, batch.last_offset() + 1);
    const Offset scanned_from = std::exchange(position, std::max(position, end));
    if (begin >= end) co_return log_result<>{};
    bytes += static_cast<int64_t>(batch.size_bytes());
    is_plain = is_plain && RecordCensus::is_plain(batch);
    if (records == 0) first.timestamp_ms = batch.max_timestamp_ms;
    if (batch.magic >= 2 && batch.is_transactional()) {
      if (batch.is_control()) co_return log_result<>{};
      if (!std::exchange(has_aborted_, true)) {
        MOLDAU_CO_TRY(const auto aborted, co_await log_.aborted_transactions_between(scanned_from, to_));
        for (const AbortedTransaction& entry : aborted)
          hidden_[{entry.producer_id, entry.last_offset}] = entry.first_offset;
      }
      const auto next = hidden_.lower_bound({batch.producer_id, batch.base_offset});
      if (next != hidden_.end() && next->first.first == batch.producer_id && next->second <= batch.base_offset)
        co_return log_result<>{};
    }
    const bool has_gaps = batch.magic >= 2 && batch.count != int64_t{batch.last_offset_delta} + 1;
    const bool is_whole = begin == batch.base_offset && end > batch.last_offset();
    const bool has_distinct_times = batch.magic >= 2 && batch.base_timestamp_ms < batch.max_timestamp_ms - 1000;
    if ((has_gaps && !is_whole) || (stops_at_first_ && (has_gaps || has_distinct_times)))
      co_return co_await add_each_record(batch, file, file_position, begin);
    if (records == 0) first.offset = begin;
    records += has_gaps ? batch.count : end - begin;
    co_return log_result<>{};
  }

  task<log_result<>> add_each_record(const RecordBatchHeader& batch, runtime::File& file, uint64_t file_position,
                                     Offset begin) {
    Bytes content(batch.size_bytes());
    MOLDAU_CO_TRY(const size_t bytes_read, co_await file.read_at(file_position, content));
    if (bytes_read < content.size())
      co_return fail(Error(protocol::ErrorCode::corrupt_message, "the log was truncated"));
    const auto add_records = [&] {
      protocol::RecordTimestampIterator iterator(content);
      for (auto record = iterator.next(); record && *record && (*record)->offset < to_; record = iterator.next()) {
        if ((*record)->offset < begin) continue;
        if (records++ == 0) first = {.timestamp_ms = (*record)->timestamp_ms, .offset = (*record)->offset};
        if (stops_at_first_) return;
      }
    };
    if (batch.codec() == protocol::Codec::none)
      add_records();
    else
      co_await log_.environment().run_off_shard(add_records);
    co_return log_result<>{};
  }

  Log& log_;
  Offset to_;
  CountingBudget& budget_;
  bool stops_at_first_ = false;
  bool has_aborted_ = false;
  // The first offsets of open and aborted transactions, by producer and last offset.
  std::map<std::pair<ProducerId, Offset>, Offset> hidden_;
};

bool has_transactional_producer(const Log& log) {
  constexpr size_t max_checked_producers = 1000;
  return std::ranges::any_of(
      log.producers().producers() | std::views::reverse | std::views::take(max_checked_producers),
      [](const auto& entry) {
        return entry.second.coordinator_epoch >= 0 || entry.second.transaction_first_offset != no_offset;
      });
}

// Classifies a segment from before the start. It takes a sample, so it misses a few committed transactions far into a
// segment, once their producers have expired.
task<void> classify_segment(Log& log, Segment& segment, Offset end, CountingBudget& budget) {
  CountingScan scan(log, std::max(segment.base_offset(), log.local_start_offset()), end, budget);
  if (!co_await scan.run(census_sample_bytes, false)) co_return;
  const bool is_plain =
      scan.is_plain && !has_transactional_producer(log) && !segment.transaction_index().may_have_entries();
  if (segment.census().kind == RecordCensus::Kind::unknown)
    segment.census().kind = is_plain ? RecordCensus::Kind::plain : RecordCensus::Kind::mixed;
}

task<RecordTally> count_in_segment(Log& log, Segment& segment, Offset from, Offset to, bool is_whole,
                                   CountingBudget& budget) {
  RecordCensus& census = segment.census();
  if (census.kind == RecordCensus::Kind::unknown && segment.layout().is_dense && budget > 0)
    co_await classify_segment(log, segment, to, budget);
  if (census.kind == RecordCensus::Kind::plain && segment.layout().is_dense) {
    const Offset end = segment.layout().end_offset == no_offset ? to : std::min(to, segment.layout().end_offset);
    co_return RecordTally{std::max<int64_t>(0, end - from)};
  }
  const uint32_t size_bytes = segment.size_bytes();
  if (is_whole && census.counted_bytes == size_bytes) co_return RecordTally{census.records, census.is_estimate};

  const auto begin = co_await segment.scan_start_position(from);
  const auto end = co_await segment.scan_start_position(to);
  const int64_t range_bytes = begin && end && *end > *begin ? *end - *begin : 0;
  // However little is left of the budget, a group that has only markers left to read must show no lag.
  const int64_t available = budget;
  const int64_t max_bytes = available <= 0            ? census_min_read_bytes
                            : range_bytes < available ? std::max(available, census_sample_bytes)
                                                      : census_sample_bytes;
  const uint64_t truncation_count = log.truncation_count();
  CountingScan scan(log, from, to, budget);
  const bool is_read = (co_await scan.run(max_bytes, false)).has_value();
  RecordTally tally{scan.records, !scan.is_done()};
  if (tally.is_estimate) {
    const int64_t remaining = to - scan.position;
    const double scale =
        static_cast<double>(std::max<int64_t>(0, range_bytes - scan.bytes)) / static_cast<double>(scan.bytes + 1);
    tally.records += scan.records == 0
                         ? remaining
                         : std::min(remaining, static_cast<int64_t>(static_cast<double>(scan.records) * scale));
  }
  // A small segment is worth an exact count when there is more budget.
  const bool is_final = !tally.is_estimate || (available > 0 && size_bytes > 64 << 20);
  if (is_whole && is_read && is_final && log.truncation_count() == truncation_count)
    census = {census.kind, tally.is_estimate, size_bytes, tally.records};
  co_return tally;
}

}  // namespace

task<RecordTally> count_records(Log& log, Offset from, Offset to, CountingBudget& budget) {
  RecordTally total;
  if (from >= to) co_return total;
  const Offset stable = std::min(log.last_stable_offset(), log.active_base_offset());
  const std::vector<SegmentPtr> segments = log.segments_between(from, to);
  for (size_t i = 0; i < segments.size(); ++i) {
    const Offset begin = std::max(from, segments[i]->base_offset());
    const bool is_last = i + 1 == segments.size();
    const Offset end = is_last ? to : std::min(to, segments[i + 1]->base_offset());
    if (begin >= end || segments[i]->size_bytes() == 0) continue;
    const bool is_whole = !is_last && begin == segments[i]->base_offset() && end <= stable;
    const RecordTally part = co_await count_in_segment(log, *segments[i], begin, end, is_whole, budget);
    total = {total.records + part.records, total.is_estimate || part.is_estimate};
  }
  co_return total;
}

task<std::optional<OffsetLookupResult>> find_first_record(Log& log, Offset from, Offset to, CountingBudget& budget) {
  if (from >= to) co_return std::nullopt;
  CountingScan scan(log, from, to, budget);
  (void)co_await scan.run(std::max<int64_t>(budget, census_min_read_bytes), true);
  if (scan.records > 0) co_return scan.first;
  if (scan.is_done()) co_return std::nullopt;
  co_return OffsetLookupResult{.timestamp_ms = scan.first.timestamp_ms, .offset = scan.position};
}

}  // namespace moldau::storage
