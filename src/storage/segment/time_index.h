// The time index of a segment (`.timeindex`): a sparse map from timestamps to offsets (KIP-33).
//
// An entry has twelve bytes: a timestamp (64 bits) and an offset relative to the segment's base offset (32 bits). No
// record at or before that offset has a larger timestamp. Timestamps strictly increase, and offsets never decrease. One
// slot is reserved for the entry added when the segment is rolled or closed. Kafka: TimeIndex.
#pragma once

#include <string>

#include "base/ids.h"
#include "storage/segment/index_file.h"

namespace moldau::storage {

struct TimestampOffset {
  int64_t timestamp_ms = -1;
  Offset offset;
  friend bool operator==(const TimestampOffset&, const TimestampOffset&) = default;
};

class TimeIndex {
 public:
  static constexpr uint32_t entry_size = 12;

  TimeIndex(OpenFiles& cache, Offset base_offset) : file_(cache, entry_size), base_offset_(base_offset) {}

  [[nodiscard]] IndexFile& file() { return file_; }
  [[nodiscard]] uint32_t entries() const { return file_.entries(); }
  [[nodiscard]] bool is_full(uint32_t index_bytes) const { return entries() + 1 >= index_bytes / entry_size; }
  // Returns (-1, base offset) if the index is empty.
  [[nodiscard]] TimestampOffset last_entry() const { return last_entry_; }

  // Loads the entry count and the last entry. Returns false if the file fails the sanity check.
  runtime::task<runtime::io_result<bool>> load(std::string path);
  // Like load(), but after a process crash: ignores preallocated zeros and a torn last entry.
  runtime::task<runtime::io_result<>> load_after_crash(std::string path);
  void start_empty();

  // Appends the entry if its timestamp is larger than the last entry's and its offset is not smaller.
  void maybe_append(TimestampOffset entry);
  // Returns the last entry with timestamp <= `timestamp_ms`, or (-1, base offset).
  runtime::task<runtime::io_result<TimestampOffset>> lookup(std::string path, int64_t timestamp_ms);
  // Removes entries at or above `offset`.
  runtime::task<runtime::io_result<>> truncate_to(std::string path, Offset offset);

 private:
  runtime::task<runtime::io_result<TimestampOffset>> entry(std::string path, uint32_t n);

  IndexFile file_;
  Offset base_offset_;
  TimestampOffset last_entry_{-1, base_offset_};
};

}  // namespace moldau::storage
