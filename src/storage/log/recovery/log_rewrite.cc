// Recovery after a failed flush. The page cache may hold data that never reached the disk, and no later flush would
// write it, because the kernel marks those pages clean. Unflushed segments are therefore copied to new files and
// flushed before they are served. Recovery has already verified them and truncated any invalid tail.
#include "base/log.h"
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

static constexpr std::string_view rewritten_suffix = ".rewritten";  // ignored by both Moldau and Kafka
static constexpr size_t rewrite_block_bytes = 256 * 1024;

task<log_result<>> LogLoader::rewrite_unflushed(Offset end) {
  const Offset first_unflushed = std::max(log_.durability.recovery_point() - 1, Offset(0));
  for (const SegmentPtr& segment : segments_between(log_.segments, first_unflushed, Offset(INT64_MAX))) {
    MOLDAU_CO_CHECK(co_await rewrite(segment));
    ++report_.segments_rewritten;
  }
  MOLDAU_CO_CHECK(co_await log_.files().sync_directory(log_.directory()));
  log_.durability.open_at(end, end, log_.options.now_ms());
  co_return log_result<>{};
}

task<log_result<>> LogLoader::rewrite(SegmentPtr segment) {
  const std::string path = segment->path(FileKind::log);
  const std::string new_path = path + std::string(rewritten_suffix);
  {
    MOLDAU_CO_TRY(const FilePtr from, co_await segment->log_file());
    MOLDAU_CO_TRY(const FilePtr to, co_await log_.open_file(new_path, runtime::OpenMode::truncate));
    Bytes block(rewrite_block_bytes);
    for (uint64_t position = 0; position < segment->size_bytes();) {
      MOLDAU_CO_TRY(const size_t bytes_read, co_await from->read_at(position, block));
      if (bytes_read == 0) co_return fail(Error(runtime::IoError{EIO, "read", path}));
      const ByteView parts[] = {ByteView(block).first(bytes_read)};
      MOLDAU_CO_CHECK(co_await to->write_at(position, parts));
      position += bytes_read;
    }
    MOLDAU_CO_CHECK(co_await to->sync());
  }
  segment->close_files();
  MOLDAU_CO_CHECK(co_await log_.files().rename(new_path, path));
  // Recovery rebuilt the indexes, but they may not be on disk either, so sync them too.
  MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await segment->prepare_flush(log_.config()));
  for (const FilePtr& file : unsynced) MOLDAU_CO_CHECK(co_await file->sync());
  co_return log_result<>{};
}

}  // namespace moldau::storage
