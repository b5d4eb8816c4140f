#include "broker/request_memory.h"

#include <algorithm>
#include <vector>

#include "base/assert.h"

namespace moldau::broker {

RequestMemory::Account::Account(RequestMemory& memory, std::function<void()> evict)
    : memory_(memory), evict_(std::move(evict)), position_(memory.accounts_.insert(memory.accounts_.end(), this)) {}

RequestMemory::Account::~Account() {
  MOLDAU_ASSERT(bytes_ == 0);
  memory_.accounts_.erase(position_);
}

bool RequestMemory::Account::can_start_request() const {
  return bytes_ <= (memory_.used_bytes_ > memory_.limit_bytes_ ? guaranteed_bytes / 2 : memory_.limit_bytes_ / 4);
}

RequestMemory::Charge::Charge(Account& account, size_t bytes, bool is_protected)
    : account_(&account), bytes_(bytes), is_protected_(is_protected) {
  if (is_protected) account.protected_bytes_ += bytes;
  account.bytes_ += bytes;
  account.memory_.used_bytes_ += bytes;
  account.memory_.make_room(account);
}

RequestMemory::Charge::~Charge() {
  if (account_ == nullptr) return;
  account_->bytes_ -= bytes_;
  if (is_protected_) account_->protected_bytes_ -= bytes_;
  account_->memory_.used_bytes_ -= bytes_;
}

void RequestMemory::make_room(Account& requester) {
  constexpr size_t large_bytes = 1 << 20;
  enforce_limit(requester, limit_bytes_, 0);
  if (requester.bytes_ - requester.protected_bytes_ > large_bytes && is_memory_low_())
    enforce_limit(requester, limit_bytes_ / 4, large_bytes);
}

void RequestMemory::enforce_limit(Account& requester, size_t limit_bytes, size_t min_bytes) {
  if (used_bytes_ - requester.bytes_ <= limit_bytes || requester.bytes_ <= guaranteed_bytes || requester.is_closed_)
    return;
  size_t other_connection_bytes = 0;
  size_t open_connection_bytes = 0;
  size_t largest_bytes = 0;
  std::vector<Account*> victims;
  for (Account* account : accounts_) {
    if (account == &requester || account->bytes_ < min_bytes) continue;
    other_connection_bytes += account->bytes_;
    largest_bytes = std::max(largest_bytes, account->bytes_);
    if (account->is_closed_) continue;
    open_connection_bytes += account->bytes_;
    if (account->bytes_ - account->protected_bytes_ > guaranteed_bytes) victims.push_back(account);
  }
  // Evicted connections may still hold memory, for example for group members waiting on a rebalance. If usage stays far
  // above the limit despite earlier evictions, close the requesting connection instead.
  if (other_connection_bytes - largest_bytes > limit_bytes * 3 / 2) return requester.evict_();
  std::ranges::sort(victims, std::greater(), &Account::bytes_);
  for (Account* victim : victims) {
    open_connection_bytes -= victim->bytes_;
    if (open_connection_bytes <= limit_bytes) break;
    victim->evict_();
  }
}

}  // namespace moldau::broker
