#include "storage/segment/index_verifier.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/segment/offset_index.h"
#include "storage/segment/time_index.h"
#include "storage/segment/transaction_index.h"

namespace moldau::storage {

ByteView without_preallocation(ByteView index, size_t entry_bytes) {
  const auto is_zero = [](std::byte byte) { return byte == std::byte{0}; };
  while (index.size() >= entry_bytes && std::ranges::all_of(index.last(entry_bytes), is_zero))
    index = index.first(index.size() - entry_bytes);
  return index;
}

IndexVerifier::IndexVerifier(Offset base_offset, Bytes offset_index, Bytes time_index) {
  if (offset_index.size() % OffsetIndex::entry_size != 0)
    offset_error_ = "file size is not a multiple of the entry size";
  if (time_index.size() % TimeIndex::entry_size != 0) time_error_ = "file size is not a multiple of the entry size";
  for (size_t at = 0; at + OffsetIndex::entry_size <= offset_index.size(); at += OffsetIndex::entry_size) {
    const OffsetEntry entry{base_offset + load_be<int32_t>(offset_index.data() + at),
                            load_be<uint32_t>(offset_index.data() + at + 4)};
    if (!offset_entries_.empty() &&
        (entry.offset <= offset_entries_.back().offset || entry.position <= offset_entries_.back().position) &&
        offset_error_.empty())
      offset_error_ =
          fmt::format("out-of-order entry: offset {} at position {} follows offset {} at position {}", entry.offset,
                      entry.position, offset_entries_.back().offset, offset_entries_.back().position);
    offset_entries_.push_back(entry);
  }
  for (size_t at = 0; at + TimeIndex::entry_size <= time_index.size(); at += TimeIndex::entry_size) {
    const TimeEntry entry{load_be<int64_t>(time_index.data() + at),
                          base_offset + load_be<int32_t>(time_index.data() + at + 8)};
    if (!time_entries_.empty() &&
        (entry.timestamp_ms < time_entries_.back().timestamp_ms || entry.offset < time_entries_.back().offset) &&
        time_error_.empty())
      time_error_ =
          fmt::format("out-of-order entry: timestamp {} at offset {} follows timestamp {} at offset {}",
                      entry.timestamp_ms, entry.offset, time_entries_.back().timestamp_ms, time_entries_.back().offset);
    time_entries_.push_back(entry);
  }
}

std::optional<Offset> IndexVerifier::find_lost_offset(uint64_t size, Offset end, Offset limit) const {
  const auto is_lost = [&](Offset offset) { return offset >= end && offset < limit; };
  if (!offset_entries_.empty() && offset_entries_.back().position >= size && is_lost(offset_entries_.back().offset))
    return offset_entries_.back().offset;
  if (!time_entries_.empty() && time_entries_.back().timestamp_ms > max_timestamp_ms_ &&
      is_lost(time_entries_.back().offset))
    return time_entries_.back().offset;
  return std::nullopt;
}

void IndexVerifier::add_batch(const protocol::RecordBatchHeader& batch, uint64_t position) {
  max_timestamp_ms_ = std::max(max_timestamp_ms_, batch.max_timestamp_ms);
  while (next_offset_entry_ < offset_entries_.size() && offset_entries_[next_offset_entry_].position < position)
    ++next_offset_entry_;
  if (next_offset_entry_ < offset_entries_.size() && offset_entries_[next_offset_entry_].position == position) {
    OffsetEntry& entry = offset_entries_[next_offset_entry_++];
    // Older Kafka versions may have indexed the last offset of several batches that were appended together.
    entry.is_matched = batch.last_offset() <= entry.offset;
    if (!entry.is_matched && offset_error_.empty())
      offset_error_ = fmt::format("offset {} points to position {}, but the batch there ends at offset {}",
                                  entry.offset, position, batch.last_offset());
  }
  while (next_time_entry_ < time_entries_.size() && time_entries_[next_time_entry_].offset <= batch.last_offset()) {
    TimeEntry& entry = time_entries_[next_time_entry_++];
    entry.is_matched = true;
    if (entry.timestamp_ms >= 0 && entry.offset >= batch.base_offset && entry.timestamp_ms != batch.max_timestamp_ms &&
        time_error_.empty())
      time_error_ = fmt::format("offset {} is indexed with timestamp {}, but its batch has {}", entry.offset,
                                entry.timestamp_ms, batch.max_timestamp_ms);
  }
}

void IndexVerifier::finish(const std::vector<CorruptRange>& corrupt_ranges, Offset end, Offset limit) {
  if (offset_error_.empty() && !offset_entries_.empty() && offset_entries_.back().offset >= limit)
    offset_error_ = fmt::format("offset {} is out of range (must be below {})", offset_entries_.back().offset, limit);
  const auto is_corrupt_at = [&](uint32_t position) {
    return std::ranges::any_of(
        corrupt_ranges, [&](const CorruptRange& range) { return position >= range.begin && position <= range.end; });
  };
  for (const OffsetEntry& entry : offset_entries_)
    if (!entry.is_matched && offset_error_.empty() && !is_corrupt_at(entry.position))
      offset_error_ =
          fmt::format("offset {} points to position {}, which is not a batch boundary", entry.offset, entry.position);
  for (const TimeEntry& entry : time_entries_) {
    const bool is_lost = std::ranges::any_of(corrupt_ranges, [&](const CorruptRange& range) {
      return entry.offset >= range.first_offset && entry.offset < range.end_offset;
    });
    if (!entry.is_matched && entry.timestamp_ms >= 0 && entry.offset >= end && !is_lost && time_error_.empty())
      time_error_ = fmt::format("offset {} with timestamp {} is not in the segment", entry.offset, entry.timestamp_ms);
  }
}

std::string transaction_index_error(ByteView bytes, Offset base_offset, Offset limit) {
  if (bytes.size() % TransactionIndex::entry_size != 0) return "file size is not a multiple of the entry size";
  Offset previous = base_offset - 1;
  for (size_t at = 0; at < bytes.size(); at += TransactionIndex::entry_size) {
    const auto version = load_be<int16_t>(bytes.data() + at);
    const Offset first(load_be<int64_t>(bytes.data() + at + 10));
    const Offset last(load_be<int64_t>(bytes.data() + at + 18));
    if (version != 0) return fmt::format("unknown entry version {} at position {}", version, at);
    if (first > last || last <= previous || last >= limit)
      return fmt::format("invalid transaction offsets {} to {} at position {}, in a segment with offsets {} to {}",
                         first, last, at, base_offset, limit - 1);
    previous = last;
  }
  return {};
}

}  // namespace moldau::storage
