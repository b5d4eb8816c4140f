// Binary search over an index file that is not memory-mapped. Reads single entries until the remaining range fits in
// one block.
#pragma once

#include <algorithm>
#include <array>
#include <utility>

#include "storage/segment/index_file.h"

namespace moldau::storage {

// Returns the number of entries before the first entry for which `is_past_target(const std::byte* entry)` is true. As
// with std::partition_point, the entries must be partitioned: the predicate must also be true for all later entries.
template <uint32_t entry_size, class Predicate>
runtime::task<runtime::io_result<uint32_t>> count_before(IndexFile& index, std::string path, Predicate is_past_target) {
  constexpr uint32_t block_entries = 128;
  uint32_t low = 0;                 // is_past_target is false below `low`
  uint32_t high = index.entries();  // is_past_target is true at and above `high`
  std::array<std::byte, block_entries * entry_size> block;
  // Most lookups are for recent entries, so probe near the end of the index first.
  if (high > block_entries) {
    const uint32_t probe = high - block_entries;
    MOLDAU_CO_CHECK(co_await index.read(path, probe, 1, MutableByteView(block).first(entry_size)));
    (is_past_target(block.data()) ? high : low) = probe;
  }
  while (high - low > block_entries) {
    const uint32_t middle = low + (high - low) / 2;
    MOLDAU_CO_CHECK(co_await index.read(path, middle, 1, MutableByteView(block).first(entry_size)));
    (is_past_target(block.data()) ? high : low) = middle;
  }
  const uint32_t count = high - low;
  if (count == 0) co_return low;
  MOLDAU_CO_CHECK(co_await index.read(path, low, count, MutableByteView(block).first(size_t{count} * entry_size)));
  uint32_t left = 0;
  uint32_t right = count;
  while (left < right) {
    const uint32_t middle = left + (right - left) / 2;
    if (is_past_target(block.data() + size_t{middle} * entry_size))
      right = middle;
    else
      left = middle + 1;
  }
  co_return low + left;
}

// The number of written entries before the preallocated zeros. Uses an exponential search to avoid reading far into the
// unwritten region, which is not in the page cache.
template <uint32_t entry_size, class IsZero>
runtime::task<runtime::io_result<uint32_t>> count_written(IndexFile& index, std::string path, IsZero is_zero) {
  std::array<std::byte, entry_size> entry;
  uint32_t low = 0;                 // entries before `low` were written
  uint32_t high = index.entries();  // entries at and above `high` are unwritten
  for (uint32_t step = 64; low < high; step *= 2) {
    const uint32_t probe = std::min(low + step, high) - 1;
    MOLDAU_CO_CHECK(co_await index.read(path, probe, 1, entry));
    if (is_zero(entry.data())) {
      high = probe;
      break;
    }
    low = probe + 1;
  }
  while (low < high) {
    const uint32_t middle = low + (high - low) / 2;
    MOLDAU_CO_CHECK(co_await index.read(path, middle, 1, entry));
    if (is_zero(entry.data()))
      high = middle;
    else
      low = middle + 1;
  }
  co_return low;
}

}  // namespace moldau::storage
