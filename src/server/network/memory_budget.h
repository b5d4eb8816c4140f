// MemoryBudget: limits the memory for requests on one shard.
//
// Owned by ShardSessions and used only on its shard. Small blocks count against the budget but are allocated without
// waiting, so every connection can always send a request of ordinary size. A connection that needs a large block waits
// until the block fits in the budget. One frame at a time may overcommit the budget; otherwise incomplete frames could
// use up the budget and deadlock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/semaphore.h"

namespace moldau::server {

// Caches a few large blocks for reuse. The kernel must zero fresh pages, which accounts for a sixth of the CPU time
// spent receiving a 1 MB produce request.
class BufferPool {
 public:
  static constexpr size_t min_block_bytes = 256 << 10;
  static constexpr size_t max_cached_bytes = 2 << 20;

  // Returns memory of at least `capacity` bytes, and sets `capacity` to its actual size.
  [[nodiscard]] std::unique_ptr<std::byte[]> acquire(size_t& capacity);
  void release(std::unique_ptr<std::byte[]> memory, size_t capacity);
  [[nodiscard]] size_t cached_bytes() const { return cached_bytes_; }

 private:
  struct CachedBlock {
    std::unique_ptr<std::byte[]> memory;
    size_t capacity;
  };
  std::vector<CachedBlock> blocks_;
  size_t cached_bytes_ = 0;
};

struct MemoryBudget {
  explicit MemoryBudget(size_t limit_bytes) : bytes(limit_bytes) {}

  runtime::Semaphore bytes;       // without the cached blocks and the one that overcommits
  bool is_overcommitted = false;  // one block exceeds the budget
  BufferPool pool;
  runtime::Signal freed;
};

}  // namespace moldau::server
