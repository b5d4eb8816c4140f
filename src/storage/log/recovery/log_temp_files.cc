// Cleans up the temporary files left in a partition directory by an interrupted deletion or compaction, and the
// token of a journal that has been replayed.
#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "storage/journal/journal.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<>> LogLoader::remove_temp_files() {
  runtime::FileSystem& files = log_.files();
  auto entries = co_await files.list(log_.directory());
  if (!entries && entries.error().error_number == ENOENT) {
    MOLDAU_CO_CHECK(co_await files.create_directory(log_.directory()));
    MOLDAU_CO_CHECK(co_await files.sync_directory(log_.options.health->path()));
    co_return log_result<>{};
  }
  if (!entries) co_return fail(Error(entries.error()));
  std::vector<SegmentFileName> temporary;
  Offset min_cleaned_offset(INT64_MAX);
  for (const runtime::DirectoryEntry& entry : *entries) {
    if (entry.is_directory) continue;
    if (const auto name = parse_file_name(entry.name)) {
      (name->stage == FileStage::live ? files_ : temporary).push_back(*name);
      if (name->stage == FileStage::cleaned) min_cleaned_offset = std::min(min_cleaned_offset, name->base_offset);
    } else {
      other_files_.push_back(entry.name);
    }
  }
  // A .swap file at or after the first .cleaned file belongs to the same incomplete compaction, so it is discarded too,
  // and first: without the .cleaned files, it would look complete.
  std::ranges::partition(temporary, [](const SegmentFileName& name) { return name.stage != FileStage::cleaned; });
  std::vector<SegmentFileName> complete_swaps;
  for (const SegmentFileName& name : temporary) {
    MOLDAU_ASSERT(name.stage != FileStage::live);
    if (log_.options.lost_journal != nullptr && name.base_offset >= Offset(min_journal_token)) {
      has_lost_journal_ = true;
      if (log_.options.lost_journal->keep_token(path(name))) continue;
    }
    if (name.stage == FileStage::swap && name.base_offset < min_cleaned_offset)
      complete_swaps.push_back(name);
    else
      MOLDAU_CO_CHECK(co_await files.remove(path(name)));
  }
  if (!complete_swaps.empty()) MOLDAU_CO_CHECK(co_await finish_swaps(complete_swaps));
  std::ranges::sort(files_, {}, &SegmentFileName::base_offset);
  co_return log_result<>{};
}

// Completes interrupted swaps. Each `.swap` segment is fully written, so delete the segments that it replaces and
// rename it into place.
task<log_result<>> LogLoader::finish_swaps(const std::vector<SegmentFileName>& swaps) {
  runtime::FileSystem& files = log_.files();
  Offset first(INT64_MAX);
  Offset last(INT64_MIN);
  for (const SegmentFileName& name : swaps) {
    if (name.kind != FileKind::log) continue;
    first = std::min(first, name.base_offset);
    MOLDAU_CO_TRY(const FilePtr file, co_await log_.open_file(path(name), runtime::OpenMode::read));
    MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
    BatchScanner scanner(file, 0, size_bytes);
    Offset next = name.base_offset;
    MOLDAU_FOR_EACH_BATCH (scanner) {
      next = scanner.header().next_offset();
    }
    // A batch in a newer format hides the `.swap` segment's end offset, so we cannot tell which segments to replace.
    if (const NewerBatch* newer = scanner.newer_batch(next)) co_return fail(newer_format_error(path(name), *newer));
    last = std::max(last, next);
  }
  const auto is_replaced = [=](const auto& name) { return name.base_offset >= first && name.base_offset < last; };
  for (const SegmentFileName& name : files_)
    if (is_replaced(name)) MOLDAU_CO_CHECK(co_await files.remove(path(name)));
  std::erase_if(files_, is_replaced);
  for (SegmentFileName name : swaps) {
    const std::string from = path(name);
    name.stage = FileStage::live;
    log_info("{}: completing an interrupted compaction from swap file {}", log_.directory(), from);
    MOLDAU_CO_CHECK(co_await files.rename(from, path(name)));
    files_.push_back(name);
  }
  MOLDAU_CO_CHECK(co_await files.sync_directory(log_.directory()));
  co_return log_result<>{};
}

}  // namespace moldau::storage
