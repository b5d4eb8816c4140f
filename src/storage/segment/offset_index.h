// The offset index of a segment (`.index`): sparse pairs of an offset and the file position of its batch.
//
// An entry has eight bytes: the offset relative to the segment's base offset, and the position, each a big-endian
// 32-bit integer. The offset is the last offset of a batch, and the position is the start of that batch. A lookup finds
// the greatest entry at or below the target, and the log is scanned from there. Kafka: OffsetIndex.
#pragma once

#include <optional>
#include <string>

#include "base/ids.h"
#include "storage/segment/index_file.h"

namespace moldau::storage {

struct OffsetPosition {
  Offset offset;
  uint32_t position = 0;
  friend bool operator==(const OffsetPosition&, const OffsetPosition&) = default;
};

class OffsetIndex {
 public:
  static constexpr uint32_t entry_size = 8;

  OffsetIndex(OpenFiles& cache, Offset base_offset) : file_(cache, entry_size), base_offset_(base_offset) {}

  [[nodiscard]] IndexFile& file() { return file_; }
  [[nodiscard]] uint32_t entries() const { return file_.entries(); }
  [[nodiscard]] bool is_full(uint32_t index_bytes) const { return entries() >= index_bytes / entry_size; }
  // The offset of the last entry, or the base offset if the index is empty.
  [[nodiscard]] Offset last_offset() const { return last_offset_; }

  // Loads the entry count and the last entry. Returns false if the file fails the sanity check.
  runtime::task<runtime::io_result<bool>> load(std::string path);
  // Like load(), but after a process crash: ignores the preallocated zeros at the end of the file.
  runtime::task<runtime::io_result<>> load_after_crash(std::string path);
  void start_empty();
  // Returns (base offset, 0) if the index is empty.
  runtime::task<runtime::io_result<OffsetPosition>> last_entry(std::string path);

  // Offsets must be strictly increasing.
  void append(Offset offset, uint32_t position);
  // Returns the greatest entry at or below `target`, or (base offset, 0) if there is none.
  runtime::task<runtime::io_result<OffsetPosition>> lookup(std::string path, Offset target);
  // Returns the first entry at or after file position `position`.
  runtime::task<runtime::io_result<std::optional<OffsetPosition>>> first_at_or_after(std::string path,
                                                                                     uint64_t position);
  // Removes entries at or above `offset`.
  runtime::task<runtime::io_result<>> truncate_to(std::string path, Offset offset);

 private:
  runtime::task<runtime::io_result<OffsetPosition>> entry(std::string path, uint32_t n);
  [[nodiscard]] OffsetPosition parse(const std::byte* at) const;

  IndexFile file_;
  Offset base_offset_;
  Offset last_offset_ = base_offset_;
};

}  // namespace moldau::storage
