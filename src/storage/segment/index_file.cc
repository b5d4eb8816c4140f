#include "storage/segment/index_file.h"

#include <cerrno>

#include "base/assert.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::OpenMode;
using runtime::task;

task<io_result<bool>> IndexFile::load(std::string path) {
  const auto status = co_await slot_.files().status(path);
  if (is_loaded_) co_return false;
  if (!status && status.error().error_number != ENOENT) co_return fail(status.error());
  exists_ = status.has_value();
  const uint64_t size_bytes = exists_ ? status->size_bytes : 0;
  written_entries_ = static_cast<uint32_t>(size_bytes / entry_size_);
  has_partial_entry_ = size_bytes % entry_size_ != 0;
  co_return true;
}

void IndexFile::start_empty() {
  written_entries_ = 0;
  pending_.clear();
  is_loaded_ = true;
  has_partial_entry_ = false;
  is_preallocated_ = true;
}

task<io_result<FilePtr>> IndexFile::file(std::string path, OpenMode mode) {
  if (FilePtr handle = slot_.get_if_open()) return runtime::ready(io_result<FilePtr>(std::move(handle)));
  return slot_.open(std::move(path), mode);
}

void IndexFile::append(ByteView entry) {
  MOLDAU_ASSERT(is_loaded_ && entry.size() == entry_size_);
  pending_.insert(pending_.end(), entry.begin(), entry.end());
}

task<io_result<>> IndexFile::write_pending(std::string path, uint64_t full_size_bytes) {
  if (pending_.empty() && exists_) co_return io_result<>{};
  MOLDAU_CO_TRY(const FilePtr handle, co_await file(std::move(path), OpenMode::create));
  if (!is_preallocated_ || !exists_) {
    if (full_size_bytes > uint64_t{written_entries_} * entry_size_)
      MOLDAU_CO_CHECK(co_await handle->truncate(full_size_bytes));
    is_preallocated_ = true;
    exists_ = true;
  }
  if (!pending_.empty()) {
    const ByteView parts[] = {pending_};
    MOLDAU_CO_CHECK(co_await handle->write_at(uint64_t{written_entries_} * entry_size_, parts));
    written_entries_ += static_cast<uint32_t>(pending_.size() / entry_size_);
    pending_.clear();
  }
  co_return io_result<>{};
}

task<io_result<>> IndexFile::read(std::string path, uint32_t from, uint32_t count, MutableByteView into) {
  MOLDAU_ASSERT(into.size() == size_t{count} * entry_size_);
  if (uint64_t{from} + count > entries()) co_return fail(runtime::IoError{EAGAIN, "read", std::move(path)});
  const uint32_t entries_in_file = from < written_entries_ ? std::min(count, written_entries_ - from) : 0;
  const size_t file_bytes = size_t{entries_in_file} * entry_size_;
  if (entries_in_file < count) {
    const size_t pending_from = size_t{from + entries_in_file - written_entries_} * entry_size_;
    std::memcpy(into.data() + file_bytes, pending_.data() + pending_from, into.size() - file_bytes);
  }
  if (entries_in_file == 0) co_return io_result<>{};
  std::string name = path;
  MOLDAU_CO_TRY(const FilePtr handle, co_await file(std::move(path), OpenMode::read_write));
  MOLDAU_CO_TRY(const size_t bytes_read,
                co_await handle->read_at(uint64_t{from} * entry_size_, into.first(file_bytes)));
  if (from + entries_in_file > written_entries_) co_return fail(runtime::IoError{EAGAIN, "read", std::move(name)});
  if (bytes_read != file_bytes) co_return fail(runtime::IoError{EIO, "read", std::move(name)});
  co_return io_result<>{};
}

task<io_result<>> IndexFile::truncate(std::string path, uint32_t entries_kept) {
  MOLDAU_ASSERT(entries_kept <= entries());
  if (entries_kept >= written_entries_) {
    pending_.resize(size_t{entries_kept - written_entries_} * entry_size_);
    co_return io_result<>{};
  }
  pending_.clear();
  written_entries_ = entries_kept;
  // The removed entries must read as zeros again, so truncate now and let the next write preallocate.
  MOLDAU_CO_TRY(const FilePtr handle, co_await file(std::move(path), OpenMode::read_write));
  MOLDAU_CO_CHECK(co_await handle->truncate(uint64_t{written_entries_} * entry_size_));
  is_preallocated_ = false;
  co_return io_result<>{};
}

task<io_result<>> IndexFile::trim(std::string path) {
  if (!is_preallocated_ && exists_ && pending_.empty() && !has_partial_entry_) co_return io_result<>{};
  MOLDAU_CO_TRY(const FilePtr handle, co_await file(std::move(path), OpenMode::create));
  exists_ = true;
  if (!pending_.empty()) {
    const ByteView parts[] = {pending_};
    MOLDAU_CO_CHECK(co_await handle->write_at(uint64_t{written_entries_} * entry_size_, parts));
    written_entries_ += static_cast<uint32_t>(pending_.size() / entry_size_);
    Bytes().swap(pending_);
  }
  MOLDAU_CO_CHECK(co_await handle->truncate(uint64_t{written_entries_} * entry_size_));
  is_preallocated_ = false;
  has_partial_entry_ = false;
  co_return io_result<>{};
}

task<io_result<FilePtr>> IndexFile::prepare_flush(std::string path, uint64_t full_size_bytes) {
  if (!is_loaded_) co_return FilePtr{};
  MOLDAU_CO_CHECK(co_await write_pending(path, full_size_bytes));
  co_return co_await file(std::move(path), OpenMode::read_write);
}

task<io_result<>> IndexFile::pin(std::string path) {
  MOLDAU_ASSERT(is_loaded_);
  if (!exists_) co_return io_result<>{};
  MOLDAU_CO_TRY(const FilePtr handle, co_await file(std::move(path), OpenMode::read_write));
  slot_.pin();
  co_return io_result<>{};
}

}  // namespace moldau::storage
