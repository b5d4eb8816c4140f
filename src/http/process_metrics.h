// Process metrics: memory, CPU time, open files, threads, and build information. Thread-safe.
#pragma once

#include <string_view>
#include <vector>

#include "base/metrics.h"

namespace moldau::http {

// Returns Prometheus's standard process metrics (process_resident_memory_bytes, process_virtual_memory_bytes,
// process_cpu_seconds_total, process_open_fds, process_max_fds, process_threads, process_start_time_seconds), the disk
// I/O counters, moldau_heap_bytes and moldau_build_info{version,compiler} = 1. Omits values that cannot be read.
[[nodiscard]] std::vector<MetricFamily> process_metrics(std::string_view version);

}  // namespace moldau::http
