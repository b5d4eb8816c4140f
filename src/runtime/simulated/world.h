// World: a deterministic simulation of several nodes with their shards, disks, clocks and network. It runs in one
// thread, uses virtual time, and derives all randomness from one seed.
//
// The test owns the world: it adds nodes, boots a main task on each, and runs the world until a condition holds or some
// time has passed. The seed determines everything: which shard runs next, how long each file operation and network
// segment takes, whether an operation completes immediately, and which unsynced data survives a crash. Each event
// updates a running hash, so two runs with the same seed have the same hash at every step.
//
// A crash stops a node between two event loop iterations. None of the process's code runs again, not even destructors,
// just as in a power loss. The process's environment, with all its coroutine frames and objects, is deliberately never
// freed. A program that crashes many nodes should therefore run each simulation in a separate OS process.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/alarm_level.h"
#include "runtime/environment.h"
#include "runtime/simulated/disk.h"
#include "runtime/simulated/random.h"
#include "runtime/simulated/wire.h"
#include "runtime/transfers.h"

namespace moldau::runtime::simulated {

class World;
class SimulatedEnvironment;

// A fault of the disk that holds one directory. `full`: it reports no free space, but has a reserve. `hung`: changes
// and flushes wait until the fault is removed. `failed`: they fail with EIO.
enum class DirectoryFault : uint8_t { full, hung, failed };

// The behavior of a node's disk; may be changed at any time. Probabilities are per operation.
struct DiskFaults {
  double deferred = 0.5;  // the operation completes asynchronously instead of inline
  int64_t max_latency_us = 1000;
  double slow = 0.002;
  int64_t max_slow_us = 200'000;
  int64_t sync_us = 0;         // additional latency of each file sync
  double emfile_error = 0;     // opening a file or syncing a directory fails with EMFILE
  double read_error = 0;       // a read fails with EIO
  double write_error = 0;      // a write fails with EIO after writing some of its bytes
  double early_writeback = 0;  // the kernel writes the file back right after a write, without a sync
  double sync_error = 0;       // a sync fails with EIO; the dirty data never reaches stable storage
  int fail_next_syncs = 0;     // number of syncs that will fail, starting now
  std::map<std::string, DirectoryFault> directories;
  bool has_cold_cache = false;  // reads in a hung directory wait too
};

// A simulated machine: the state that survives process restarts.
class Node {
 public:
  const std::string host;  // the machine's only network address
  int shard_count;         // of the next process
  Disk disk;
  DiskFaults disk_faults;
  // The offset of this node's wall clock from simulated time. Change it to make the clock jump.
  int64_t clock_offset_ms = 0;
  bool is_clock_synchronized = false;  // returned by Environment::is_clock_synchronized()
  AlarmLevel memory_alarm = AlarmLevel::none;
  size_t memory_limit_bytes = size_t{16} << 30;  // returned by Environment::memory_limit_bytes()
  // Handles the node's outgoing HTTP requests. Without a handler, all such requests fail.
  std::function<TransferResult(const TransferRequest&)> web_handler;
  // By shard index: the most work_steps of one event loop iteration (base/work_meter.h). Clear it to start over.
  std::map<int, uint64_t> longest_iterations;

  [[nodiscard]] bool is_running() const { return environment_ != nullptr; }
  // The environment of the node's process, or null if no process is running.
  [[nodiscard]] SimulatedEnvironment* environment() const { return environment_; }
  [[nodiscard]] int boots() const { return boots_; }
  // When the machine was powered on, in simulated time. Reset by a power loss.
  [[nodiscard]] int64_t powered_on_at_us() const { return powered_on_at_us_; }

 private:
  friend World;
  void environment_ended() { environment_ = nullptr; }
  Node(std::string name, int shards) : host(std::move(name)), shard_count(shards) {}
  int boots_ = 0;
  int64_t powered_on_at_us_ = 0;
  SimulatedEnvironment* environment_ = nullptr;
};

class World {
 public:
  explicit World(uint64_t seed);
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // Hosts are names or addresses of your choice ("10.0.0.1"); `localhost` and 127.0.0.1 mean the node itself.
  Node& add_node(std::string host, int shards = 1);

  // Starts a process on the node. `main` runs on shard 0, and the process exits when `main` returns.
  using Main = std::function<task<void>(Environment&)>;
  void boot(Node& node, Main main);
  // Simulates a power loss: kills the process and closes its connections. Only a random subset of the unsynced data
  // survives.
  void crash(Node& node);
  // Kills the process only: the page cache survives.
  void kill(Node& node);
  // Crashes the node if it is running, and replaces its disk with an empty one.
  void replace_disk(Node& node);
  // Freezes the node's process for `duration_us`, like SIGSTOP or a stalled machine. The network keeps delivering data.
  void pause(Node& node, int64_t duration_us);

  // Executes one event. Returns false if no event will ever follow.
  bool step();
  // Runs until `done()` is true. Returns false if `limit_us` passes first or no event remains.
  bool run_until(const std::function<bool()>& done, int64_t limit_us);
  void run_for(int64_t duration_us);

  [[nodiscard]] int64_t now_us() const { return now_us_; }
  // The node whose code is currently running, or null. Used for logging.
  [[nodiscard]] const Node* current_node() const { return current_node_; }
  [[nodiscard]] Wire& wire() { return wire_; }
  [[nodiscard]] Random& random() { return random_; }

  // Runs `job` after `delay_us`, outside of any node. Used to schedule faults.
  void after(int64_t delay_us, Job job) { schedule(delay_us, 0, std::move(job)); }

  [[nodiscard]] uint64_t trace_hash() const { return trace_hash_; }
  [[nodiscard]] uint64_t events() const { return events_; }
  // Sets a callback that receives each traced event as one line. Pass null to remove it.
  void set_trace_sink(std::function<void(std::string)> sink) { trace_sink_ = std::move(sink); }

  // Hooks for tests that measure a node's CPU work. Using them can make a run nondeterministic.
  std::function<int64_t()> iteration_elapsed_us;  // elapsed time of the current event loop iteration; 0 if unset
  std::function<void(Job& work)> off_shard_hook;  // wraps each run_off_shard job; null: runs it directly
  int64_t off_shard_ms = 0;                       // simulated duration of each run_off_shard job

  // For simulator components: adds an event to the trace.
  void trace(std::string_view event, std::string_view subject, uint64_t a = 0, uint64_t b = 0);
  // For simulator components: schedules a job for the process with this incarnation id. The job is dropped if that
  // process has exited. With incarnation 0, the job always runs.
  void schedule(int64_t delay_us, uint64_t incarnation, Job job);
  // The running environment with this incarnation, or null.
  [[nodiscard]] SimulatedEnvironment* environment_of(uint64_t incarnation) const;
  [[nodiscard]] Node* node_of(std::string_view host) const;

 private:
  struct Event {
    int64_t at_us;
    uint64_t sequence;
    uint64_t incarnation;
    Job job;
  };
  static bool is_later(const Event& a, const Event& b) {
    return a.at_us != b.at_us ? a.at_us > b.at_us : a.sequence > b.sequence;
  }
  bool run_due_event();
  bool run_one_shard();
  bool advance_time();
  void terminate_process(Node& node);

  uint64_t seed_;
  Random random_;
  int64_t now_us_ = 1'000'000;
  uint64_t next_sequence_ = 0;
  uint64_t next_incarnation_ = 1;
  uint64_t trace_hash_ = 0;
  uint64_t events_ = 0;
  const Node* current_node_ = nullptr;
  std::function<void(std::string)> trace_sink_;
  std::vector<Event> queue_;  // a min-heap, ordered by time
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<uint64_t, std::unique_ptr<SimulatedEnvironment>> running_;  // by incarnation
  Wire wire_;
};

}  // namespace moldau::runtime::simulated
