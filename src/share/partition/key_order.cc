#include "share/partition/key_order.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::share {

bool KeyOrder::enqueue(uint64_t key, int64_t offset) {
  Queue& queue = keys_[key];
  MOLDAU_ASSERT(queue.offsets.empty() || queue.offsets.back() < offset);
  queue.offsets.push_back(offset);
  ++record_count_;
  return queue.offsets.size() - queue.head == 1;
}

void KeyOrder::remove(uint64_t key, int64_t offset) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return;
  auto& [offsets, head] = found->second;
  const auto first = offsets.begin() + static_cast<std::ptrdiff_t>(head);
  const auto it = std::lower_bound(first, offsets.end(), offset);
  if (it == offsets.end() || *it != offset) return;
  --record_count_;
  std::move_backward(first, it, it + 1);
  if (++head == offsets.size()) {
    keys_.erase(found);
  } else if (head > 16 && head > offsets.size() / 2) {
    offsets.erase(offsets.begin(), offsets.begin() + static_cast<std::ptrdiff_t>(head));
    offsets.shrink_to_fit();
    head = 0;
  }
}

std::span<const int64_t> KeyOrder::offsets_of(uint64_t key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? std::span<const int64_t>()
                              : std::span(found->second.offsets).subspan(found->second.head);
}

bool KeyOrder::is_first(uint64_t key, int64_t offset) const {
  const std::span<const int64_t> offsets = offsets_of(key);
  return !offsets.empty() && offsets.front() == offset;
}

}  // namespace moldau::share
