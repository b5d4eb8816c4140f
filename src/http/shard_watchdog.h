// ShardWatchdog: detects hung shards. It keeps one no-op job posted to each shard. A busy shard runs the job in its
// next event loop iteration; a shard that is blocked or in an infinite loop does not.
//
// The watchdog counts ticks instead of reading a clock, so suspending the whole process does not cause a false alarm.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace moldau::http {

class ShardWatchdog {
 public:
  static constexpr std::chrono::seconds tick_interval{1};
  static constexpr int hang_threshold_ticks = 15;

  // `post` runs a job on the shard, and is called by tick(). Add all shards before the first tick.
  void add(std::string name, std::function<void(std::function<void()>)> post);
  // Call once per `tick_interval`, from a single thread. Logs when a shard hangs and when it recovers.
  void tick();
  // One message per hung shard. Thread-safe.
  [[nodiscard]] std::vector<std::string> hung_shards() const;

 private:
  struct WatchedShard {
    std::string name;
    std::function<void(std::function<void()>)> post;
    // The number of ticks for which the no-op job has been pending; 0 once it has run. Shared with the job, which may
    // outlive the watchdog.
    std::shared_ptr<std::atomic<int>> pending_ticks = std::make_shared<std::atomic<int>>(0);
    bool was_reported = false;
  };

  std::vector<WatchedShard> shards_;
};

}  // namespace moldau::http
