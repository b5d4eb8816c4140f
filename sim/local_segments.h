// Finds the segments on a broker's disk, without the help of the broker.
#pragma once

#include <string>
#include <vector>

#include "checker/history.h"
#include "server.h"

namespace moldau::sim {

struct SegmentFile {
  int64_t base_offset = 0;
  runtime::simulated::InodePtr file;
};

// Returns the segments of each directory of the partition, by base offset. While a partition moves between log
// directories, it may briefly have two. Future logs do not count.
[[nodiscard]] std::vector<std::vector<SegmentFile>> local_segments(const Server& broker, const Partition& partition);

}  // namespace moldau::sim
