#include "storage/open_files.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::task;

OpenFiles::OpenFiles(runtime::FileSystem& files, size_t limit) : files_(files) {
  MOLDAU_ASSERT_MSG(limit >= 4, "one segment needs its log and three indexes");
  const size_t indexes = std::max<size_t>(limit / 8, 1);
  of_[static_cast<size_t>(FileUse::index)].limit = indexes;
  of_[static_cast<size_t>(FileUse::records)].limit = limit - indexes;
}

OpenFiles::~OpenFiles() { MOLDAU_ASSERT_MSG(open_count() == 0, "a log outlived its file cache"); }

OpenFiles::Recent& OpenFiles::recent(const CachedFile& slot) { return of_[static_cast<size_t>(slot.use_)]; }

void OpenFiles::insert(CachedFile& slot) {
  Recent& of = recent(slot);
  slot.older_ = of.newest;
  slot.newer_ = nullptr;
  if (of.newest != nullptr) of.newest->newer_ = &slot;
  of.newest = &slot;
  if (of.oldest == nullptr) of.oldest = &slot;
  ++of.count;
  while (of.count > of.limit) of.oldest->close();
}

void OpenFiles::remove(CachedFile& slot) {
  Recent& of = recent(slot);
  MOLDAU_ASSERT(of.count > 0);
  (slot.newer_ != nullptr ? slot.newer_->older_ : of.newest) = slot.older_;
  (slot.older_ != nullptr ? slot.older_->newer_ : of.oldest) = slot.newer_;
  slot.newer_ = slot.older_ = nullptr;
  --of.count;
}

void OpenFiles::touch(CachedFile& slot) {
  if (recent(slot).newest == &slot) return;
  remove(slot);
  insert(slot);
}

bool OpenFiles::close_idle() {
  const size_t before = open_count();
  for (Recent& of : of_)
    for (size_t left = (of.count + 1) / 2; left > 0; --left) of.oldest->close();
  return before > 0;
}

task<io_result<FilePtr>> OpenFiles::open(std::string path, runtime::OpenMode mode) {
  auto opened = co_await files_.open(path, mode);
  while (!opened && opened.error().is_shortage() && close_idle()) opened = co_await files_.open(path, mode);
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

void CachedFile::keep_open() {
  if (file_ == nullptr || is_kept_) return;
  cache_->remove(*this);
  is_kept_ = true;
}

void CachedFile::close() {
  if (file_ == nullptr) return;
  if (!is_kept_) cache_->remove(*this);
  is_kept_ = false;
  file_.reset();
}

}  // namespace moldau::storage
