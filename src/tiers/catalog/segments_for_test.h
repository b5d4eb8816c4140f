// Test helpers: remote segments and histories in a few words.
#pragma once

#include <initializer_list>

#include "tiers/catalog/remote_log.h"

namespace moldau::tiers::test {

using EpochStarts = std::initializer_list<std::pair<int32_t, int64_t>>;

inline LeaderEpochs epochs_of(EpochStarts starts) {
  LeaderEpochs epochs;
  for (const auto& [epoch, start] : starts) (void)epochs.assign(LeaderEpoch(epoch), Offset(start));
  return epochs;
}

inline OffsetRange offsets(int64_t from, int64_t to) { return {Offset(from), Offset(to)}; }

// Has 10 bytes per offset, and its end offset as its largest timestamp.
inline RemoteSegment segment_of(int64_t id, int64_t base, int64_t end, EpochStarts epochs = {}) {
  return {.topic = "t",
          .partition = {Uuid{1, 2}, 0},
          .id = Uuid{7, id},
          .base_offset = Offset(base),
          .end_offset = Offset(end),
          .max_timestamp_ms = end,
          .epochs = epochs.size() == 0 ? epochs_of({{0, base}}) : epochs_of(epochs),
          .size_bytes = static_cast<uint32_t>(10 * (end - base))};
}

inline void add(RemoteLog& log, RemoteSegment segment, SegmentState state = SegmentState::copied) {
  const Uuid id = segment.id;
  log.add(std::move(segment), Offset(0));
  log.change_state(id, state);
}

}  // namespace moldau::tiers::test
