// OpenFiles is an LRU cache that limits how many files the logs of one shard keep open.
//
// Each segment file has a CachedFile, a slot that opens it on demand. Log files and indexes have separate limits, so
// reading an old segment does not evict files that are being appended to, and the rarely used indexes take only a small
// share of the descriptors. An idle segment therefore holds at most one descriptor. A FilePtr keeps its file open even
// after eviction.
//
// When the process runs out of file descriptors, the cache closes half of its files and retries. Each shard has its own
// instance, which is used only on that shard and must outlive its slots.
#pragma once

#include <cstddef>
#include <string>

#include "runtime/file.h"

namespace moldau::storage {

class CachedFile;

enum class FileUse : uint8_t { records, index };

class OpenFiles {
 public:
  // `limit` covers log files and indexes together, and must be at least 4.
  OpenFiles(runtime::FileSystem& files, size_t limit);
  OpenFiles(const OpenFiles&) = delete;
  OpenFiles& operator=(const OpenFiles&) = delete;
  ~OpenFiles();

  [[nodiscard]] runtime::FileSystem& files() { return files_; }
  [[nodiscard]] size_t open_count() const { return lists_[0].count + lists_[1].count; }
  [[nodiscard]] size_t open_count(FileUse use) const { return lists_[static_cast<size_t>(use)].count; }

  // Opens an uncached file. Like FileSystem::open, but evicts cached files if the process is out of descriptors.
  runtime::task<runtime::io_result<runtime::FilePtr>> open(std::string path, runtime::OpenMode mode);

 private:
  friend CachedFile;
  // The open slots of one FileUse, linked from most to least recently used.
  struct LruList {
    size_t limit = 0;
    size_t count = 0;
    CachedFile* newest = nullptr;
    CachedFile* oldest = nullptr;
  };

  LruList& lru_list(const CachedFile& slot);
  void touch(CachedFile& slot);
  void insert(CachedFile& slot);
  void remove(CachedFile& slot);
  // Closes the least recently used half of the files. Returns false if none was open.
  bool evict_lru_half();

  runtime::FileSystem& files_;
  LruList lists_[2];  // by FileUse
};

class CachedFile {
 public:
  CachedFile(OpenFiles& cache, FileUse use) : cache_(&cache), use_(use) {}
  CachedFile(const CachedFile&) = delete;
  CachedFile& operator=(const CachedFile&) = delete;
  ~CachedFile() { close(); }

  // Returns null if the file is not currently open.
  [[nodiscard]] runtime::FilePtr get_if_open() {
    if (file_ != nullptr && !is_pinned_) cache_->touch(*this);
    return file_;
  }
  // Opens and caches the file at `path`, possibly evicting another. If two tasks open it concurrently, only one handle
  // is cached.
  runtime::task<runtime::io_result<runtime::FilePtr>> open(std::string path, runtime::OpenMode mode);
  // Pins the file until close(): it is neither evicted nor counted toward the limit. Used for a file that is about to
  // be renamed or unlinked while it may still have readers.
  void pin();
  // Drops the cached handle. Called before the file is renamed or removed, and on destruction.
  void close();
  [[nodiscard]] runtime::FileSystem& files() { return cache_->files(); }

 private:
  friend OpenFiles;
  OpenFiles* cache_;
  runtime::FilePtr file_;
  FileUse use_;
  bool is_pinned_ = false;
  CachedFile* newer_ = nullptr;
  CachedFile* older_ = nullptr;
};

}  // namespace moldau::storage
