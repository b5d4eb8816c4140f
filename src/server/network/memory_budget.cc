#include "server/network/memory_budget.h"

#include <algorithm>

namespace moldau::server {

std::unique_ptr<std::byte[]> BufferPool::acquire(size_t& capacity) {
  if (capacity >= min_block_bytes) {
    const auto fits = [&](const CachedBlock& block) {
      return block.capacity >= capacity && block.capacity / 2 <= capacity;
    };
    if (const auto block = std::ranges::find_if(blocks_, fits); block != blocks_.end()) {
      capacity = block->capacity;
      cached_bytes_ -= capacity;
      auto memory = std::move(block->memory);
      blocks_.erase(block);
      return memory;
    }
    // Round up, so that frames of similar size can reuse each other's memory.
    capacity = (capacity + min_block_bytes - 1) / min_block_bytes * min_block_bytes;
  }
  return std::make_unique_for_overwrite<std::byte[]>(capacity);
}

void BufferPool::release(std::unique_ptr<std::byte[]> memory, size_t capacity) {
  if (capacity < min_block_bytes || capacity > max_cached_bytes) return;
  // Evict the oldest blocks first: the newest block is still in the CPU cache, and matches the current request size.
  while (cached_bytes_ + capacity > max_cached_bytes) {
    cached_bytes_ -= blocks_.front().capacity;
    blocks_.erase(blocks_.begin());
  }
  blocks_.push_back({std::move(memory), capacity});
  cached_bytes_ += capacity;
}

}  // namespace moldau::server
