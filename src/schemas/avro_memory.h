// Gives libavro its memory from an arena. On invalid input it allocates whatever length the input declares, and leaks
// what it has built so far. libavro also keeps its last error in a global variable, so only one thread may use it at a
// time.
#pragma once

#include <avro/allocation.h>

#include <algorithm>
#include <cstring>
#include <memory_resource>

namespace moldau::schemas {

// Every call that makes libavro allocate or free must be within the lifetime of exactly one AvroMemory.
class AvroMemory {
 public:
  AvroMemory(std::pmr::monotonic_buffer_resource& arena, size_t max_block_bytes)
      : arena_(arena), max_block_bytes_(max_block_bytes) {
    avro_set_allocator(&reallocate, this);
  }
  AvroMemory(const AvroMemory&) = delete;
  AvroMemory& operator=(const AvroMemory&) = delete;
  ~AvroMemory() { avro_set_allocator(nullptr, nullptr); }

  [[nodiscard]] size_t last_block_bytes() const { return last_block_bytes_; }

 private:
  static void* reallocate(void* context, void* old_block, size_t old_bytes, size_t bytes) {
    auto& self = *static_cast<AvroMemory*>(context);
    if (bytes == 0 || bytes > self.max_block_bytes_) return nullptr;
    void* block = self.arena_.allocate(bytes);
    if (old_block != nullptr) std::memcpy(block, old_block, std::min(old_bytes, bytes));
    self.last_block_bytes_ = bytes;
    return block;
  }

  std::pmr::monotonic_buffer_resource& arena_;
  size_t max_block_bytes_;
  size_t last_block_bytes_ = 0;
};

}  // namespace moldau::schemas
