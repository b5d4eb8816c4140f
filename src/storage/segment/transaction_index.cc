#include "storage/segment/transaction_index.h"

#include <array>
#include <cerrno>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::OpenMode;
using runtime::task;

namespace {

constexpr int16_t current_version = 0;

}  // namespace

std::array<std::byte, TransactionIndex::entry_size> TransactionIndex::encode(const AbortedTransaction& aborted) {
  std::array<std::byte, TransactionIndex::entry_size> bytes;
  store_be(bytes.data(), current_version);
  store_be(bytes.data() + 2, aborted.producer_id.value());
  store_be(bytes.data() + 10, aborted.first_offset.value());
  store_be(bytes.data() + 18, aborted.last_offset.value());
  store_be(bytes.data() + 26, aborted.last_stable_offset.value());
  return bytes;
}

AbortedTransaction TransactionIndex::decode(const std::byte* entry) {
  return {ProducerId(load_be<int64_t>(entry + 2)), Offset(load_be<int64_t>(entry + 10)),
          Offset(load_be<int64_t>(entry + 18)), Offset(load_be<int64_t>(entry + 26))};
}

TransactionIndexDigest TransactionIndex::digest_of(std::span<const AbortedTransaction> entries,
                                                   TransactionIndexDigest running_digest) {
  for (const AbortedTransaction& entry : entries)
    running_digest = {running_digest.count + 1, crc32c(encode(entry), running_digest.crc)};
  return running_digest;
}

task<io_result<FilePtr>> TransactionIndex::open_if_exists(std::string path) {
  if (!may_exist_) co_return FilePtr{};
  if (FilePtr open = slot_.get_if_open()) co_return open;
  auto opened = co_await slot_.open(std::move(path), OpenMode::read_write);
  if (!opened && opened.error().error_number == ENOENT) {
    may_exist_ = false;
    co_return FilePtr{};
  }
  co_return opened;
}

task<io_result<>> TransactionIndex::append(std::string path, AbortedTransaction aborted) {
  const auto guard = co_await write_mutex_.lock();
  unwritten_.push_back(aborted);
  if (digest_) digest_ = digest_of({&aborted, 1}, *digest_);
  co_return co_await write_pending(std::move(path));
}

task<io_result<>> TransactionIndex::write_pending(std::string path) {
  if (unwritten_.empty()) co_return io_result<>{};
  FilePtr file = slot_.get_if_open();
  if (file == nullptr) {
    MOLDAU_CO_TRY(file, co_await slot_.open(std::move(path), OpenMode::create));
  }
  may_exist_ = true;
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  uint64_t position = size_bytes / entry_size * entry_size;
  while (!unwritten_.empty()) {
    const auto bytes = encode(unwritten_.front());
    const ByteView parts[] = {bytes};
    MOLDAU_CO_CHECK(co_await file->write_at(position, parts));
    position += entry_size;
    unwritten_.erase(unwritten_.begin());
  }
  co_return io_result<>{};
}

task<io_result<std::vector<AbortedTransaction>>> TransactionIndex::read_all(std::string path) {
  std::vector<AbortedTransaction> entries;
  MOLDAU_CO_TRY(const FilePtr file, co_await open_if_exists(std::move(path)));
  if (file == nullptr) co_return unwritten_;
  std::array<std::byte, size_t{entry_size} * 64> block;
  uint64_t position = 0;
  while (true) {
    MOLDAU_CO_TRY(const size_t bytes_read, co_await file->read_at(position, block));
    for (size_t at = 0; at + entry_size <= bytes_read; at += entry_size) {
      if (load_be<int16_t>(block.data() + at) > current_version) co_return entries;
      entries.push_back(decode(block.data() + at));
    }
    if (bytes_read < block.size()) break;
    position += bytes_read;
  }
  entries.insert(entries.end(), unwritten_.begin(), unwritten_.end());
  co_return entries;
}

task<io_result<std::optional<std::vector<AbortedTransaction>>>> TransactionIndex::read_verified(std::string path) {
  MOLDAU_CO_TRY(std::vector<AbortedTransaction> entries, co_await read_all(path));
  if (!digest_ || digest_of(entries) == *digest_) co_return entries;
  const auto guard = co_await write_mutex_.lock();  // the first read may have raced with a write
  MOLDAU_CO_TRY(entries, co_await read_all(std::move(path)));
  if (digest_of(entries) != *digest_) co_return std::nullopt;
  co_return entries;
}

task<io_result<>> TransactionIndex::truncate_to(std::string path, Offset offset) {
  const auto guard = co_await write_mutex_.lock();
  MOLDAU_CO_TRY(const std::vector<AbortedTransaction> entries, co_await read_all(path));
  const size_t written = entries.size() - std::min(entries.size(), unwritten_.size());
  std::erase_if(unwritten_, [offset](const AbortedTransaction& aborted) { return aborted.last_offset >= offset; });
  for (size_t kept = 0; kept < entries.size(); ++kept) {
    if (entries[kept].last_offset < offset) continue;
    // Update the digest only if it matched the entries before truncation. Otherwise truncation would make a corrupt
    // index look valid.
    if (digest_ == digest_of(entries)) digest_ = digest_of(std::span(entries).first(kept));
    if (kept >= written) break;
    MOLDAU_CO_TRY(const FilePtr file, co_await open_if_exists(std::move(path)));
    if (file == nullptr) co_return io_result<>{};
    co_return co_await file->truncate(kept * entry_size);
  }
  co_return io_result<>{};
}

task<io_result<>> TransactionIndex::reset(std::string path) {
  const auto guard = co_await write_mutex_.lock();
  unwritten_.clear();
  digest_.emplace();
  MOLDAU_CO_TRY(const FilePtr file, co_await open_if_exists(std::move(path)));
  if (file == nullptr) co_return io_result<>{};
  co_return co_await file->truncate(0);
}

task<io_result<FilePtr>> TransactionIndex::prepare_flush(std::string path) {
  const auto guard = co_await write_mutex_.lock();
  MOLDAU_CO_CHECK(co_await write_pending(path));
  co_return co_await open_if_exists(std::move(path));
}

task<io_result<>> TransactionIndex::pin(std::string path) {
  MOLDAU_CO_TRY(const FilePtr file, co_await open_if_exists(std::move(path)));
  if (file != nullptr) slot_.pin();
  co_return io_result<>{};
}

}  // namespace moldau::storage
