#include "storage/compaction/offset_map.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/assert.h"
#include "base/huge_pages.h"

namespace moldau::storage {

// At 24 bytes per slot, a table of this size fits in a core's private cache.
static constexpr uint64_t max_initial_slots = 32 * 1024;
static constexpr uint64_t growth_factor = 8;

uint64_t OffsetMapLimits::max_keys() const {
  // Always allow at least one key; otherwise a cleaning round could make no progress. (The load factor may be NaN.)
  const double factor = load_factor > 0 ? std::min(load_factor, 1.0) : 0.0;
  return std::max(static_cast<uint64_t>(static_cast<double>(slots()) * factor), uint64_t{1});
}

void OffsetMap::FreeDeleter::operator()(Slot* slots) const { std::free(slots); }

OffsetMap::OffsetMap(const OffsetMapLimits& limits, uint64_t expected_keys, KeyHasher hasher)
    : hasher_(hasher), key_limit_(limits.max_keys()), max_keys_(key_limit_) {
  constexpr uint64_t min_slots = 16;
  // Leave a quarter of the slots empty if the memory limit permits.
  const uint64_t key_count = std::min(expected_keys, max_keys_);
  max_slot_count_ = std::max(std::min(key_count + key_count / 3 + min_slots, limits.slots()), uint64_t{1});
  max_keys_ = std::min(max_keys_, max_slot_count_);
  // Derive the initial size from the final size, so that no resize is wasted on a small increase.
  uint64_t initial_slots = max_slot_count_;
  while (initial_slots > max_initial_slots) initial_slots = initial_slots / growth_factor + 1;
  allocate(initial_slots);
}

void OffsetMap::allocate(uint64_t slot_count) {
  slots_.reset(static_cast<Slot*>(std::calloc(slot_count, sizeof(Slot))));
  MOLDAU_ASSERT_MSG(slots_ != nullptr, "out of memory for the log cleaner's offset map");
  prefer_huge_pages(slots_.get(), slot_count * sizeof(Slot));
  slot_count_ = slot_count;
  capacity_ = slot_count == max_slot_count_ ? max_keys_ : slot_count - slot_count / 4;
  size_ = 0;
}

void OffsetMap::grow() {
  const std::unique_ptr<Slot[], FreeDeleter> old_slots = std::move(slots_);
  const uint64_t old_count = slot_count_;
  allocate(std::min(slot_count_ * growth_factor, max_slot_count_));
  // Slots are in hash order, so both tables are traversed sequentially.
  for (uint64_t index = 0; index < old_count; ++index)
    if (old_slots[index].next_offset != 0) insert(old_slots[index]);
}

uint64_t OffsetMap::home_slot(uint64_t high) const {
  return static_cast<uint64_t>((static_cast<__uint128_t>(high) * slot_count_) >> 64);
}

uint64_t OffsetMap::probe_distance(uint64_t index) const {
  const uint64_t home = home_slot(slots_[index].high);
  return index >= home ? index - home : index + slot_count_ - home;
}

KeyHash OffsetMap::hash(ByteView key) const {
  const KeyHash hash = hasher_(key);
  __builtin_prefetch(&slots_[home_slot(hash.high)]);
  return hash;
}

bool OffsetMap::put(const KeyHash& key, Offset offset) {
  MOLDAU_ASSERT(offset >= Offset(0));
  if (size_ >= capacity_) [[unlikely]] {
    if (slot_count_ == max_slot_count_) return false;
    grow();
  }
  insert({key.high, key.low, offset.value() + 1});
  latest_offset_ = offset;
  return true;
}

void OffsetMap::insert(Slot incoming) {
  const uint64_t high = incoming.high;
  const uint64_t low = incoming.low;
  bool is_placed = false;  // once true, `incoming` holds a displaced entry
  uint64_t distance = 0;
  for (uint64_t index = home_slot(high);; index = next_index(index), ++distance) {
    Slot& slot = slots_[index];
    if (slot.next_offset == 0) {
      slot = incoming;
      ++size_;
      return;
    }
    if (!is_placed && slot.high == high && slot.low == low) {
      slot.next_offset = incoming.next_offset;
      return;
    }
    const uint64_t slot_distance = probe_distance(index);
    if (slot_distance < distance) {
      std::swap(slot, incoming);
      distance = slot_distance;
      is_placed = true;
    }
  }
}

std::optional<Offset> OffsetMap::find(const KeyHash& key) const {
  uint64_t index = home_slot(key.high);
  for (uint64_t distance = 0; distance < slot_count_; ++distance, index = next_index(index)) {
    const Slot& slot = slots_[index];
    if (slot.next_offset == 0) return std::nullopt;
    if (slot.high == key.high && slot.low == key.low) return Offset(slot.next_offset - 1);
    if (probe_distance(index) < distance) return std::nullopt;
  }
  return std::nullopt;
}

double OffsetMap::utilization() const { return static_cast<double>(size_) / static_cast<double>(key_limit_); }

}  // namespace moldau::storage
