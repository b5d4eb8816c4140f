#include "storage/directory_health.h"

#include <algorithm>

#include "base/log.h"
#include "storage/run_file.h"

namespace moldau::storage {

void DirectoryHealth::set_offline(const std::string& reason) {
  if (offline_.exchange(true)) return;
  // Record the failure in the run file first. If the process crashed with the failure unrecorded, the restarted process
  // would serve records that exist only in the page cache and that no flush will ever write to disk.
  if (run_file_ != nullptr)
    is_failure_recorded_.store(write_flush_failure_marker(*run_file_, reason).has_value(), std::memory_order_release);
  if (!is_of_deleted_log_) log_error("log directory {} is offline: {}", path_, reason);
  if (on_offline_) on_offline_();
}

void DirectoryHealth::give_up(const std::string& reason) {
  if (offline_.exchange(true)) return;
  is_given_up_ = true;
  log_error("log directory {} is offline: {}", path_, reason);
  if (on_offline_) on_offline_();
}

// Two shards may race and both spend the same budget, which is harmless.
bool DirectoryHealth::try_spend_verification_budget(uint32_t bytes, int64_t now_ms) {
  constexpr int64_t bytes_per_ms = 4'000;
  constexpr int64_t min_cost_ms = 4;  // system call overhead
  constexpr int64_t max_burst_ms = 4'000;
  constexpr int64_t max_debt_ms = 60'000;  // a larger debt means that the clock went backward
  const int64_t spent_until_ms = budget_spent_until_ms_.load(std::memory_order_relaxed);
  if (spent_until_ms > now_ms && spent_until_ms < now_ms + max_debt_ms) return false;
  budget_spent_until_ms_.store(std::clamp(spent_until_ms, now_ms - max_burst_ms, now_ms) +
                                   std::clamp(bytes / bytes_per_ms, min_cost_ms, max_debt_ms / 2),
                               std::memory_order_relaxed);
  return true;
}

}  // namespace moldau::storage
