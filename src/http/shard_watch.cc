#include "http/shard_watch.h"

#include <fmt/format.h>

#include "base/log.h"

namespace moldau::http {

static std::string hang_message(const std::string& name, int ticks) {
  return fmt::format("{} has not responded for {} s: check the disks, and restart the node if it does not recover",
                     name, (ticks * ShardWatch::tick_interval).count());
}

void ShardWatch::add(std::string name, std::function<void(std::function<void()>)> post) {
  shards_.push_back({.name = std::move(name), .post = std::move(post)});
}

void ShardWatch::tick() {
  for (WatchedShard& shard : shards_) {
    const int waited = shard.waited_ticks->fetch_add(1);
    if (waited == 0) shard.post([ticks = shard.waited_ticks] { *ticks = 0; });
    const bool is_hung = waited >= hung_ticks;
    if (is_hung && !shard.is_reported) log_error("{}", hang_message(shard.name, waited));
    if (!is_hung && shard.is_reported) log_info("{} is responding again", shard.name);
    shard.is_reported = is_hung;
  }
}

std::vector<std::string> ShardWatch::hung_shards() const {
  std::vector<std::string> hung;
  for (const WatchedShard& shard : shards_)
    if (const int waited = *shard.waited_ticks - 1; waited >= hung_ticks)
      hung.push_back(hang_message(shard.name, waited));
  return hung;
}

}  // namespace moldau::http
