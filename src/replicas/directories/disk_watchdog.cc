#include "replicas/directories/disk_watchdog.h"

#include <algorithm>

#include "base/log.h"

namespace moldau::replicas {

using runtime::task;

static constexpr int64_t disk_check_interval_ms = 500;
// A healthy disk can take this long for a large flush that no client waits for.
static constexpr int64_t background_flush_timeout_ms = 60'000;

std::string without_trailing_slash(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

DiskWatchdog::DiskWatchdog(runtime::Environment& environment, const metadata::NodeConfig& config)
    : environment_(environment), session_timeout_ms_(config.quorum.broker_session_timeout_ms) {
  const std::string metadata_path = without_trailing_slash(config.logs.metadata_log_dir);
  disks_.push_back({.health = std::make_shared<storage::DirectoryHealth>(metadata_path), .is_essential = true});
  for (const std::string& entry : config.logs.log_dirs)
    if (const std::string path = without_trailing_slash(entry); path != metadata_path)
      disks_.push_back({.health = std::make_shared<storage::DirectoryHealth>(path),
                        .is_essential = config.logs.log_dirs.size() == 1});
}

const storage::DirectoryHealthPtr& DiskWatchdog::health_of(const std::string& path) const {
  const auto found =
      std::ranges::find(disks_, without_trailing_slash(path), [](const Disk& disk) { return disk.health->path(); });
  MOLDAU_ASSERT(found != disks_.end());
  return found->health;
}

std::vector<std::string> DiskWatchdog::stalled_paths() const {
  std::vector<std::string> paths;
  for (const Disk& disk : disks_)
    if (disk.stalled_since_ms) paths.push_back(disk.health->path());
  return paths;
}

void DiskWatchdog::start(std::function<void()> on_hung) {
  on_hung_ = std::move(on_hung);
  for (const Disk& disk : disks_) environment_.files().isolate(disk.health->path());
  work_.every(disk_check_interval_ms, [this] {
    for (Disk& disk : disks_) check(disk);
    return runtime::ready();
  });
}

void DiskWatchdog::enter(Phase phase) {
  phase_ = phase;
  for (Disk& disk : disks_) check(disk);
}

task<void> DiskWatchdog::stop() {
  co_await startup_work.join();
  co_await work_.stop();
}

void DiskWatchdog::check(Disk& disk) {
  storage::DirectoryHealth& health = *disk.health;
  const int64_t now_ms = runtime::Shard::current().now_ms();
  const int64_t timeout_ms = session_timeout_ms_ / 2;
  const runtime::DiskStall stall = environment_.files().stall(health.path());
  const bool is_stalled =
      stall.operation_ms >= timeout_ms ||
      stall.flush_ms >=
          (health.has_awaited_flushes() || disk.stalled_since_ms ? timeout_ms : background_flush_timeout_ms);
  if (is_stalled && !disk.stalled_since_ms) {
    disk.stalled_since_ms = now_ms;
    log_error("log directory {} is hung: its disk has not responded for {} ms{}", health.path(),
              std::max(stall.operation_ms, stall.flush_ms),
              phase_ == Phase::starting ? "; the startup is waiting for it" : "");
  } else if (!is_stalled && std::exchange(disk.stalled_since_ms, std::nullopt)) {
    log_info("log directory {} is responding again{}", health.path(),
             health.is_offline() ? "; restart the node to use it" : "");
  }
  if (phase_ == Phase::starting && is_stalled && !disk.is_essential &&
      now_ms - *disk.stalled_since_ms >= session_timeout_ms_)
    health.give_up("its disk did not respond during startup");
  const bool was_hung = health.is_hung();
  health.set_hung(is_stalled && (phase_ == Phase::running || health.is_offline()));
  if (phase_ == Phase::running && is_stalled && !was_hung) on_hung_();
}

}  // namespace moldau::replicas
