#include "server/network/frame_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace moldau::server {

static constexpr size_t size_prefix_bytes = 4;
static constexpr size_t max_preallocation_bytes = 2 << 20;  // max allocation based only on a frame's declared size
static constexpr size_t min_read_bytes = 2048;              // a smaller read is not worth a system call

Block::Block(MemoryBudget& budget, size_t capacity, bool overcommits)
    : budget_(budget), capacity_(capacity), overcommits_(overcommits) {
  data_ = budget_.pool.acquire(capacity_);
  if (overcommits)
    MOLDAU_ASSERT(!std::exchange(budget_.is_overcommitted, true));
  else
    charge_.grow(capacity_);
}

Block::~Block() {
  budget_.pool.release(std::move(data_), capacity_);
  charge_.shrink(charge_.count());
  if (overcommits_) budget_.is_overcommitted = false;
  if (overcommits_ || budget_.bytes.has_room(0)) budget_.freed.notify_all();
}

FrameBuffer::FrameBuffer(MemoryBudget& budget, uint32_t max_frame_bytes)
    : budget_(&budget), max_frame_bytes_(max_frame_bytes) {}

result<std::optional<Frame>, FrameError> FrameBuffer::next() {
  if (end_ - begin_ < size_prefix_bytes) {
    next_frame_bytes_ = 0;
    return std::nullopt;
  }
  const auto size = load_be<int32_t>(block_->data() + begin_);
  if (size < 0) return fail(FrameError::negative_size);
  if (static_cast<uint32_t>(size) > max_frame_bytes_) return fail(FrameError::too_large);
  next_frame_bytes_ = size_prefix_bytes + static_cast<size_t>(size);
  if (end_ - begin_ < next_frame_bytes_) return std::nullopt;
  Frame frame{block_, ByteView(block_->data() + begin_ + size_prefix_bytes, static_cast<size_t>(size))};
  begin_ += next_frame_bytes_;
  last_frame_bytes_ = std::exchange(next_frame_bytes_, 0);
  return std::optional<Frame>(std::move(frame));
}

size_t FrameBuffer::target_capacity() const {
  // A large frame is usually followed by another large frame. Start the next frame in a small block, because the bytes
  // that arrive before the frame size is known must be copied to the frame's own block.
  const bool has_many_small_frames = busy_ && last_frame_bytes_ <= default_block_bytes;
  const size_t base_capacity =
      has_many_small_frames && budget_->bytes.has_room(0) ? default_block_bytes : initial_block_bytes;
  if (next_frame_bytes_ <= base_capacity) return base_capacity;
  // The block for a large frame grows as data arrives: the block has room for twice the bytes received so far, up to
  // the frame size.
  const size_t preallocation_bytes =
      budget_->bytes.has_room(max_preallocation_bytes) ? std::min(2 * last_frame_bytes_, max_preallocation_bytes) : 0;
  return std::min(next_frame_bytes_, std::max({4 * default_block_bytes, 2 * pending_bytes(), preallocation_bytes}));
}

// Whether the next read fits in the current block.
bool FrameBuffer::has_room() const {
  const size_t free = block_ ? block_->capacity() - end_ : 0;
  if (free == 0) return false;
  if (next_frame_bytes_ == 0) return free >= min_read_bytes;
  // A large frame moves to a larger block only once its current block is full, so that each byte is copied less than
  // twice on average.
  const bool has_own_block = begin_ == 0 && block_->capacity() > default_block_bytes;
  return free >= next_frame_bytes_ - pending_bytes() || has_own_block;
}

bool FrameBuffer::exceeds_budget() const {
  return next_frame_bytes_ > initial_block_bytes && !budget_->bytes.has_room(target_capacity());
}

bool FrameBuffer::lacks_memory() const { return budget_->is_overcommitted && would_overcommit(); }

void FrameBuffer::shrink() {
  if (block_ && pending_bytes() == 0 && (block_->capacity() > default_block_bytes || block_->overcommits()))
    block_ = nullptr;
}

// Returns the free part of the block. For a large frame, returns only enough space to complete that frame, so that the
// next frame starts in its own block.
MutableByteView FrameBuffer::writable_span() {
  const size_t free = block_->capacity() - end_;
  writable_bytes_ =
      next_frame_bytes_ > default_block_bytes ? std::min(free, next_frame_bytes_ - pending_bytes()) : free;
  return {block_->data() + end_, writable_bytes_};
}

// Returns space for the next read, using the first case that applies:
// 1. The block has free space: use it.
// 2. No request references the block, and the incomplete frame fits at the start of the block: move the frame there.
// 3. Copy the incomplete frame to a larger block. A block that overcommits the budget is sized for the whole frame.
MutableByteView FrameBuffer::space() {
  const size_t pending = pending_bytes();
  shrink();  // the connection may now be idle for a long time
  const bool is_unshared = block_ && block_.use_count() == 1;
  if (!block_ || (is_unshared && pending == 0)) begin_ = end_ = 0;
  if (has_room()) return writable_span();
  const size_t missing = next_frame_bytes_ > pending ? next_frame_bytes_ - pending : 1;
  const size_t target = std::max(target_capacity(), pending + 1);
  const bool is_large_enough = block_ && block_->capacity() >= target;
  if (is_large_enough && is_unshared && block_->capacity() - pending >= missing) {
    std::memmove(block_->data(), block_->data() + begin_, pending);
    begin_ = 0;
    end_ = pending;
  } else {
    const bool overcommits = exceeds_budget();
    move_to(std::make_shared<Block>(*budget_, overcommits ? next_frame_bytes_ : target, overcommits));
  }
  return writable_span();
}

void FrameBuffer::move_to(std::shared_ptr<Block> larger) {
  const size_t pending = pending_bytes();
  if (pending > 0) std::memcpy(larger->data(), block_->data() + begin_, pending);
  block_ = std::move(larger);
  begin_ = 0;
  end_ = pending;
}

void FrameBuffer::commit_read(size_t bytes) {
  MOLDAU_ASSERT(bytes <= writable_bytes_);
  end_ += bytes;
  busy_ = bytes == writable_bytes_ || (busy_ && bytes > initial_block_bytes / 4);
}

}  // namespace moldau::server
