#include "broker/request_memory.h"

#include <algorithm>

#include "base/assert.h"
#include "base/mutant.h"

namespace moldau::broker {

RequestMemory::Holder::Holder(RequestMemory& memory, std::function<void()> evict)
    : memory_(memory), evict_(std::move(evict)), position_(memory.holders_.insert(memory.holders_.end(), this)) {}

RequestMemory::Holder::~Holder() {
  MOLDAU_ASSERT(bytes_ == 0);
  memory_.holders_.erase(position_);
}

bool RequestMemory::Holder::may_hold_more() const {
  return bytes_ <= (memory_.used_bytes_ > memory_.limit_bytes_ ? allowance_bytes / 2 : memory_.limit_bytes_ / 4);
}

RequestMemory::Charge::Charge(Holder& holder, size_t bytes) : holder_(&holder), bytes_(bytes) {
  holder.bytes_ += bytes;
  holder.memory_.used_bytes_ += bytes;
  if (!MOLDAU_MUTANT("request-memory-unbounded")) holder.memory_.make_room(holder);
}

RequestMemory::Charge::~Charge() {
  if (holder_ == nullptr) return;
  holder_->bytes_ -= bytes_;
  holder_->memory_.used_bytes_ -= bytes_;
}

// One victim is enough, because it holds at least as much as was added.
void RequestMemory::make_room(Holder& growing) {
  if (used_bytes_ <= limit_bytes_ || growing.bytes_ <= allowance_bytes || growing.is_closed_) return;
  Holder* largest = &growing;
  for (Holder* holder : holders_)
    if (!holder->is_closed_ && holder->bytes_ > largest->bytes_) largest = holder;
  const size_t others_bytes = used_bytes_ - largest->bytes_;
  if (others_bytes <= limit_bytes_) return;
  largest->evict_();
  // Earlier victims still hold their memory, such as members that wait for a rebalance.
  if (others_bytes > 2 * limit_bytes_ && largest != &growing) growing.evict_();
}

}  // namespace moldau::broker
