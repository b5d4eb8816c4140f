// The Environment of one simulated process: the shards, files and network of its node. World::boot creates a new
// environment for each process start.
#pragma once

#include <memory>
#include <vector>

#include "runtime/environment.h"
#include "runtime/scope.h"
#include "runtime/simulated/process_frames.h"
#include "runtime/simulated/world.h"
#include "runtime/timer_heap.h"

namespace moldau::runtime::simulated {

class SimulatedShard final : public Shard {
 public:
  SimulatedShard(int index, World& world, ProcessFrames& frames)
      : Shard(index), world_(world), frames_(frames), now_us_(world.now_us()) {}

  void post(Job job) override { ready_.push_back({nullptr, std::move(job)}); }
  void resume_soon(std::coroutine_handle<> coroutine) override { ready_.push_back({coroutine, {}}); }
  [[nodiscard]] int64_t now_us() const override { return now_us_; }
  [[nodiscard]] int64_t read_clock_us() const override {
    return now_us_ + (world_.iteration_elapsed_us ? world_.iteration_elapsed_us() : 0);
  }
  TimerId call_at(int64_t deadline_us, Job job) override { return timers_.add(deadline_us, std::move(job)); }
  void cancel(TimerId timer) override { timers_.cancel(timer); }

  [[nodiscard]] bool has_ready() const { return !ready_.empty(); }
  // The earliest timer deadline, or INT64_MAX if there is no timer.
  [[nodiscard]] int64_t next_deadline_us() const { return timers_.next_deadline_us(); }
  // Runs due timers and ready work.
  void run_iteration();

 private:
  struct Ready {
    std::coroutine_handle<> coroutine;  // if null, run `job`
    Job job;
  };
  World& world_;
  ProcessFrames& frames_;
  int64_t now_us_;
  TimerHeap timers_;
  std::vector<Ready> ready_;
  std::vector<Ready> running_;
};

class SimulatedEnvironment final : public Environment, private Transfers {
 public:
  SimulatedEnvironment(World& world, Node& node, uint64_t incarnation, int shards, uint64_t seed);
  ~SimulatedEnvironment() override;

  [[nodiscard]] const std::vector<Shard*>& shards() const override { return shards_; }
  [[nodiscard]] Shard& quorum_shard() const override { return *simulated_shards_.back(); }
  [[nodiscard]] FileSystem& files() override { return *files_; }
  [[nodiscard]] Network& network() override { return *network_; }
  [[nodiscard]] int64_t wall_clock_ms() const override;
  [[nodiscard]] bool is_clock_synchronized() const override { return node_.is_clock_synchronized; }
  [[nodiscard]] int64_t uptime_ms() const override;
  [[nodiscard]] std::string boot_id() const override;
  [[nodiscard]] size_t memory_limit_bytes() const override { return node_.memory_limit_bytes; }
  [[nodiscard]] AlarmLevel memory_alarm() override { return node_.memory_alarm; }
  [[nodiscard]] uint64_t random() override { return random_.next(); }
  // Runs `work` inline. This is equivalent to a worker thread, because no other task may access the data that `work`
  // uses.
  task<void> run_off_shard(Job work) override;
  [[nodiscard]] Transfers& transfers() override { return *this; }
  task<TransferResult> send(TransferRequest request) override;
  [[nodiscard]] FileSystem& mounted_files() override { return files(); }
  [[nodiscard]] std::string environment_variable(const std::string&) const override { return ""; }

  [[nodiscard]] World& world() const { return world_; }
  [[nodiscard]] Node& node() const { return node_; }
  [[nodiscard]] uint64_t incarnation() const { return incarnation_; }
  // All shards; the quorum shard is last.
  [[nodiscard]] const std::vector<std::unique_ptr<SimulatedShard>>& simulated_shards() const {
    return simulated_shards_;
  }

  void start(World::Main main);
  // Whether main has ended and no work is ready.
  [[nodiscard]] bool has_ended() const;

  int64_t paused_until_us = 0;

 private:
  task<void> run_main();

  World& world_;
  Node& node_;
  uint64_t incarnation_;
  Random random_;
  ProcessFrames frames_;
  std::vector<std::unique_ptr<SimulatedShard>> simulated_shards_;
  std::vector<Shard*> shards_;
  std::unique_ptr<FileSystem> files_;
  std::unique_ptr<Network> network_;
  World::Main main_;
  Scope scope_;
  bool main_ended_ = false;
};

// The shard that is running.
[[nodiscard]] SimulatedShard& current_shard();

// `co_await suspend_for_us(delay_us)` suspends the caller for this long, on the same shard.
[[nodiscard]] inline auto suspend_for_us(int64_t delay_us) {
  struct Awaiter {
    int64_t delay_us;
    [[nodiscard]] bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> caller) const {
      Shard& shard = Shard::current();
      shard.call_at(shard.now_us() + delay_us, [caller] { caller.resume(); });
    }
    void await_resume() const {}
  };
  return Awaiter{delay_us};
}

}  // namespace moldau::runtime::simulated
