// MemoryBudget: limits the memory for requests on one shard.
//
// Owned by ShardSessions, and used on its shard only. Small blocks count but never wait, so that every connection can
// always send a request of ordinary size. Connections that need a large block wait until it fits. So that
// incomplete frames cannot wait for each other for ever, one frame at a time may overdraw the budget.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/signal.h"

namespace moldau::server {

// Keeps the memory of a few large blocks for reuse. The kernel must clear fresh pages, which takes a sixth of the CPU
// time to receive a produce request of 1 MB.
class SpareMemory {
 public:
  static constexpr size_t min_block_bytes = 256 << 10;
  static constexpr size_t max_kept_bytes = 2 << 20;

  // Returns memory of at least `capacity` bytes, and sets `capacity` to its actual size.
  [[nodiscard]] std::unique_ptr<std::byte[]> take(size_t& capacity);
  void give_back(std::unique_ptr<std::byte[]> memory, size_t capacity);
  [[nodiscard]] size_t kept_bytes() const { return kept_bytes_; }

 private:
  struct Piece {
    std::unique_ptr<std::byte[]> memory;
    size_t capacity;
  };
  std::vector<Piece> pieces_;
  size_t kept_bytes_ = 0;
};

struct MemoryBudget {
  explicit MemoryBudget(size_t limit) : limit_bytes(limit) {}

  size_t limit_bytes;
  size_t used_bytes = 0;
  bool is_overdrawn = false;  // by a block that is not counted as used
  SpareMemory spare;          // not counted as used
  runtime::Signal freed;

  void take(size_t bytes) { used_bytes += bytes; }
  void give_back(size_t bytes) {
    MOLDAU_ASSERT(used_bytes >= bytes);
    used_bytes -= bytes;
    if (used_bytes <= limit_bytes) freed.notify_all();
  }
  [[nodiscard]] bool has_room(size_t bytes = 0) const { return used_bytes + bytes <= limit_bytes; }
};

}  // namespace moldau::server
