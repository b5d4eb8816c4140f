// When a log is opened, segments whose offsets overflow the 32-bit relative index offset are split. Compaction in Kafka
// before 2.0 could create such segments (KAFKA-6264). Records are copied unchanged.
//
// The steps are the same as for compaction, so a crash at any point leaves either the old segment or all the new
// segments. Each new segment is written as `.cleaned`, and the new segments are renamed to `.swap` from last to first.
// Then the old segment is deleted and the new segments are renamed into place (see remove_temp_files in
// log_temp_files.cc).
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "protocol/legacy_batch.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<std::vector<LogLoader::SplitRange>>> LogLoader::find_split_ranges(SegmentPtr segment) {
  std::vector<SplitRange> ranges;
  MOLDAU_CO_TRY(FilePtr file, co_await segment->log_file());
  BatchScanner scanner(file, 0, segment->size_bytes(), ScanDepth::whole_batches);
  MOLDAU_FOR_EACH_BATCH (scanner) {
    const Offset last = scanner.header().last_offset();
    if (ranges.empty() && segment->can_index_offset(last)) {
      ranges.push_back({segment->base_offset(), 0, 0});
    } else if (ranges.empty() || last - ranges.back().base_offset > INT32_MAX) {
      // A legacy compressed batch stores its first offset only in its inner messages.
      const auto first = protocol::first_offset_any_magic(scanner.bytes());
      if (!first) co_return fail(Error(protocol::ErrorCode::corrupt_message, first.error().message));
      ranges.push_back({*first, static_cast<uint32_t>(scanner.position()), 0});
    }
    ranges.back().end = static_cast<uint32_t>(scanner.next_position());
  }
  // Unreadable trailing bytes stay in the last new segment, where recovery handles them.
  if (!ranges.empty()) ranges.back().end = segment->size_bytes();
  co_return ranges;
}

task<log_result<>> LogLoader::split(SegmentPtr segment) {
  runtime::FileSystem& files = log_.files();
  MOLDAU_CO_TRY(std::vector<SplitRange> ranges, co_await find_split_ranges(segment));
  MOLDAU_ASSERT_MSG(!ranges.empty(), "a segment without batches cannot overflow");
  // The batch CRC does not cover the base offset, so the overflow may really be corruption.
  const SegmentPtr next = higher_segment(log_.segments, segment->base_offset());
  const auto is_outside = [&](const SplitRange& range) {
    return range.base_offset < segment->base_offset() || (next != nullptr && range.base_offset >= next->base_offset());
  };
  if (const auto invalid = std::ranges::find_if(ranges, is_outside); invalid != ranges.end())
    co_return fail(Error(protocol::ErrorCode::corrupt_message,
                         fmt::format("{} is corrupt: offset {} at position {} belongs to another segment. Copy the "
                                     "readable records with `moldau log salvage`",
                                     segment->path(FileKind::log), invalid->base_offset, invalid->begin)));
  log_warning("{}: index offset overflow; splitting into {} segments", segment->path(FileKind::log), ranges.size());
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> aborted,
                co_await segment->transaction_index().read_all(segment->path(FileKind::transaction_index)));
  const auto file = [this](const SplitRange& range, FileStage stage) {
    return path({range.base_offset, FileKind::log, stage});
  };
  MOLDAU_ASSERT_MSG(ranges.front().begin == 0 && ranges.back().end == segment->size_bytes(),
                    "a split keeps every byte");
  MOLDAU_CO_TRY(const runtime::FileStatus status, co_await files.status(segment->path(FileKind::log)));
  for (const SplitRange& range : ranges) {
    MOLDAU_CO_CHECK(co_await copy_bytes(segment, range.begin, range.end, file(range, FileStage::cleaned)));
    MOLDAU_CO_CHECK(co_await files.set_modified_ms(file(range, FileStage::cleaned), status.modified_ms));
  }
  std::ranges::reverse(ranges);
  for (const SplitRange& range : ranges)
    MOLDAU_CO_CHECK(co_await files.rename(file(range, FileStage::cleaned), file(range, FileStage::swap)));
  MOLDAU_CO_CHECK(co_await files.sync_directory(log_.directory()));

  MOLDAU_CO_CHECK(co_await segment->change_stage(FileStage::deleted));
  const Offset old_base = segment->base_offset();
  log_.segments.erase(old_base);
  for (const SplitRange& range : ranges)
    MOLDAU_CO_CHECK(co_await files.rename(file(range, FileStage::swap), file(range, FileStage::live)));
  MOLDAU_CO_CHECK(co_await files.sync_directory(log_.directory()));
  for (const FileKind kind :
       {FileKind::log, FileKind::offset_index, FileKind::time_index, FileKind::transaction_index}) {
    const auto removed = co_await files.remove(path({old_base, kind, FileStage::deleted}));
    if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  }

  Offset end(INT64_MAX);  // base offset of the following new segment
  for (const SplitRange& range : ranges) {
    SegmentPtr new_segment = log_.make_segment(range.base_offset);
    MOLDAU_CO_CHECK(co_await new_segment->open_existing());
    for (const AbortedTransaction& transaction : aborted)
      if (transaction.last_offset >= range.base_offset && transaction.last_offset < end)
        co_await new_segment->append_aborted(transaction);
    MOLDAU_CO_CHECK(co_await new_segment->rebuild_indexes(log_.config()));
    log_.segments.emplace(range.base_offset, std::move(new_segment));
    end = range.base_offset;
  }
  co_return log_result<>{};
}

}  // namespace moldau::storage
