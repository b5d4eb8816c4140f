#include "tiers/catalog/segment_map.h"

#include <algorithm>

#include "storage/producers/producer_snapshot.h"
#include "storage/segment/offset_index.h"
#include "storage/segment/time_index.h"

namespace moldau::tiers {

namespace {

constexpr uint32_t points_per_block = 32;

std::vector<BlockBounds> cut_blocks(const RemoteSegment& segment, ByteView index, uint32_t block_bytes) {
  std::vector<BlockBounds> blocks;
  if (segment.size_bytes == 0) return blocks;
  blocks.push_back({.points = {{segment.base_offset, 0}}});
  for (; index.size() >= storage::OffsetIndex::entry_size; index = index.subspan(storage::OffsetIndex::entry_size)) {
    const auto relative_offset = load_be<uint32_t>(index.data());
    if (relative_offset >= segment.end_offset - segment.base_offset) continue;
    const IndexPoint point{segment.base_offset + relative_offset, load_be<uint32_t>(index.data() + 4)};
    BlockBounds& block = blocks.back();
    const IndexPoint last = block.points.back();
    if (point.offset <= last.offset || point.position <= last.position || point.position >= segment.size_bytes)
      continue;
    if (point.position - block.position() >= block_bytes) {
      block.end_position = point.position;
      block.offset_limit = point.offset;
      blocks.push_back({.points = {point}});
    } else if (point.position - last.position >= block_bytes / points_per_block) {
      block.points.push_back(point);
    }
  }
  blocks.back().end_position = segment.size_bytes;
  blocks.back().offset_limit = segment.end_offset;
  return blocks;
}

// No record at or before the offset of a time index entry has a larger timestamp than the entry.
void bound_timestamps(const RemoteSegment& segment, ByteView index, std::vector<BlockBounds>& blocks) {
  constexpr size_t entry_bytes = storage::TimeIndex::entry_size;
  for (size_t i = 1; i < blocks.size(); ++i) {
    const int64_t relative_offset = blocks[i].points.front().offset - segment.base_offset;
    while (index.size() >= entry_bytes && load_be<int32_t>(index.data() + 8) < relative_offset)
      index = index.subspan(entry_bytes);
    const int64_t bound_ms = index.size() >= entry_bytes ? load_be<int64_t>(index.data()) : segment.max_timestamp_ms;
    blocks[i].max_earlier_timestamp_ms = std::max(bound_ms, blocks[i - 1].max_earlier_timestamp_ms);
  }
}

Offset first_unstable_offset_of(const RemoteSegment& segment, ByteView snapshot) {
  const auto producers = storage::decode_snapshot(snapshot);
  if (!producers) return Offset(0);
  Offset first = segment.end_offset;
  for (const storage::SnapshotProducer& producer : *producers)
    if (producer.entry.transaction_first_offset != no_offset)
      first = std::min(first, producer.entry.transaction_first_offset);
  return first;
}

}  // namespace

result<SegmentMap, std::string> SegmentMap::build(const Manifest& manifest, const storage::SegmentIndexFiles& files,
                                                  uint32_t block_bytes) {
  const RemoteSegment& segment = manifest.segment;
  SegmentMap map{.blocks = cut_blocks(segment, files.offset_index, block_bytes),
                 .first_unstable_offset = first_unstable_offset_of(segment, files.producer_snapshot),
                 .is_dense = manifest.is_dense};
  bound_timestamps(segment, files.time_index, map.blocks);
  constexpr size_t entry_bytes = storage::TransactionIndex::entry_size;
  for (ByteView entries = files.transaction_index; !entries.empty(); entries = entries.subspan(entry_bytes)) {
    if (entries.size() < entry_bytes || load_be<int16_t>(entries.data()) != 0)
      return fail(std::string("the transaction index is malformed"));
    const storage::AbortedTransaction aborted = storage::TransactionIndex::decode(entries.data());
    if (aborted.first_offset > aborted.last_offset || aborted.last_offset < segment.base_offset ||
        aborted.last_offset >= segment.end_offset)
      return fail(std::string("the transaction index has offsets outside the segment"));
    map.aborted.push_back(aborted);
  }
  return map;
}

size_t SegmentMap::block_of(Offset offset) const {
  return static_cast<size_t>(std::ranges::upper_bound(blocks, offset, {}, &BlockBounds::offset_limit) - blocks.begin());
}

size_t SegmentMap::block_of_timestamp(int64_t timestamp_ms) const {
  const auto later = std::ranges::lower_bound(blocks, timestamp_ms, {}, &BlockBounds::max_earlier_timestamp_ms);
  return later == blocks.begin() ? 0 : static_cast<size_t>(later - blocks.begin()) - 1;
}

size_t SegmentMap::memory_bytes() const {
  size_t bytes = sizeof(SegmentMap) + aborted.capacity() * sizeof(storage::AbortedTransaction);
  for (const BlockBounds& block : blocks) bytes += sizeof block + block.points.capacity() * sizeof(IndexPoint);
  return bytes;
}

}  // namespace moldau::tiers
