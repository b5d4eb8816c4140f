// TailCache: the small batches that the leaders on one shard have appended in the last moments.
//
// Followers and consumers that keep up all want these. Here they get them without a search in the index and without a
// system call. It is one ring of bytes, in which each batch points to the one before it in its log, so an idle log
// takes no memory. One per shard, used on that shard only.
#pragma once

#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/ids.h"

namespace moldau::storage {

class TailCache {
 public:
  // Names a batch; remains safe to use after the batch was overwritten.
  enum class Handle : uint64_t { none = 0 };
  static constexpr size_t capacity_bytes = 256 << 10;
  static constexpr size_t max_batch_bytes = 8 << 10;
  // Older batches come from their file, where readers notice damage (Segment::review_trust).
  static constexpr int64_t max_age_ms = 20;

  // Adds the batch with the offsets [first, end), which directly follows `previous` in its log. Returns none if it is
  // too large.
  [[nodiscard]] Handle add(Handle previous, ByteView batch, Offset first, Offset end, int64_t now_ms);
  // The batches with exactly the offsets [from, to), of the log whose last batch is `newest`. Empty unless all of them
  // are here, and they are few and fit into `max_bytes`.
  [[nodiscard]] Bytes read(Handle newest, Offset from, Offset to, size_t max_bytes, int64_t now_ms) const;

 private:
  struct Entry {  // followed by the batch
    Handle previous;
    Offset first;
    Offset end;
    int64_t appended_ms;
    size_t size_bytes;
  };

  std::unique_ptr<std::byte[]> ring_;  // allocated by the first add()
  // Positions only grow; a handle is the position of its entry. They start so high that `none` is overwritten already.
  uint64_t head_ = 2 * capacity_bytes;
};

}  // namespace moldau::storage
