// DiskWatchdog: finds the directories whose disk does not respond, from the node's first file operation to its last.
//
// A disk *stalls* once an operation has waited for half of broker.session.timeout.ms. What follows depends on the
// phase. Owned by Replicas, and used on shard 0. See docs/internals/directories.md.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "metadata/config/node_config.h"
#include "runtime/environment.h"
#include "runtime/periodic_work.h"
#include "storage/directory_health.h"

namespace moldau::replicas {

// Directory paths are stored without a trailing slash.
[[nodiscard]] std::string without_trailing_slash(std::string path);

class DiskWatchdog {
 public:
  enum class Phase : uint8_t {
    // The node waits. After a further session timeout, it fails the directory if it can do without it. A log cannot
    // join later, because recovery compares all logs with their replicas before the broker serves.
    starting,
    running,  // the directory is hung until its disk responds
    closing,  // the node waits, because a clean shutdown may skip no step
  };

  DiskWatchdog(runtime::Environment& environment, const metadata::NodeConfig& config);

  // `path` is metadata.log.dir or an entry of log.dirs.
  [[nodiscard]] const storage::DirectoryHealthPtr& health_of(const std::string& path) const;
  [[nodiscard]] std::vector<std::string> stalled_paths() const;

  // `on_hung` is called whenever a directory of the running node becomes hung.
  void start(std::function<void()> on_hung);
  void enter(Phase phase);
  // Waits for `startup_work`.
  [[nodiscard]] runtime::task<void> stop();

  runtime::Scope startup_work;  // what a startup has left behind; see wait_unless_hung()

 private:
  struct Disk {
    storage::DirectoryHealthPtr health;
    bool is_essential = false;  // the node cannot run without it
    std::optional<int64_t> stalled_since_ms;
  };
  void check(Disk& disk);

  runtime::Environment& environment_;
  const int64_t session_timeout_ms_;
  std::vector<Disk> disks_;
  Phase phase_ = Phase::starting;
  std::function<void()> on_hung_;
  runtime::PeriodicWork work_;
};

}  // namespace moldau::replicas
