#include "http/shard_watchdog.h"

#include <fmt/format.h>

#include "base/log.h"

namespace moldau::http {

static std::string hang_message(const std::string& name, int ticks) {
  return fmt::format("{} has not responded for {} s: check the disks, and restart the node if it does not recover",
                     name, (ticks * ShardWatchdog::tick_interval).count());
}

void ShardWatchdog::add(std::string name, std::function<void(std::function<void()>)> post) {
  shards_.push_back({.name = std::move(name), .post = std::move(post)});
}

void ShardWatchdog::tick() {
  for (WatchedShard& shard : shards_) {
    const int waited = shard.pending_ticks->fetch_add(1);
    if (waited == 0) shard.post([ticks = shard.pending_ticks] { *ticks = 0; });
    const bool is_hung = waited >= hang_threshold_ticks;
    if (is_hung && !shard.was_reported) log_error("{}", hang_message(shard.name, waited));
    if (!is_hung && shard.was_reported) log_info("{} is responding again", shard.name);
    shard.was_reported = is_hung;
  }
}

std::vector<std::string> ShardWatchdog::hung_shards() const {
  std::vector<std::string> hung;
  for (const WatchedShard& shard : shards_)
    if (const int waited = *shard.pending_ticks - 1; waited >= hang_threshold_ticks)
      hung.push_back(hang_message(shard.name, waited));
  return hung;
}

}  // namespace moldau::http
