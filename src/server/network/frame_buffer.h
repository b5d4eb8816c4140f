// FrameBuffer: reads the bytes of a connection into large blocks, and returns complete frames without copying them.
//
// A frame is a 4-byte big-endian size followed by that many bytes. Each frame shares ownership of its block, so a
// request's bytes remain valid while the connection continues reading. Memory grows with the bytes received, not with
// the declared size: a client that declares 100 MB and sends ten bytes uses 16 KiB. After a large frame, up to 2 MiB is
// preallocated for the next frame.
//
// Owned by a ClientSession, on its shard.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "server/network/memory_budget.h"

namespace moldau::server {

// A buffer that holds received frames. The block counts against the memory budget until its last frame is released.
class Block {
 public:
  Block(MemoryBudget& budget, size_t capacity, bool overcommits);
  Block(const Block&) = delete;
  Block& operator=(const Block&) = delete;
  ~Block();
  [[nodiscard]] std::byte* data() { return data_.get(); }
  [[nodiscard]] size_t capacity() const { return capacity_; }
  [[nodiscard]] bool overcommits() const { return overcommits_; }

 private:
  MemoryBudget& budget_;
  runtime::Semaphore::Units charge_ = budget_.bytes.consume(0);
  std::unique_ptr<std::byte[]> data_;
  size_t capacity_;
  bool overcommits_;
};

struct Frame {
  std::shared_ptr<Block> owner;
  ByteView bytes;  // without the size prefix
};

enum class FrameError : uint8_t { negative_size, too_large };

class FrameBuffer {
 public:
  static constexpr size_t initial_block_bytes = 16 << 10;
  static constexpr size_t default_block_bytes = 64 << 10;

  FrameBuffer(MemoryBudget& budget, uint32_t max_frame_bytes);

  // Sets the memory budget and maximum frame size for subsequent blocks and frames.
  void set_limits(MemoryBudget& budget, uint32_t max_frame_bytes) {
    budget_ = &budget;
    max_frame_bytes_ = max_frame_bytes;
  }
  [[nodiscard]] MemoryBudget& budget() const { return *budget_; }
  [[nodiscard]] uint32_t max_frame_bytes() const { return max_frame_bytes_; }

  // Returns the next complete frame, null if it is incomplete, or an error if its size is invalid.
  [[nodiscard]] result<std::optional<Frame>, FrameError> next();

  // Returns space for at least one byte. Call after next() has returned null. May copy the incomplete frame to a new
  // block.
  [[nodiscard]] MutableByteView space();
  // Records that `bytes` were read into the last space().
  void commit_read(size_t bytes);

  // Releases a large block that holds no partial frame.
  void shrink();

  // Whether space() would need a block that exceeds the budget.
  [[nodiscard]] bool would_overcommit() const { return !has_room() && exceeds_budget(); }
  // Whether space() would need a large block for which no memory is available. If so, the caller must wait on the
  // budget.
  [[nodiscard]] bool lacks_memory() const;
  // The size of the incomplete frame, with its prefix; 0 if it is not known yet.
  [[nodiscard]] size_t next_frame_bytes() const { return next_frame_bytes_; }
  // How many bytes of the incomplete frame have arrived.
  [[nodiscard]] size_t pending_bytes() const { return end_ - begin_; }
  // The received bytes of the incomplete frame, used to diagnose an invalid frame.
  [[nodiscard]] ByteView pending() const {
    return block_ ? ByteView(block_->data() + begin_, end_ - begin_) : ByteView();
  }

 private:
  [[nodiscard]] size_t target_capacity() const;
  [[nodiscard]] bool has_room() const;
  [[nodiscard]] bool exceeds_budget() const;
  [[nodiscard]] MutableByteView writable_span();
  void move_to(std::shared_ptr<Block> larger);

  MemoryBudget* budget_;
  uint32_t max_frame_bytes_;
  std::shared_ptr<Block> block_;
  size_t begin_ = 0;             // start of the bytes not yet returned by next()
  size_t end_ = 0;               // end of the received bytes
  size_t writable_bytes_ = 0;    // the size of the last space()
  size_t next_frame_bytes_ = 0;  // see next_frame_bytes()
  size_t last_frame_bytes_ = 0;  // the size of the frame that next() returned last
  bool busy_ = false;            // the last read filled the buffer, so use larger blocks
};

}  // namespace moldau::server
