// ShardWatch: finds shards that hang. It keeps one empty job posted to each shard. A busy shard runs that in its next
// turn; one that is blocked or in an endless loop does not.
//
// It counts its own ticks instead of reading a clock, so a process that was suspended as a whole has no hung shard.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace moldau::admin {

class ShardWatch {
 public:
  static constexpr std::chrono::seconds tick_interval{1};
  static constexpr int hung_ticks = 15;

  // `post` runs a job on the shard, and is called by tick(). Add all shards before the first tick.
  void add(std::string name, std::function<void(std::function<void()>)> post);
  // Call it once in each interval, from one thread. Logs when a shard begins and ceases to hang.
  void tick();
  // A sentence for each shard that hangs. From any thread.
  [[nodiscard]] std::vector<std::string> hung_shards() const;

 private:
  struct Watched {
    std::string name;
    std::function<void(std::function<void()>)> post;
    // For how many ticks the job has waited; 0 once it has run. The job may outlive the watch.
    std::shared_ptr<std::atomic<int>> waited_ticks = std::make_shared<std::atomic<int>>(0);
    bool is_reported = false;
  };

  std::vector<Watched> shards_;
};

}  // namespace moldau::admin
