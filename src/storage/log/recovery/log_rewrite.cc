// Recovery after a failed flush. The page cache may hold data that never reached the disk, and no later flush would
// write it, because the kernel marks those pages clean. Unflushed segments are therefore copied to new files and
// flushed before they are served. Recovery has already verified them and truncated any invalid tail.
#include "storage/log/recovery/log_loader.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

task<log_result<>> LogLoader::rewrite_unflushed(Offset end) {
  const Offset first_unflushed = std::max(log_.durability.recovery_point() - 1, Offset(0));
  for (const SegmentPtr& segment : segments_between(log_.segments, first_unflushed, Offset(INT64_MAX))) {
    const std::string path = segment->path(FileKind::log);
    const std::string new_path = path + ".rewritten";  // ignored by both Moldau and Kafka
    MOLDAU_CO_CHECK(co_await copy_bytes(segment, 0, segment->size_bytes(), new_path));
    segment->close_files();
    MOLDAU_CO_CHECK(co_await log_.files().rename(new_path, path));
    // Recovery rebuilt the indexes, but they may not be on disk either, so sync them too.
    MOLDAU_CO_TRY(const std::vector<FilePtr> unsynced, co_await segment->prepare_flush(log_.config()));
    for (const FilePtr& file : unsynced) MOLDAU_CO_CHECK(co_await file->sync());
    ++report_.segments_rewritten;
  }
  MOLDAU_CO_CHECK(co_await log_.files().sync_directory(log_.directory()));
  log_.durability.open_at(end, end, log_.options.now_ms());
  co_return log_result<>{};
}

}  // namespace moldau::storage
