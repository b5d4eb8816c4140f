// The memory and CPUs available to this process: the minimum of the machine's resources and its cgroup limits (v1 and
// v2; see cgroups(7)). Containers and systemd's MemoryMax= and CPUQuota= set these limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace moldau::runtime {

struct ResourceLimits {
  size_t memory_bytes = SIZE_MAX;
  size_t cpus = SIZE_MAX;  // a fractional CPU quota is rounded up
};

[[nodiscard]] ResourceLimits read_resource_limits();

// Returns only the cgroup limits, including those of ancestor cgroups; SIZE_MAX if unset or unreadable. `root` is a
// path prefix for tests.
[[nodiscard]] ResourceLimits read_cgroup_limits(const std::string& root = "");

}  // namespace moldau::runtime
