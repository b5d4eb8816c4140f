// IndexFile: a file of fixed-size entries, underlying the offset index and the time index.
//
// As in Kafka, the active segment's index is preallocated to its full size (as a sparse file) and trimmed to its
// entries when the segment is rolled or closed. New entries are buffered briefly; crash recovery rebuilds missing
// entries from the log. The file is read rather than memory-mapped, so an idle index uses no memory. Owned by a Segment
// and used on its shard. Writers must hold the log's mutex; readers need no lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "storage/open_files.h"

namespace moldau::storage {

class IndexFile {
 public:
  IndexFile(OpenFiles& cache, uint32_t entry_size) : slot_(cache, FileUse::index), entry_size_(entry_size) {}

  // Derives the entry count from the size of the file at `path`; a missing file counts as empty. A partial trailing
  // entry is ignored and reported by has_partial_entry(). Returns false if another task finished loading the index
  // first. The owning index must call mark_loaded() after it has read the entries that it caches; until then,
  // concurrent tasks repeat the load.
  runtime::task<runtime::io_result<bool>> load(std::string path);
  void mark_loaded() { is_loaded_ = true; }
  // Marks the index as loaded and empty without reading the file. Use for an index that is new or is about to be
  // rebuilt.
  void start_empty();
  [[nodiscard]] bool is_loaded() const { return is_loaded_; }
  [[nodiscard]] bool has_partial_entry() const { return has_partial_entry_; }

  [[nodiscard]] uint32_t entries() const {
    return written_entries_ + static_cast<uint32_t>(pending_.size() / entry_size_);
  }

  void append(ByteView entry);
  [[nodiscard]] bool should_write() const { return pending_.size() >= max_pending_bytes; }
  // Writes the buffered entries. The first write preallocates the file to `full_size_bytes`.
  runtime::task<runtime::io_result<>> write_pending(std::string path, uint64_t full_size_bytes);

  // Copies entries [from, from + count) into `into`. Fails with EAGAIN if a concurrent truncation removed them.
  runtime::task<runtime::io_result<>> read(std::string path, uint32_t from, uint32_t count, MutableByteView into);

  // Keeps only the first `entries` entries.
  runtime::task<runtime::io_result<>> truncate(std::string path, uint32_t entries);
  // Declares that the file holds only zeros after the first `entries` entries. The next trim() removes the zeros.
  void set_entry_count(uint32_t entries) {
    written_entries_ = entries;
    is_preallocated_ = true;
  }
  // Writes the buffered entries and truncates the file to its entries. Creates the file if it is missing.
  runtime::task<runtime::io_result<>> trim(std::string path);
  // Writes the buffered entries and returns the file for the caller to sync; null if the index was never loaded.
  runtime::task<runtime::io_result<runtime::FilePtr>> prepare_flush(std::string path, uint64_t full_size_bytes);
  // Opens the file, if it exists, and pins it in the file cache (CachedFile::pin).
  runtime::task<runtime::io_result<>> pin(std::string path);
  void close() { slot_.close(); }

 private:
  static constexpr size_t max_pending_bytes = 768;

  runtime::task<runtime::io_result<runtime::FilePtr>> file(std::string path, runtime::OpenMode mode);

  CachedFile slot_;
  uint32_t entry_size_;
  uint32_t written_entries_ = 0;  // entries in the file
  bool is_loaded_ = false;
  bool has_partial_entry_ = false;
  bool is_preallocated_ = false;  // the file may be longer than its entries
  bool exists_ = false;
  Bytes pending_;
};

}  // namespace moldau::storage
