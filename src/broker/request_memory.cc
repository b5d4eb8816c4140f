#include "broker/request_memory.h"

#include <algorithm>
#include <vector>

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

RequestMemory::Charge::Charge(Holder& holder, size_t bytes, bool is_protected)
    : holder_(&holder), bytes_(bytes), is_protected_(is_protected) {
  if (is_protected) holder.protected_bytes_ += bytes;
  holder.bytes_ += bytes;
  holder.memory_.used_bytes_ += bytes;
  if (!MOLDAU_MUTANT("request-memory-unbounded")) holder.memory_.make_room(holder);
}

RequestMemory::Charge::~Charge() {
  if (holder_ == nullptr) return;
  holder_->bytes_ -= bytes_;
  if (is_protected_) holder_->protected_bytes_ -= bytes_;
  holder_->memory_.used_bytes_ -= bytes_;
}

void RequestMemory::make_room(Holder& requester) {
  constexpr size_t large_bytes = 1 << 20;
  enforce(requester, limit_bytes_, 0);
  if (requester.bytes_ - requester.protected_bytes_ > large_bytes && is_memory_low_())
    enforce(requester, limit_bytes_ / 4, large_bytes);
}

void RequestMemory::enforce(Holder& requester, size_t limit_bytes, size_t min_bytes) {
  if (used_bytes_ - requester.bytes_ <= limit_bytes || requester.bytes_ <= allowance_bytes || requester.is_closed_)
    return;
  size_t others_bytes = 0;
  size_t open_bytes = 0;
  size_t largest_bytes = 0;
  std::vector<Holder*> victims;
  for (Holder* holder : holders_) {
    if (holder == &requester || holder->bytes_ < min_bytes) continue;
    others_bytes += holder->bytes_;
    largest_bytes = std::max(largest_bytes, holder->bytes_);
    if (holder->is_closed_) continue;
    open_bytes += holder->bytes_;
    if (holder->bytes_ - holder->protected_bytes_ > allowance_bytes) victims.push_back(holder);
  }
  // Evicted connections may still hold memory, for example for group members waiting on a rebalance. If usage stays far
  // above the limit despite earlier evictions, close the requesting connection instead.
  if (others_bytes - largest_bytes > limit_bytes * 3 / 2) return requester.evict_();
  std::ranges::sort(victims, std::greater(), &Holder::bytes_);
  for (Holder* victim : victims) {
    open_bytes -= victim->bytes_;
    if (open_bytes <= limit_bytes) break;
    victim->evict_();
  }
}

}  // namespace moldau::broker
