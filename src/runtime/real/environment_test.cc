#include "runtime/real/environment.h"

#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <map>
#include <set>
#include <thread>

#include "runtime/real/test_world.h"
#include "runtime/scope.h"

namespace moldau::runtime::real {
namespace {

TEST(RealEnvironment, runs_main_on_shard_0_and_returns_when_it_has_ended) {
  int index = -1;
  run_in_environment(1, [&](Environment&) -> task<void> {
    index = Shard::current().index();
    co_return;
  });
  EXPECT_EQ(index, 0);
  EXPECT_EQ(Shard::current_or_null(), nullptr);
}

task<std::thread::id> shard_thread_id() { co_return std::this_thread::get_id(); }

TEST(RealEnvironment, runs_each_shard_on_its_own_thread) {
  std::set<std::thread::id> threads;
  run_in_environment(4, [&](Environment& environment) -> task<void> {
    for (Shard* shard : environment.shards()) threads.insert(co_await call_on(*shard, shard_thread_id));
    EXPECT_EQ(&Shard::current(), environment.shards()[0]);
  });
  EXPECT_EQ(threads.size(), 4u);
}

TEST(RealEnvironment, a_busy_shard_does_not_delay_the_quorum_thread) {
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    Shard& quorum = environment.quorum_shard();
    EXPECT_EQ(quorum.index(), 1);
    EXPECT_EQ(std::ranges::count(environment.shards(), &quorum), 0);
    std::atomic<bool> ran{false};
    quorum.post([&] { ran = true; });
    // Keep shard 0 busy.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    while (!ran && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    EXPECT_TRUE(ran);
    const auto main_thread = std::this_thread::get_id();
    EXPECT_NE(co_await call_on(quorum, shard_thread_id), main_thread);
    EXPECT_EQ(&Shard::current(), environment.shards()[0]);
  });
}

task<void> rendezvous(Environment& environment, std::atomic<int>& arrived, int expected) {
  co_await environment.run_off_shard([&] {
    ++arrived;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    while (arrived < expected && std::chrono::steady_clock::now() < deadline) std::this_thread::yield();
    EXPECT_EQ(arrived, expected);
  });
}

// The pool must start more threads even when one thread is already idle, since that thread can pick up only one of the
// jobs.
TEST(RealEnvironment, jobs_submitted_in_one_iteration_run_concurrently) {
  run_in_environment(4, [&](Environment& environment) -> task<void> {
    co_await environment.run_off_shard([] {});
    std::this_thread::sleep_for(std::chrono::milliseconds(20));  // wait until the pool thread is idle again
    std::atomic<int> arrived{0};
    Scope jobs;
    for (int i = 0; i < 4; ++i) jobs.spawn(rendezvous(environment, arrived, 4));
    co_await jobs.join();
  });
}

// Each thread has its own malloc arena, which would retain the large buffers of a job.
TEST(RealEnvironment, sequential_compute_jobs_use_one_thread) {
  run_in_environment(4, [&](Environment& environment) -> task<void> {
    std::atomic<int> arrived{0};
    Scope jobs;
    for (int i = 0; i < 4; ++i) jobs.spawn(rendezvous(environment, arrived, 4));
    co_await jobs.join();
    std::set<std::thread::id> threads;
    for (int i = 0; i < 1000; ++i)
      co_await environment.run_off_shard([&] { threads.insert(std::this_thread::get_id()); });
    EXPECT_EQ(threads.size(), 1U);
  });
}

TEST(RealEnvironment, memory_limit_bounds_concurrent_compute_jobs) {
  std::atomic<int> running{0};
  run_in_environment(2, [&](Environment& environment) -> task<void> {
    Scope jobs;
    for (int i = 0; i < 20; ++i)
      jobs.spawn(environment.run_off_shard([&running] {
        EXPECT_LE(++running, 5) << "a 16 GiB limit allows five compute threads";
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
        --running;
      }));
    co_await jobs.join();
  });
}

task<void> hop_between_shards(Environment& environment, int rounds, std::vector<int>& counts) {
  for (int i = 0; i < rounds; ++i) {
    Shard& next = *environment.shards()[static_cast<size_t>(i) % environment.shards().size()];
    co_await next.enter();
    ++counts[static_cast<size_t>(next.index())];  // accessed only on its own shard
  }
  co_await environment.shards()[0]->enter();
}

TEST(RealEnvironment, tasks_hop_between_shards_without_data_races) {
  std::vector<int> counts(4, 0);
  run_in_environment(4, [&](Environment& environment) -> task<void> {
    Scope scope;
    for (int i = 0; i < 50; ++i) scope.spawn(hop_between_shards(environment, 400, counts));
    co_await scope.join();
  });
  EXPECT_EQ(counts, (std::vector<int>{5000, 5000, 5000, 5000}));
}

TEST(RealEnvironment, jobs_posted_from_one_thread_run_in_order) {
  std::vector<int> seen;
  run_in_environment(2, [&](Environment& environment) -> task<void> {
    Shard& other = *environment.shards()[1];
    for (int i = 0; i < 1000; ++i) other.post([&seen, i] { seen.push_back(i); });
    co_await other.enter();
    EXPECT_EQ(seen.size(), 1000u);
    EXPECT_TRUE(std::is_sorted(seen.begin(), seen.end()));
    co_await environment.shards()[0]->enter();
  });
}

TEST(RealEnvironment, timers_do_not_fire_early_or_after_cancellation) {
  run_in_environment(1, [&](Environment&) -> task<void> {
    Shard& shard = Shard::current();
    bool cancelled_fired = false;
    const TimerId timer = shard.call_at(shard.now_us() + 500, [&] { cancelled_fired = true; });
    const int64_t start_us = shard.now_us();
    shard.cancel(timer);
    co_await sleep_ms(2);
    EXPECT_GE(shard.now_us() - start_us, 2000);
    EXPECT_FALSE(cancelled_fired);
  });
}

TEST(RealEnvironment, a_signal_wait_ends_at_its_deadline_or_when_notified) {
  run_in_environment(1, [&](Environment&) -> task<void> {
    Signal signal;
    EXPECT_FALSE(co_await signal.wait_until(Shard::current().now_us() + 1000));
    Shard::current().post([&] { signal.notify_all(); });
    EXPECT_TRUE(co_await signal.wait_until(Shard::current().now_us() + 60'000'000));
  });
}

TEST(RealEnvironment, run_off_shard_uses_worker_thread_and_resumes_on_shard) {
  run_in_environment(2, [&](Environment& environment) -> task<void> {
    const auto shard_thread = std::this_thread::get_id();
    std::thread::id worker;
    co_await environment.run_off_shard([&] { worker = std::this_thread::get_id(); });
    EXPECT_EQ(std::this_thread::get_id(), shard_thread);
    EXPECT_NE(worker, shard_thread);
  });
}

// Resets the shutdown signals to their default dispositions during a test, because nohup and shells ignore some of
// them.
class DefaultSignals {
 public:
  DefaultSignals() {
    pthread_sigmask(SIG_SETMASK, nullptr, &mask_);
    for (auto& [signal, before] : handlers_) before = std::signal(signal, SIG_DFL);
  }
  ~DefaultSignals() {
    for (const auto& [signal, before] : handlers_) std::signal(signal, before);
    pthread_sigmask(SIG_SETMASK, &mask_, nullptr);
  }

 private:
  sigset_t mask_{};
  std::map<int, sighandler_t> handlers_{{SIGTERM, SIG_DFL}, {SIGINT, SIG_DFL}, {SIGHUP, SIG_DFL}};
};

TEST(RealEnvironment, delivers_shutdown_signals_to_shard_0) {
  const DefaultSignals signals;
  std::vector<int> received;
  Signal* arrived = nullptr;
  const auto environment = make_real_environment({.shards = 2, .on_signal = [&](int signal) {
                                                    EXPECT_EQ(Shard::current().index(), 0);
                                                    received.push_back(signal);
                                                    if (arrived != nullptr) arrived->notify_all();
                                                  }});
  environment->run([&]() -> task<void> {
    Signal signal;
    arrived = &signal;
    kill(getpid(), SIGTERM);
    while (received.empty()) co_await signal.wait();
    kill(getpid(), SIGINT);
    while (received.size() < 2) co_await signal.wait();
    kill(getpid(), SIGHUP);  // the terminal was closed
    while (received.size() < 3) co_await signal.wait();
  });
  EXPECT_EQ(received, (std::vector<int>{SIGTERM, SIGINT, SIGHUP}));
}

TEST(RealEnvironment, a_signal_that_was_ignored_before_stays_ignored) {
  const DefaultSignals signals;
  std::signal(SIGHUP, SIG_IGN);  // as under nohup
  std::vector<int> received;
  Signal* arrived = nullptr;
  const auto environment = make_real_environment({.on_signal = [&](int signal) {
    received.push_back(signal);
    if (arrived != nullptr) arrived->notify_all();
  }});
  environment->run([&]() -> task<void> {
    Signal signal;
    arrived = &signal;
    kill(getpid(), SIGHUP);
    kill(getpid(), SIGTERM);
    while (received.empty()) co_await signal.wait();
  });
  EXPECT_EQ(received, (std::vector<int>{SIGTERM}));
}

TEST(RealEnvironment, uses_no_cpu_while_idle) {
  rusage before{};
  rusage after{};
  run_in_environment(4, [&](Environment& environment) -> task<void> {
    // Let all threads finish starting, because their lock waits would also count as context switches.
    for (Shard* shard : environment.shards()) (void)co_await call_on(*shard, shard_thread_id);
    (void)co_await call_on(environment.quorum_shard(), shard_thread_id);
    co_await sleep_ms(100);
    getrusage(RUSAGE_SELF, &before);
    co_await sleep_ms(100);
    getrusage(RUSAGE_SELF, &after);
  });
  EXPECT_LE(after.ru_nvcsw - before.ru_nvcsw, 20);  // polling would cause hundreds of context switches
}

TEST(RealEnvironment, random_numbers_differ_between_shards_and_calls) {
  std::set<uint64_t> seen;
  run_in_environment(2, [&](Environment& environment) -> task<void> {
    for (int i = 0; i < 100; ++i) {
      co_await environment.shards()[static_cast<size_t>(i % 2)]->enter();
      seen.insert(environment.random());
    }
    co_await environment.shards()[0]->enter();
  });
  EXPECT_EQ(seen.size(), 100u);
}

}  // namespace
}  // namespace moldau::runtime::real
