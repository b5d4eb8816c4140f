// FetchListener: connects a voter's fetch loop to the voter's election state. The fetch loop reports what it learns
// about the leader, and queries whether and where to fetch.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "quorum/raft/observer.h"
#include "runtime/task.h"

namespace moldau::quorum {

class FetchListener {
 public:
  virtual ~FetchListener() = default;
  // Waits until this node is not the leader, and returns the current epoch.
  [[nodiscard]] virtual runtime::task<LeaderEpoch> wait_until_not_leader() = 0;
  // Reports the epoch and leader (-1 if unknown) from a response. Returns false if the rest of the response must be
  // ignored, because its epoch is stale or cannot be persisted.
  [[nodiscard]] virtual runtime::task<bool> observe_epoch(LeaderEpoch epoch, int32_t leader) = 0;
  // Reports a response from the leader. `is_caught_up`: the local log has reached the high watermark in that response.
  virtual void on_leader_response(bool is_caught_up) = 0;
  // Reports that `node` disconnected, is unreachable, or is no longer the leader. The report may arrive after another
  // leader has been elected.
  virtual void on_leader_lost(int32_t node) = 0;
  // Reports a log change, which may have changed the voter set.
  virtual void on_log_changed() = 0;
  // The leader of the current epoch, if known.
  [[nodiscard]] virtual std::optional<raft::Server> leader() const = 0;
  // The servers to query for the leader; never empty.
  [[nodiscard]] virtual std::vector<raft::Server> servers() const = 0;
};

}  // namespace moldau::quorum
