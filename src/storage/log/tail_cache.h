// TailCache holds small batches that were recently appended by the leaders on one shard.
//
// The cache serves caught-up followers and consumers without an index lookup or a system call. All logs share one ring
// buffer, in which each batch links to its predecessor in the same log, so an idle log uses no memory. Each shard has
// its own instance, which is used only on that shard.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/ids.h"

namespace moldau::storage {

class TailCache {
 public:
  // Identifies a batch. Remains safe to use after the batch is overwritten.
  enum class Handle : uint64_t { none = 0 };
  static constexpr size_t capacity_bytes = 256 << 10;
  static constexpr size_t max_batch_bytes = 8 << 10;
  // Older batches are read from the file, so that corruption is detected (Segment::invalidate_stale_verification).
  static constexpr int64_t max_age_ms = 20;

  // Adds the batch with the offsets [first, end), which directly follows `previous` in its log. Returns Handle::none if
  // the batch exceeds max_batch_bytes.
  [[nodiscard]] Handle add(Handle previous, ByteView batch, Offset first, Offset end, int64_t now_ms);
  // Returns the batches that cover exactly [from, to) in the log whose last batch is `newest`. Returns an empty buffer
  // unless all are cached, are among the log's last few batches, and fit in `max_bytes`.
  [[nodiscard]] Bytes read(Handle newest, Offset from, Offset to, size_t max_bytes, int64_t now_ms) const;

 private:
  struct Entry {  // the header that precedes each batch in the ring buffer
    Handle previous;
    Offset first;
    Offset end;
    int64_t appended_ms;
    size_t size_bytes;
  };

  std::unique_ptr<std::byte[]> ring_;  // allocated by the first add()
  // The next write position. Positions only increase, and a handle is the position of its entry. The initial value
  // makes Handle::none look like an overwritten entry.
  uint64_t head_ = 2 * capacity_bytes;
};

}  // namespace moldau::storage
