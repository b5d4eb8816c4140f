#include "runtime/real/resource_limits.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

namespace moldau::runtime {
namespace {

// Lowers `limits` to the limits of one cgroup. In the cgroup's files, "max" and -1 mean no limit.
void apply_cgroup(const std::filesystem::path& group, ResourceLimits& limits) {
  for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"})
    if (int64_t bytes = 0; std::ifstream(group / file) >> bytes && bytes > 0)
      limits.memory_bytes = std::min(limits.memory_bytes, static_cast<size_t>(bytes));
  int64_t quota_us = 0;
  int64_t period_us = 0;
  if (!(std::ifstream(group / "cpu.max") >> quota_us >> period_us)) {
    std::ifstream(group / "cpu.cfs_quota_us") >> quota_us;
    std::ifstream(group / "cpu.cfs_period_us") >> period_us;
  }
  if (quota_us > 0 && period_us > 0)
    limits.cpus = std::min(limits.cpus, static_cast<size_t>((quota_us + period_us - 1) / period_us));
}

// Returns this process's cgroup in the hierarchy of `controller`; pass "" for the cgroup v2 hierarchy.
std::string own_cgroup(const std::string& root, const std::string& controller) {
  std::ifstream lines(root + "/proc/self/cgroup");
  for (std::string id, controllers, path;
       std::getline(lines, id, ':') && std::getline(lines, controllers, ':') && std::getline(lines, path);)
    if (("," + controllers + ",").contains("," + controller + ",")) return path;
  return "/";
}

}  // namespace

ResourceLimits read_cgroup_limits(const std::string& root) {
  ResourceLimits limits;
  std::ifstream mounts(root + "/proc/self/mountinfo");  // proc_pid_mountinfo(5)
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream fields(line);
    std::string skipped, mounted_group, mount_point, type, options;
    fields >> skipped >> skipped >> skipped >> mounted_group >> mount_point;
    while (fields >> skipped && skipped != "-") {
    }
    fields >> type >> skipped >> options;
    for (const std::string controller : {"", "memory", "cpu"}) {
      if (controller.empty() ? type != "cgroup2"
                             : type != "cgroup" || !(options + ",").contains("," + controller + ","))
        continue;
      // A container may see only its own part of the hierarchy.
      std::filesystem::path group = root + mount_point;
      apply_cgroup(group, limits);
      for (const auto& component :
           std::filesystem::path(own_cgroup(root, controller)).lexically_relative(mounted_group)) {
        if (component == "..") break;
        apply_cgroup(group /= component, limits);
      }
    }
  }
  return limits;
}

ResourceLimits read_resource_limits() {
  ResourceLimits limits = read_cgroup_limits();
  const auto machine_bytes = static_cast<size_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  limits.memory_bytes = std::min(limits.memory_bytes, machine_bytes);
  cpu_set_t allowed;
  const size_t cpus = sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? static_cast<size_t>(CPU_COUNT(&allowed))
                                                                          : std::thread::hardware_concurrency();
  limits.cpus = std::max<size_t>(std::min(limits.cpus, cpus), 1);
  return limits;
}

}  // namespace moldau::runtime
