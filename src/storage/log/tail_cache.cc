#include "storage/log/tail_cache.h"

#include <array>
#include <cstdlib>
#include <utility>

namespace moldau::storage {

TailCache::Handle TailCache::add(Handle previous, ByteView batch, Offset first, Offset end, int64_t now_ms) {
  if (batch.size() > max_batch_bytes) return Handle::none;
  if (ring_ == nullptr) ring_ = std::make_unique_for_overwrite<std::byte[]>(capacity_bytes);
  const Entry entry{previous, first, end, now_ms, batch.size()};
  const size_t size_bytes = sizeof entry + batch.size();
  if (const size_t left = capacity_bytes - head_ % capacity_bytes; left < size_bytes) head_ += left;
  std::byte* const at = &ring_[head_ % capacity_bytes];
  std::memcpy(at, &entry, sizeof entry);
  std::memcpy(at + sizeof entry, batch.data(), batch.size());
  return Handle{std::exchange(head_, head_ + size_bytes)};
}

Bytes TailCache::read(Handle newest, Offset from, Offset to, size_t max_bytes, int64_t now_ms) const {
  std::array<ByteView, 16> batches;  // newest first; batches beyond `to` get an empty slot
  size_t total_bytes = 0;
  Handle handle = newest;
  for (size_t count = 0; count < batches.size() && head_ - std::to_underlying(handle) <= capacity_bytes; ++count) {
    const std::byte* const at = &ring_[std::to_underlying(handle) % capacity_bytes];
    Entry entry{};
    std::memcpy(&entry, at, sizeof entry);
    if (entry.first < from || std::abs(now_ms - entry.appended_ms) >= max_age_ms) break;
    if (entry.end <= to) batches[count] = {at + sizeof entry, entry.size_bytes};
    total_bytes += batches[count].size();
    if (total_bytes > max_bytes) break;
    handle = entry.previous;
    if (entry.first != from) continue;
    Bytes records;
    records.reserve(total_bytes);
    for (size_t i = count + 1; i-- > 0;) records.insert(records.end(), batches[i].begin(), batches[i].end());
    return records;
  }
  return {};
}

}  // namespace moldau::storage
