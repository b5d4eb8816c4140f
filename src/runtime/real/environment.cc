#include "runtime/real/environment.h"

#include <pthread.h>
#include <sched.h>
#include <sys/random.h>
#include <sys/timex.h>

#include <bit>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <optional>

#include "runtime/real/disk_file_system.h"
#include "runtime/real/event_shard.h"
#include "runtime/real/heap_trimmer.h"
#include "runtime/real/io_pool.h"
#include "runtime/real/loop_threads.h"
#include "runtime/real/memory_alarm.h"
#include "runtime/real/shard_threads.h"
#include "runtime/real/signals.h"
#include "runtime/real/socket_network.h"
#include "runtime/real/transfer_threads.h"
#include "runtime/scope.h"

namespace moldau::runtime {

namespace real {
namespace {

// xoshiro256** by Blackman and Vigna; one generator per thread, seeded by the kernel.
struct RandomState {
  uint64_t s[4];
  RandomState() {
    if (getrandom(s, sizeof s, 0) != static_cast<ssize_t>(sizeof s)) s[0] = static_cast<uint64_t>(monotonic_us()) | 1;
  }
  uint64_t next() {
    const uint64_t result = std::rotl(s[1] * 5, 7) * 9;
    const uint64_t t = s[1] << 17;
    s[2] ^= s[0];
    s[3] ^= s[1];
    s[1] ^= s[2];
    s[0] ^= s[3];
    s[2] ^= t;
    s[3] = std::rotl(s[3], 45);
    return result;
  }
};

// Pins the calling thread to the n-th CPU in `allowed`, modulo the CPU count.
void pin_to(const cpu_set_t& allowed, int n) {
  const int count = CPU_COUNT(&allowed);
  if (count == 0) return;
  n %= count;
  for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
    if (!CPU_ISSET(cpu, &allowed) || n-- > 0) continue;
    cpu_set_t cpu_set;
    CPU_ZERO(&cpu_set);
    CPU_SET(cpu, &cpu_set);
    pthread_setaffinity_np(pthread_self(), sizeof cpu_set, &cpu_set);
    return;
  }
}

// The number of compute threads: one per shard, or more if memory allows, so that a few long jobs do not block short
// jobs.
int compute_threads(const RealOptions& options) {
  const MemoryPlan plan = MemoryPlan::of(options.memory_limit_bytes, static_cast<size_t>(options.shards));
  const size_t max_by_memory = options.memory_limit_bytes / 12 / plan.max_batch_bytes;
  return std::max({options.shards, 2, static_cast<int>(std::min<size_t>(max_by_memory, 8))});
}

class LinuxEnvironment final : public RealEnvironment {
 public:
  explicit LinuxEnvironment(RealOptions options)
      : options_(std::move(options)),
        disk_threads_(options_.io_threads),
        compute_pool_(compute_threads(options_)),
        files_(disk_threads_, options_.is_private, options_.io_threads),
        network_(event_shards_),
        memory_alarm_(MemoryPlan::of(options_.memory_limit_bytes, 1).alarm_bytes),
        heap_trimmer_(*this) {
    MOLDAU_ASSERT(options_.shards >= 1);
    std::signal(SIGPIPE, SIG_IGN);
    if (options_.on_signal) block_shutdown_signals();
    for (int i = 0; i < options_.shards; ++i) {
      event_shards_.push_back(std::make_unique<EventShard>(i));
      shards_.push_back(event_shards_.back().get());
    }
    quorum_shard_ = std::make_unique<EventShard>(options_.shards);
  }

  [[nodiscard]] const std::vector<Shard*>& shards() const override { return shards_; }
  [[nodiscard]] Shard& quorum_shard() const override { return *quorum_shard_; }
  [[nodiscard]] FileSystem& files() override { return files_; }
  [[nodiscard]] Network& network() override { return network_; }
  [[nodiscard]] int64_t wall_clock_ms() const override {
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
  }
  // Setting the clock manually marks it unsynchronized (STA_UNSYNC) until a time service clears the flag. The kernel's
  // status does not apply to a process that sees a different time than the kernel does (libfaketime).
  [[nodiscard]] bool is_clock_synchronized() const override {
    timex clock_status{};
    const int state = adjtimex(&clock_status);
    if (state < 0 || state == TIME_ERROR || (clock_status.status & STA_UNSYNC) != 0) return false;
    constexpr int64_t max_skew_ms = 2000;
    return std::abs(clock_status.time.tv_sec * 1000 - wall_clock_ms()) < max_skew_ms;
  }
  [[nodiscard]] int64_t uptime_ms() const override {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
  }
  [[nodiscard]] std::string boot_id() const override {
    std::ifstream file("/proc/sys/kernel/random/boot_id");
    std::string id;
    file >> id;
    return id;
  }
  [[nodiscard]] uint64_t random() override {
    thread_local RandomState state;
    return state.next();
  }
  [[nodiscard]] size_t descriptor_limit() const override { return open_file_limit(); }
  [[nodiscard]] size_t memory_limit_bytes() const override { return options_.memory_limit_bytes; }
  [[nodiscard]] AlarmLevel memory_alarm() override { return memory_alarm_.level(); }
  task<void> run_off_shard(Job work) override { co_await on_io_thread(compute_pool_, std::move(work)); }
  task<void> run_low_priority(Job work) override { co_await on_io_thread(low_priority_pool_, std::move(work)); }
  [[nodiscard]] Transfers& transfers() override { return transfers_; }

  void run(std::move_only_function<task<void>()> main) override {
    std::optional<SignalWatch> signals;
    if (options_.on_signal) signals.emplace(*event_shards_[0], options_.on_signal);
    ShardThreads shard_threads(event_shards_, options_.shares_threads);
    Scope scope;
    event_shards_[0]->post([&] { scope.spawn(run_main(main, shard_threads)); });

    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    sched_getaffinity(0, sizeof allowed, &allowed);
    LoopThreads threads;
    for (size_t i = 0; i < event_shards_.size(); ++i)
      threads.add(shard_threads.loop(i), [&, i] {
        if (options_.pin_threads) pin_to(allowed, static_cast<int>(i));
        return shard_threads.run(i);
      });
    // The quorum thread is not pinned: it has little work, and should not wait for a busy core while another core is
    // idle.
    EventLoop quorum_loop(*quorum_shard_);
    threads.add(quorum_loop, [&] {
      if (options_.pin_threads) pthread_setaffinity_np(pthread_self(), sizeof allowed, &allowed);
      while (!quorum_loop.is_stopped())
        if (!quorum_loop.run_iteration()) return false;
      return true;
    });
    threads.run();
    files_.stop_isolated_threads();
    disk_threads_.stop();
    compute_pool_.stop();
    low_priority_pool_.stop();
    transfers_.stop();
    if (options_.pin_threads) pthread_setaffinity_np(pthread_self(), sizeof allowed, &allowed);
  }

 private:
  task<void> run_main(std::move_only_function<task<void>()>& main, ShardThreads& shard_threads) {
    if (options_.heap_trim_interval_ms > 0) heap_trimmer_.start(options_.heap_trim_interval_ms);
    co_await main();
    co_await heap_trimmer_.stop();
    shard_threads.stop();
    quorum_shard_->stop();
  }

  RealOptions options_;
  DiskThreads disk_threads_;
  IoPool compute_pool_;
  IoPool low_priority_pool_{4, Priority::low};
  std::vector<std::unique_ptr<EventShard>> event_shards_;
  std::vector<Shard*> shards_;
  std::unique_ptr<EventShard> quorum_shard_;
  DiskFileSystem files_;
  SocketNetwork network_;
  TransferThreads transfers_;
  MemoryAlarm memory_alarm_;
  HeapTrimmer heap_trimmer_;
};

}  // namespace
}  // namespace real

std::unique_ptr<RealEnvironment> make_real_environment(RealOptions options) {
  return std::make_unique<real::LinuxEnvironment>(std::move(options));
}

}  // namespace moldau::runtime
