#include "tiers/backup/log_snapshot.h"

#include "base/crc32c.h"
#include "protocol/legacy_batch.h"
#include "storage/batch_scanner.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using runtime::task;

static std::unexpected<storage::Error> corrupt_log_error(Offset offset) {
  return fail(
      storage::Error(ErrorCode::corrupt_message, fmt::format("its leader's log is corrupt at offset {}", offset)));
}

LogSnapshot::LogSnapshot(replicas::Partition& partition)
    : partition_(partition.shared_from_this()),
      log_(partition.shared_log()),
      leader_epoch_(partition.leader_epoch()),
      truncation_count_(log_->truncation_count()),
      was_incomplete_(partition.awaits_remote_history() || partition.is_withheld()),
      log_start_(log_->log_start_offset()),
      local_start_(log_->local_start_offset()),
      segments_(log_->segments_between(local_start_, Offset(INT64_MAX))),
      epochs_(log_->leader_epochs()) {}

bool LogSnapshot::is_current() const {
  return !was_incomplete_ && partition_->shared_log() == log_ && partition_->is_leader_in(leader_epoch_) &&
         check_unchanged();
}

void LogSnapshot::cut(std::span<const int64_t> committing) {
  std::vector<storage::SegmentPtr> current = log_->segments_between(local_start_, Offset(INT64_MAX));
  std::erase_if(segments_, [&](const auto& old) { return old->base_offset() >= current.front()->base_offset(); });
  std::ranges::move(current, std::back_inserter(segments_));
  cut_ = PartitionCut{.topic_id = partition_->topic_id(),
                      .partition_index = partition_->index(),
                      .leader_epoch = leader_epoch_.value(),
                      .is_tiered = log_->config().is_tiered,
                      .is_compacted = log_->config().is_compacted,
                      .log_start_offset = log_start_.value(),
                      .local_start_offset = local_start_.value(),
                      .end_offset = log_->log_end_offset().value(),
                      .size_bytes = static_cast<int64_t>(log_->size_bytes())};
  if (log_->is_offline() || log_->health()->is_hung())
    cut_->lack = "its leader's disk has failed";
  else if (log_->corruption().needs_truncation() || partition_->is_withheld())
    cut_->lack = "its leader's log is corrupt";
  else if (partition_->awaits_remote_history())
    cut_->lack = "its leader is taking lost records from the store";
  cut_->is_usable = cut_->lack.empty();
  for (const EpochEntry& entry : epochs_.entries())
    cut_->epochs.push_back({.leader_epoch = entry.epoch.value(), .start_offset = entry.start_offset.value()});
  if (!log_->producers().first_unstable_offset()) return;
  for (const int64_t id : committing)
    if (const auto* producer = log_->producers().find(ProducerId(id));
        producer != nullptr && producer->transaction_first_offset != no_offset)
      cut_->committing_producer_ids.push_back(id);
}

task<void> LogSnapshot::wait_until_committed(int64_t deadline_us) {
  const Offset end(cut_->end_offset);
  if (!cut_->is_usable) co_return;
  if (partition_->is_leader_in(leader_epoch_) && partition_->is_under_min_isr())
    deadline_us = runtime::Shard::current().now_us();  // the high watermark cannot advance
  const ErrorCode error = co_await partition_->wait_committed(end, leader_epoch_, deadline_us);
  if (error == ErrorCode::none) co_return;
  cut_->is_usable = error == ErrorCode::request_timed_out;
  cut_->lack = cut_->is_usable ? "its newest records are not replicated" : "its leader has changed";
  cut_->end_offset = std::min(end, log_->high_watermark()).value();
  cut_->committing_producer_ids.clear();
}

log_result<> LogSnapshot::check_unchanged() const {
  if (log_->truncation_count() == truncation_count_ && !log_->is_closed() && !log_->health()->is_of_deleted_log())
    return {};
  return fail(storage::Error(ErrorCode::not_leader_or_follower, "its log was truncated or moved during the round"));
}

task<log_result<LogSnapshot::Place>> LogSnapshot::find(Offset offset) {
  if (offset == last_batch_.first) co_return last_batch_.second;
  const auto after = std::ranges::upper_bound(segments_, offset, {}, &storage::Segment::base_offset);
  for (auto index = static_cast<size_t>(std::max<ptrdiff_t>(after - segments_.begin() - 1, 0));; ++index) {
    storage::Segment& segment = *segments_[index];
    uint32_t position = 0;
    // Loading the index of a deleted segment would create it again.
    if (!segment.is_deleted() && offset > segment.base_offset())
      if (const auto found = co_await segment.find_strict(offset); found && *found)
        co_return Place{index, (*found)->position};
    MOLDAU_CO_TRY(runtime::FilePtr file, co_await segment.log_file());
    storage::BatchScanner scanner(std::move(file), position, segment.size_bytes());
    MOLDAU_FOR_EACH_BATCH (scanner) {
      if (scanner.header().next_offset() > offset) co_return Place{index, static_cast<uint32_t>(scanner.position())};
    }
    if (scanner.is_corrupt()) co_return corrupt_log_error(offset);
    position = static_cast<uint32_t>(scanner.next_position());
    if (index + 1 == segments_.size()) co_return Place{index, position};
  }
}

task<log_result<bool>> LogSnapshot::read_segment(Place place, OffsetRange offsets, uint32_t max_bytes, Chunk& chunk) {
  storage::Segment& segment = *segments_[place.segment];
  const uint32_t size_bytes = segment.size_bytes();
  MOLDAU_CO_TRY(runtime::FilePtr file, co_await segment.log_file());
  storage::BatchScanner scanner(std::move(file), place.position, size_bytes, storage::ScanDepth::whole_batches);
  while (chunk.to < offsets.to) {
    MOLDAU_CO_TRY(const bool has_batch, co_await scanner.next());
    if (!has_batch && scanner.next_position() == size_bytes) co_return false;
    if (!has_batch) co_return corrupt_log_error(chunk.to);
    const protocol::RecordBatchHeader& header = scanner.header();
    const bool is_first = chunk.batches.empty();
    if (is_first && header.next_offset() == chunk.to) {
      chunk.previous_batch_crc = header.crc;
      continue;
    }
    if (!is_first && chunk.batches.size() + header.size_bytes() > max_bytes) co_return true;
    // A batch's checksum covers neither its offset nor its leader epoch.
    const bool follows_gap = header.base_offset > std::max(chunk.to, segment.base_offset());
    if (header.magic == 2 && segment.layout().is_dense &&
        (follows_gap || epochs_.epoch_of(header.last_offset()).value_or(header.leader_epoch) != header.leader_epoch))
      co_return corrupt_log_error(chunk.to);
    chunk.has_gaps = chunk.has_gaps || header.base_offset > chunk.to;
    if (header.base_offset >= offsets.to) {
      chunk.to = offsets.to;
      break;
    }
    if (header.next_offset() <= chunk.to || header.next_offset() > offsets.to ||
        (!is_first && header.base_offset < chunk.to) || !protocol::is_crc_valid_any_magic(scanner.bytes()))
      co_return corrupt_log_error(chunk.to);
    chunk.has_gaps = chunk.has_gaps || (header.magic == 2 && header.count <= header.last_offset_delta);
    chunk.batches.insert(chunk.batches.end(), scanner.bytes().begin(), scanner.bytes().end());
    chunk.crc32c = crc32c(scanner.bytes(), chunk.crc32c);
    chunk.to = header.next_offset();
    chunk.last_batch_crc = header.crc;
    last_batch_ = {header.last_offset(), {place.segment, static_cast<uint32_t>(scanner.position())}};
  }
  co_return true;
}

task<log_result<LogSnapshot::Chunk>> LogSnapshot::read(OffsetRange offsets, uint32_t max_bytes) {
  MOLDAU_CO_CHECK(check_unchanged());
  Chunk chunk{.to = offsets.from};
  MOLDAU_CO_TRY(Place place, co_await find(std::max(offsets.from - 1, local_start_)));
  bool is_finished = false;
  for (; !is_finished && place.segment < segments_.size(); place = {place.segment + 1, 0}) {
    MOLDAU_CO_TRY(is_finished, co_await read_segment(place, offsets, max_bytes, chunk));
  }
  if (!is_finished) {  // the log ends with a gap
    chunk.to = offsets.to;
    chunk.has_gaps = true;
  }
  MOLDAU_CO_CHECK(check_unchanged());
  co_return chunk;
}

task<log_result<int64_t>> LogSnapshot::size_of(OffsetRange offsets) {
  MOLDAU_CO_CHECK(check_unchanged());
  MOLDAU_CO_TRY(const Place begin, co_await find(offsets.from));
  // The last batch is found through the index even if nothing follows it.
  MOLDAU_CO_TRY(const Place last, co_await find(offsets.to - 1));
  MOLDAU_CO_TRY(runtime::FilePtr file, co_await segments_[last.segment]->log_file());
  storage::BatchScanner scanner(std::move(file), last.position, segments_[last.segment]->size_bytes());
  MOLDAU_CO_TRY(const bool has_batch, co_await scanner.next());
  const bool is_within = has_batch && scanner.header().base_offset < offsets.to;
  int64_t size_bytes = static_cast<int64_t>(is_within ? scanner.next_position() : last.position) - begin.position;
  for (size_t i = begin.segment; i < last.segment; ++i) size_bytes += segments_[i]->size_bytes();
  co_return size_bytes;
}

}  // namespace moldau::tiers
