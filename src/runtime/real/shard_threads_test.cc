#include "runtime/real/shard_threads.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <set>

#include "runtime/real/environment.h"
#include "runtime/scope.h"

namespace moldau::runtime::real {
namespace {

TEST(ShardThreads, merge_up_to_max_load) {
  using Threads = std::vector<size_t>;
  EXPECT_EQ(merge_threads(Threads{0, 1, 2, 3}, std::vector{0.1, 0.1, 0.1, 0.1}, 0.6), (Threads{0, 0, 0, 0}));
  EXPECT_EQ(merge_threads(Threads{0, 1, 2, 3}, std::vector{0.9, 0.3, 0.4, 0.2}, 0.6), (Threads{0, 1, 2, 1}));
  EXPECT_EQ(merge_threads(Threads{0, 1, 1, 3}, std::vector{0.2, 0.3, 0.0, 0.2}, 0.6), (Threads{0, 0, 0, 3}));
}

// Polls every shard, exercising its timers and messages, until the shards run on `count` threads.
task<void> await_thread_count(Environment& environment, size_t count) {
  for (std::set<pid_t> threads; threads.size() != count;) {
    threads.clear();
    for (Shard* shard : environment.shards()) {
      co_await call_on(*shard, []() -> task<void> { co_await sleep_ms(2); });
      threads.insert(co_await call_on(*shard, [] { return ready(gettid()); }));
    }
  }
}

task<void> keep_shard_busy(const bool& is_busy) {
  while (is_busy) {
    for (const int64_t until_us = monotonic_us() + 1000; monotonic_us() < until_us;) {
    }
    co_await yield();
  }
}

task<void> alternate_load(Environment& environment) {
  for (int round = 0; round < 2; ++round) {
    co_await await_thread_count(environment, 1);
    bool is_busy = true;
    Scope load;
    load.spawn(keep_shard_busy(is_busy));
    co_await await_thread_count(environment, 2);  // the idle shards left the busy thread and now share another
    is_busy = false;
    co_await load.join();
  }
}

TEST(ShardThreads, idle_shards_share_a_thread_and_migrate_off_a_busy_one) {
  const auto environment = make_real_environment({.shards = 4, .shares_threads = true});
  environment->run([&] { return alternate_load(*environment); });
}

}  // namespace
}  // namespace moldau::runtime::real
