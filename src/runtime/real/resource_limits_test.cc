#include "runtime/real/resource_limits.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "runtime/memory_plan.h"

namespace moldau::runtime {
namespace {

ResourceLimits limits_with(const std::map<std::string, std::string>& files) {
  std::string root = testing::TempDir() + "cgroups-XXXXXX";
  EXPECT_NE(mkdtemp(root.data()), nullptr);
  for (const auto& [path, text] : files) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text << '\n';
  }
  const ResourceLimits limits = read_cgroup_limits(root);
  std::filesystem::remove_all(root);
  return limits;
}

TEST(ResourceLimits, use_minimum_of_v2_cgroup_and_ancestors) {
  const ResourceLimits limits =
      limits_with({{"/proc/self/cgroup", "0::/system.slice/moldau.service"},
                   {"/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw"},
                   {"/sys/fs/cgroup/system.slice/memory.max", "536870912"},
                   {"/sys/fs/cgroup/system.slice/cpu.max", "max 100000"},
                   {"/sys/fs/cgroup/system.slice/other.service/memory.max", "4096"},
                   {"/sys/fs/cgroup/system.slice/moldau.service/memory.max", "max"},
                   {"/sys/fs/cgroup/system.slice/moldau.service/cpu.max", "150000 100000"}});
  EXPECT_EQ(limits.memory_bytes, 512U << 20);
  EXPECT_EQ(limits.cpus, 2U);
}

TEST(ResourceLimits, read_v1_cgroup_inside_container) {
  const ResourceLimits limits =
      limits_with({{"/proc/self/cgroup", "5:cpuset:/\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a"},
                   {"/proc/self/mountinfo",
                    "1 0 0:1 /docker/a /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n"
                    "2 0 0:2 /docker/a /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct"},
                   {"/sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824"},
                   {"/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000"},
                   {"/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000"}});
  EXPECT_EQ(limits.memory_bytes, 1U << 30);
  EXPECT_EQ(limits.cpus, 1U);
}

TEST(ResourceLimits, are_unlimited_without_cgroups) {
  const ResourceLimits limits = limits_with({});
  EXPECT_EQ(limits.memory_bytes, SIZE_MAX);
  EXPECT_EQ(limits.cpus, SIZE_MAX);
}

TEST(MemoryPlan, memory_limit_caps_default_shard_count) {
  EXPECT_EQ(MemoryPlan::default_shards(128 << 20, 64), 1U);
  EXPECT_EQ(MemoryPlan::default_shards(512 << 20, 64), 2U);
  EXPECT_EQ(MemoryPlan::default_shards(size_t{64} << 30, 8), 8U);
}

}  // namespace
}  // namespace moldau::runtime
