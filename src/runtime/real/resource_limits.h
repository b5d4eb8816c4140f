// The memory and the CPUs that this process may use: the least of what the machine has and what its control groups
// allow (cgroups(7), versions 1 and 2). Containers and systemd's MemoryMax= and CPUQuota= set these.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace moldau::runtime {

struct ResourceLimits {
  size_t memory_bytes = SIZE_MAX;
  size_t cpus = SIZE_MAX;  // a quota is rounded up
};

[[nodiscard]] ResourceLimits read_resource_limits();

// Only those of the control groups, with all their ancestors; SIZE_MAX where there is none or it cannot be read.
// `root` is put before every path, for tests.
[[nodiscard]] ResourceLimits read_cgroup_limits(const std::string& root = "");

}  // namespace moldau::runtime
