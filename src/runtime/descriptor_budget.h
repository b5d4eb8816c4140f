// DescriptorBudget: how the process's file descriptor limit (RLIMIT_NOFILE) is divided.
//
// If log files could use up all descriptors, the node would become unreachable; if connections could, it would be
// unable to write its logs. So each gets a share, and some descriptors are reserved for other uses: directory syncs,
// checkpoints, snapshots and event loops. Connections get the larger share, because a log can reopen its files on
// demand, whereas a client over the limit has to wait. This struct only computes the shares;
// Environment::descriptor_limit() supplies the limit.
#pragma once

#include <algorithm>
#include <cstddef>

namespace moldau::runtime {

struct DescriptorBudget {
  size_t log_files = 0;    // max open log files across all shards
  size_t connections = 0;  // max client connections

  [[nodiscard]] static constexpr DescriptorBudget of(size_t limit) {
    constexpr size_t max_log_files = 16'384;  // more would cost memory without improving performance
    const size_t reserved = std::min(std::clamp<size_t>(limit / 8, 64, 256), limit / 2);
    const size_t log_files = std::min((limit - reserved) / 3, max_log_files);
    return {.log_files = log_files, .connections = limit - reserved - log_files};
  }
};

}  // namespace moldau::runtime
