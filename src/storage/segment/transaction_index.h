// The transaction index of a segment (`.txnindex`) lists the transactions whose abort marker is in that segment. Fetch
// responses include them so that read_committed consumers can skip aborted records.
//
// An entry has 34 bytes: version 0 (16 bits), then producer id, first offset, last offset (that of the marker), and the
// last stable offset at the time of the abort, each 64 bits, big-endian. A segment without aborted transactions has no
// file. Owned by a Segment and used on its shard. Kafka: TransactionIndex, KIP-98.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "runtime/signal.h"
#include "storage/open_files.h"
#include "storage/seal.h"

namespace moldau::storage {

struct AbortedTransaction {
  ProducerId producer_id;
  Offset first_offset;
  Offset last_offset;
  Offset last_stable_offset;
  friend bool operator==(const AbortedTransaction&, const AbortedTransaction&) = default;
};

class TransactionIndex {
 public:
  static constexpr uint32_t entry_size = 34;

  TransactionIndex(OpenFiles& cache, bool may_exist) : slot_(cache, FileUse::index), may_exist_(may_exist) {
    if (!may_exist) digest_.emplace();
  }

  // Encodes and decodes one on-disk entry.
  [[nodiscard]] static std::array<std::byte, entry_size> encode(const AbortedTransaction& aborted);
  [[nodiscard]] static AbortedTransaction decode(const std::byte* entry);
  [[nodiscard]] static TransactionIndexDigest digest_of(std::span<const AbortedTransaction> entries,
                                                        TransactionIndexDigest running_digest = {});

  // The digest of the expected entries, or null for an existing file that has not been verified.
  [[nodiscard]] const std::optional<TransactionIndexDigest>& digest() const { return digest_; }
  void set_digest(TransactionIndexDigest digest) { digest_ = digest; }
  [[nodiscard]] bool may_have_entries() const { return !digest_ || digest_->count > 0; }

  // False if the index file is known not to exist.
  [[nodiscard]] bool may_exist() const { return may_exist_; }
  [[nodiscard]] bool has_unwritten() const { return !unwritten_.empty(); }
  void set_may_exist() {
    may_exist_ = true;
    digest_.reset();
  }

  // Appends an entry, which is visible to readers immediately. If the write fails, as on a full disk, the next append()
  // or prepare_flush() retries the write.
  runtime::task<runtime::io_result<>> append(std::string path, AbortedTransaction aborted);
  // Returns all entries, stopping at the first entry that is torn or has an unknown version.
  runtime::task<runtime::io_result<std::vector<AbortedTransaction>>> read_all(std::string path);
  // Like read_all(), but returns null if the entries do not match the digest.
  runtime::task<runtime::io_result<std::optional<std::vector<AbortedTransaction>>>> read_verified(std::string path);
  // Removes transactions whose marker is at or after `offset`.
  runtime::task<runtime::io_result<>> truncate_to(std::string path, Offset offset);
  // Empties the file, if there is one.
  runtime::task<runtime::io_result<>> reset(std::string path);
  // Writes the buffered entries and returns the file for the caller to sync, or null if there is no file.
  runtime::task<runtime::io_result<runtime::FilePtr>> prepare_flush(std::string path);
  // Opens the file, if it exists, and pins it in the file cache (CachedFile::pin).
  runtime::task<runtime::io_result<>> pin(std::string path);
  void close() { slot_.close(); }

 private:
  runtime::task<runtime::io_result<>> write_pending(std::string path);
  // Null if there is no file.
  runtime::task<runtime::io_result<runtime::FilePtr>> open_if_exists(std::string path);

  CachedFile slot_;
  bool may_exist_;
  std::vector<AbortedTransaction> unwritten_;
  std::optional<TransactionIndexDigest> digest_;
  runtime::Mutex write_mutex_;  // held while modifying the file
};

}  // namespace moldau::storage
