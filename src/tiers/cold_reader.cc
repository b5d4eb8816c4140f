#include "tiers/cold_reader.h"

#include "storage/batch_scanner.h"
#include "storage/log/search_batches.h"
#include "tiers/bucket/segment_objects.h"

namespace moldau::tiers {

using protocol::ErrorCode;
using runtime::task;
using Demand = BlockCache::Demand;

namespace {

constexpr size_t read_ahead_blocks = 4;

struct BatchPlace {
  uint32_t position = 0;
  protocol::RecordBatchHeader header;
};

storage::Error corrupt_block_error(Offset offset) {
  return {ErrorCode::corrupt_message, fmt::format("the remote records at offset {} are corrupt", offset)};
}

// The first batch that ends after `offset`; null if the run has none.
task<log_result<std::optional<BatchPlace>>> find_batch(const Block& block, BlockContents::Run run, Offset offset) {
  storage::BatchScanner scanner(block.file, run.begin, run.end);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    if (scanner.header().last_offset() >= offset)
      co_return BatchPlace{static_cast<uint32_t>(scanner.position()), scanner.header()};
  }
  if (scanner.is_corrupt())
    co_return fail(storage::Error(ErrorCode::kafka_storage_error, "a cached block has changed on disk"));
  co_return std::nullopt;
}

// An upper bound for the offsets before `position`.
Offset offset_limit_at(const BlockContents& contents, uint64_t position) {
  const auto mark = std::ranges::lower_bound(contents.marks, position, {}, &BlockContents::Mark::position);
  return mark == contents.marks.end() ? contents.end_offset : mark->first_offset;
}

}  // namespace

storage::Error ColdReader::missing_error(const ColdLog& log, Offset offset) {
  return {ErrorCode::kafka_storage_error,
          fmt::format("no remote segment is known for offset {} of {}-{}", offset, log.topic, log.partition.index)};
}

log_result<Span> ColdReader::span_at(const ColdLog& log, Offset offset) {
  MOLDAU_TRY(const RemoteLog* remote, metadata_.log_of(log.partition));
  std::optional<Span> span = remote->find(offset, log.history);
  if (!span) return fail(missing_error(log, offset));
  return std::move(*span);
}

log_result<std::vector<Span>> ColdReader::all_spans(const ColdLog& log) {
  if (log.offsets.from >= log.offsets.to) return std::vector<Span>();
  MOLDAU_TRY(const RemoteLog* remote, metadata_.log_of(log.partition));
  return remote->spans(log.offsets, log.history);
}

// --- records ---

task<log_result<std::optional<storage::ReadInfo>>> ColdReader::find_batches(const Place& place, OffsetRange range,
                                                                            replicas::RemoteReadOptions options) {
  const Block& block = *place.block;
  const std::optional<BlockContents::Run> run = block.contents.run_from(range.from);
  if (!run) co_return fail(corrupt_block_error(range.from));
  if (run->end_offset <= range.from) co_return std::nullopt;
  MOLDAU_CO_TRY(const std::optional<BatchPlace> first, co_await find_batch(block, *run, range.from));
  if (!first || (place.map->is_dense && first->header.magic >= 2 && first->header.base_offset > range.from))
    co_return fail(corrupt_block_error(range.from));
  if (first->header.last_offset() >= range.to) co_return std::nullopt;
  uint32_t end = run->end;
  if (range.to < run->end_offset) {
    MOLDAU_CO_TRY(const std::optional<BatchPlace> excluded,
                  co_await find_batch(block, *block.contents.run_from(range.to), range.to));
    if (excluded) end = excluded->position;
  }
  const auto first_bytes = static_cast<uint32_t>(first->header.size_bytes());
  const uint32_t max_bytes = options.min_one_batch ? std::max(options.max_bytes, first_bytes) : options.max_bytes;
  co_return storage::ReadInfo{.file = block.file,
                              .position = first->position,
                              .size_bytes = std::min(end - first->position, max_bytes),
                              .is_first_batch_incomplete = max_bytes < first_bytes,
                              .first_batch_offset = first->header.base_offset};
}

task<RemoteResult<ColdReader::Records>> ColdReader::read(const ColdLog& log, Offset offset, Offset limit,
                                                         replicas::RemoteReadOptions options) {
  // Compaction and truncation leave offsets without records, so the next batch may be in a later block or segment.
  for (Offset next = offset; next < limit;) {
    Place place;
    MOLDAU_CO_TRY(place.span, span_at(log, next));
    MOLDAU_CO_TRY(place.map, cache_.find_map(place.span.segment, Demand::read));
    if (place.map == nullptr) co_return std::nullopt;
    const OffsetRange range{next, std::min(place.span.to, limit)};
    const RemoteSegment& segment = *place.span.segment;
    place.index = place.map->block_of(next);
    // The index only says where a block's first batch ends. A small cache cannot also hold the block before it.
    if (const BlockPtr later = cache_.cached_block(segment, place.index + 1);
        later != nullptr && !later->contents.marks.front().is_corrupt &&
        later->contents.marks.front().first_offset <= next)
      ++place.index;
    for (; place.index < place.map->blocks.size(); ++place.index) {
      MOLDAU_CO_TRY(place.block,
                    cache_.find_block(place.span.segment, place.map, place.index, Demand::read, options.reader));
      std::optional<storage::ReadInfo> batches;
      if (place.block != nullptr) {
        MOLDAU_CO_TRY(batches, co_await find_batches(place, range, options));
        if (!batches || batches->position + batches->size_bytes == place.block->contents.size_bytes)
          cache_.mark_finished(segment, place.index);
        if (!batches && place.block->contents.end_offset > range.to) break;
        if (!batches) continue;
      }
      if (cache_.is_read_sequentially(segment, place.index)) read_ahead(log, place);
      if (!batches) co_return std::nullopt;
      cache_.mark_served(options.reader);
      Records records{.range = std::move(*batches)};
      if (!options.read_committed || !place.block->contents.has_transactions) co_return records;
      const Offset end = offset_limit_at(place.block->contents, records.range.position + records.range.size_bytes);
      MOLDAU_CO_TRY(std::optional<AbortedSearch> aborted, find_aborted(log, {next, std::min(end, range.to)}));
      if (!aborted) co_return std::nullopt;
      records.aborted = std::move(*aborted);
      co_return records;
    }
    next = range.to;
  }
  co_return Records{.is_past_last_batch = limit == log.offsets.to};
}

// Starts the downloads of the next blocks, across segments. Maps take two requests, so they are loaded further ahead.
void ColdReader::read_ahead(const ColdLog& log, const Place& current) {
  Span span = current.span;
  SegmentMapPtr map = current.map;
  size_t index = current.index + 1;
  for (size_t ahead = 0; ahead < 2 * read_ahead_blocks; ++ahead, ++index) {
    const bool has_block = map != nullptr && index < map->blocks.size() &&
                           map->blocks[index - (index > 0)].offset_limit <= std::min(span.to, log.offsets.to);
    if (!has_block) {
      const log_result<Span> next = span.to < log.offsets.to ? span_at(log, span.to) : fail(interrupted_error());
      if (!next) return;
      span = *next;
      map = cache_.find_map(span.segment, Demand::read_ahead).value_or(nullptr);
      index = map == nullptr ? 0 : map->block_of(span.from);
      if (map == nullptr) ahead += span.segment->size_bytes / context_.options.block_bytes;
    }
    if (map != nullptr && index < map->blocks.size() && ahead < read_ahead_blocks)
      (void)cache_.find_block(span.segment, map, index, Demand::read_ahead);
  }
}

// --- aborted transactions ---

RemoteResult<AbortedSearch> ColdReader::find_aborted(const ColdLog& log, OffsetRange range) {
  AbortedSearch search{.range = range};
  for (Offset next = range.from; next < log.offsets.to && !search.is_complete;) {
    MOLDAU_TRY(const Span span, span_at(log, next));
    const bool is_first = next == range.from;
    next = std::min(span.to, log.offsets.to);
    if (!is_first && span.segment->is_transaction_index_empty) continue;
    MOLDAU_TRY(const SegmentMapPtr map, cache_.find_map(span.segment, Demand::read));
    if (map == nullptr) return std::nullopt;
    // The entries are ordered by the offset of the abort marker.
    auto aborted = std::ranges::lower_bound(map->aborted, span.from, {}, &storage::AbortedTransaction::last_offset);
    for (; aborted != map->aborted.end() && aborted->last_offset < next && !search.is_complete; ++aborted) {
      if (aborted->first_offset < range.to) search.found.push_back(*aborted);
      search.is_complete = aborted->last_stable_offset >= range.to;
    }
    if (next == span.segment->end_offset && map->first_unstable_offset >= range.to) search.is_complete = true;
  }
  return search;
}

// --- timestamps ---

task<RemoteResult<storage::OffsetLookupResult>> ColdReader::find_timestamp(const ColdLog& log, int64_t timestamp_ms) {
  MOLDAU_CO_TRY(const std::vector<Span> spans, all_spans(log));
  Offset searched_end = log.offsets.from;
  for (const Span& span : spans) {
    if (span.from > searched_end) break;
    searched_end = span.to;
    if (span.segment->max_timestamp_ms < timestamp_ms) continue;
    MOLDAU_CO_TRY(const SegmentMapPtr map, cache_.find_map(span.segment, Demand::read));
    if (map == nullptr) co_return std::nullopt;
    for (size_t i = std::max(map->block_of(span.from), map->block_of_timestamp(timestamp_ms)); i < map->blocks.size();
         ++i) {
      MOLDAU_CO_TRY(const BlockPtr block, cache_.find_block(span.segment, map, i, Demand::lookup));
      if (block == nullptr) co_return std::nullopt;
      const std::optional<BlockContents::Run> run = block->contents.run_from(span.from);
      if (!run) co_return fail(corrupt_block_error(span.from));
      MOLDAU_CO_TRY(const auto found, co_await storage::search_batches(context_.environment(), block->file, run->begin,
                                                                       run->end, timestamp_ms, span.from));
      if (found && found->offset < span.to) co_return *found;
      if (found || run->end_offset >= span.to) break;
      if (run->end < block->contents.size_bytes) co_return fail(corrupt_block_error(run->end_offset));
    }
  }
  if (searched_end < log.offsets.to) co_return fail(missing_error(log, searched_end));
  co_return storage::OffsetLookupResult{};
}

log_result<int64_t> ColdReader::max_timestamp_ms(const ColdLog& log) {
  MOLDAU_TRY(const std::vector<Span> spans, all_spans(log));
  int64_t max_ms = -1;
  for (const Span& span : spans) max_ms = std::max(max_ms, span.segment->max_timestamp_ms);
  return max_ms;
}

}  // namespace moldau::tiers
