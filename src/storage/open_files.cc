#include "storage/open_files.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::task;

OpenFiles::OpenFiles(runtime::FileSystem& files, size_t limit) : files_(files) {
  MOLDAU_ASSERT_MSG(limit >= 4, "one segment needs its log and three indexes");
  const size_t index_limit = std::max<size_t>(limit / 8, 1);
  lists_[static_cast<size_t>(FileUse::index)].limit = index_limit;
  lists_[static_cast<size_t>(FileUse::records)].limit = limit - index_limit;
}

OpenFiles::~OpenFiles() { MOLDAU_ASSERT_MSG(open_count() == 0, "a log outlived its file cache"); }

OpenFiles::LruList& OpenFiles::lru_list(const CachedFile& slot) { return lists_[static_cast<size_t>(slot.use_)]; }

void OpenFiles::insert(CachedFile& slot) {
  LruList& list = lru_list(slot);
  slot.older_ = list.newest;
  slot.newer_ = nullptr;
  if (list.newest != nullptr) list.newest->newer_ = &slot;
  list.newest = &slot;
  if (list.oldest == nullptr) list.oldest = &slot;
  ++list.count;
  while (list.count > list.limit) list.oldest->close();
}

void OpenFiles::remove(CachedFile& slot) {
  LruList& list = lru_list(slot);
  MOLDAU_ASSERT(list.count > 0);
  (slot.newer_ != nullptr ? slot.newer_->older_ : list.newest) = slot.older_;
  (slot.older_ != nullptr ? slot.older_->newer_ : list.oldest) = slot.newer_;
  slot.newer_ = slot.older_ = nullptr;
  --list.count;
}

void OpenFiles::touch(CachedFile& slot) {
  if (lru_list(slot).newest == &slot) return;
  remove(slot);
  insert(slot);
}

bool OpenFiles::evict_lru_half() {
  const size_t previous_count = open_count();
  for (LruList& list : lists_)
    for (size_t left = (list.count + 1) / 2; left > 0; --left) list.oldest->close();
  return previous_count > 0;
}

task<io_result<FilePtr>> OpenFiles::open(std::string path, runtime::OpenMode mode) {
  auto opened = co_await files_.open(path, mode);
  while (!opened && opened.error().is_resource_exhausted() && evict_lru_half())
    opened = co_await files_.open(path, mode);
  co_return opened;
}

task<io_result<FilePtr>> CachedFile::open(std::string path, runtime::OpenMode mode) {
  MOLDAU_CO_TRY(FilePtr opened, co_await cache_->open(std::move(path), mode));
  if (file_ == nullptr) {
    file_ = opened;
    cache_->insert(*this);
  }
  co_return opened;
}

void CachedFile::pin() {
  if (file_ == nullptr || is_pinned_) return;
  cache_->remove(*this);
  is_pinned_ = true;
}

void CachedFile::close() {
  if (file_ == nullptr) return;
  if (!is_pinned_) cache_->remove(*this);
  is_pinned_ = false;
  file_.reset();
}

}  // namespace moldau::storage
