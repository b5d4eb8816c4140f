#include "replicas/count_records.h"

#include <algorithm>
#include <cstdlib>

#include "replicas/remote_tier.h"

namespace moldau::replicas {

using runtime::task;

// How much older than the file the newest timestamp in the segment of `offset` is.
static task<int64_t> segment_skew_ms(storage::Log& log, Offset offset) {
  const std::vector<storage::SegmentPtr> segments = log.segments_between(offset, offset + 1);
  if (segments.empty()) co_return 0;
  const auto modified_ms = co_await segments.back()->modified_ms();
  const auto newest = co_await segments.back()->max_timestamp();
  co_return modified_ms && newest && newest->timestamp_ms >= 0 ? *modified_ms - newest->timestamp_ms : 0;
}

// By how much records from before the start arrived later than their timestamps say. Event times show in the segment of
// `offset` and in the newest. A segment that was copied from another replica, or a later import, shows in only one.
static task<int64_t> timestamp_skew_ms(storage::Log& log, Offset offset) {
  constexpr int64_t min_skew_ms = 60'000;
  const int64_t own_ms = co_await segment_skew_ms(log, offset);
  if (std::abs(own_ms) < min_skew_ms) co_return 0;
  const int64_t newest_ms = co_await segment_skew_ms(log, log.high_watermark() - 1);
  co_return std::abs(newest_ms) < min_skew_ms ? 0 : own_ms;
}

static task<int64_t> arrival_age_ms(Partition& partition, storage::Log& log, Offset offset, int64_t timestamp_ms) {
  const int64_t now_ms = log.environment().wall_clock_ms();
  if (const auto time_ms = partition.arrival_times().time_of(offset, timestamp_ms))
    co_return std::max<int64_t>(0, now_ms - *time_ms);
  const auto earliest = partition.arrival_times().earliest();
  const int64_t min_age_ms = earliest && offset < earliest->first ? std::max<int64_t>(0, now_ms - earliest->second) : 0;
  if (timestamp_ms < 0) co_return min_age_ms > 0 ? min_age_ms : -1;
  const int64_t skew_ms = co_await timestamp_skew_ms(log, std::max(offset, log.local_start_offset()));
  // As floating-point numbers, because a producer can set any timestamp.
  const double age_ms = static_cast<double>(now_ms - timestamp_ms) - static_cast<double>(skew_ms);
  co_return std::max(min_age_ms, static_cast<int64_t>(std::clamp(age_ms, 0.0, static_cast<double>(now_ms))));
}

static std::pair<Offset, Offset> clamp_range(const CountedRange& range, Offset start, Offset end) {
  const Offset from = std::clamp(Offset(range.from_offset), start, end);
  return {from, range.to_offset < 0 ? end : std::clamp(Offset(range.to_offset), from, end)};
}

bool knows_count(const Partition& partition, const CountedRange& range) {
  if (!partition.is_asleep()) return true;
  const auto [from, to] = clamp_range(range, partition.summary().start, partition.summary().end);
  return from == to || partition.summary().is_plain;
}

static RecordCount count_asleep(const Partition& partition, const CountedRange& range) {
  const storage::LogSummary& log = partition.summary();
  const auto [from, to] = clamp_range(range, log.start, log.end);
  RecordCount count{.start_offset = log.start.value(), .stable_offset = log.end.value(), .end_offset = log.end.value()};
  count.records = to - from;
  if (!range.finds_first || from == to) return count;
  count.first_offset = from.value();
  const auto earliest = partition.arrival_times().earliest();
  const int64_t arrived_ms =
      partition.arrival_times().time_of(from, -1).value_or(earliest ? earliest->second : log.written_ms);
  count.first_age_ms = std::max<int64_t>(0, partition.wall_clock_ms() - arrived_ms);
  return count;
}

task<RecordCount> count_records(Partition& partition, CountedRange range, storage::CountingBudget& budget) {
  if (partition.is_asleep()) co_return count_asleep(partition, range);
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  const Offset end = log->high_watermark();
  const Offset start = std::min(log->log_start_offset(), end);
  RecordCount count{
      .start_offset = start.value(), .stable_offset = log->last_stable_offset().value(), .end_offset = end.value()};
  const auto [from, to] = clamp_range(range, start, end);
  const Offset local = std::clamp(log->local_start_offset(), from, to);
  const Offset stable = std::clamp(Offset(count.stable_offset), local, to);

  const storage::RecordTally readable = co_await storage::count_records(*log, local, stable, budget);
  const storage::RecordTally blocked = co_await storage::count_records(*log, stable, to, budget);
  count.records = readable.records + blocked.records;
  count.blocked_records = blocked.records;
  count.is_estimate = readable.is_estimate || blocked.is_estimate;
  if (from < local) {
    const double density =
        stable > local ? static_cast<double>(readable.records) / static_cast<double>(stable - local) : 1;
    count.records += std::max<int64_t>(1, static_cast<int64_t>(static_cast<double>(local - from) * density));
    count.is_estimate = count.is_estimate || density < 1;
  }
  if (!range.finds_first || count.records == 0) co_return count;

  std::optional<storage::OffsetLookupResult> first;
  count.is_first_remote = from < local;
  if (count.is_first_remote) {
    first = {.offset = from};
    first->timestamp_ms = co_await partition.remote_tier().segment_timestamp_ms(partition, from);
  } else {
    first = co_await storage::find_first_record(*log, from, to, budget);
  }
  if (!first) {
    count.records = count.blocked_records = 0;
    count.is_estimate = false;
    co_return count;
  }
  count.first_offset = first->offset.value();
  count.first_timestamp = first->timestamp_ms;
  count.first_age_ms = co_await arrival_age_ms(partition, *log, first->offset, first->timestamp_ms);
  co_return count;
}

task<Offset> offset_at_arrival_time(Partition& partition, int64_t time_ms) {
  if (partition.is_asleep()) co_return partition.high_watermark();  // it is empty, or nothing has arrived since
  const std::shared_ptr<storage::Log> log = partition.shared_log();
  const Offset end = log->high_watermark();
  const Offset start = std::min(log->local_start_offset(), end);
  if (const auto offset = partition.arrival_times().offset_at(time_ms)) co_return std::clamp(*offset, start, end);
  const auto earliest = partition.arrival_times().earliest();
  const Offset known = earliest ? std::clamp(earliest->first, start, end) : end;
  if (known == start) co_return known;
  const int64_t skew_ms = co_await timestamp_skew_ms(*log, known - 1);
  const double timestamp_ms = std::clamp(static_cast<double>(time_ms) - static_cast<double>(skew_ms), 0.0, 9e18);
  const auto found = co_await log->offset_for_timestamp(static_cast<int64_t>(timestamp_ms));
  co_return found && *found ? std::min((*found)->offset, known) : known;
}

}  // namespace moldau::replicas
