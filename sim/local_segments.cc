#include "local_segments.h"

#include <fmt/format.h>

namespace moldau::sim {

std::vector<std::vector<SegmentFile>> local_segments(const Server& broker, const Partition& partition) {
  std::vector<std::vector<SegmentFile>> logs;
  for (const char* log_directory : log_directories) {
    runtime::simulated::InodePtr directory;
    if (broker.machine.disk.find(fmt::format("{}/{}", log_directory, partition), directory) != 0) continue;
    std::vector<SegmentFile> segments;
    for (const auto& [name, file] : directory->entries)
      if (name.ends_with(".log") || name.ends_with(".log.swap")) segments.push_back({std::stoll(name), file});
    if (!segments.empty()) logs.push_back(std::move(segments));
  }
  return logs;
}

}  // namespace moldau::sim
