// World: several nodes with their shards, disks, clocks and network, simulated in one thread, on virtual time, from one
// seed.
//
// The test owns the world: it adds nodes, boots a main task on each, and runs the world until a condition holds or some
// time has passed. The seed determines everything: which shard runs next, how long each file operation and network
// segment takes, whether an operation completes immediately, and which unsynced data a crash leaves. Each event updates
// a running hash, so two runs from one seed have the same hash at every step.
//
// A crash stops a node between two turns. None of its code runs again, not even destructors, just as in a power loss.
// Its environment, with all its frames and objects, moves to a graveyard that is never freed. A program that crashes
// many nodes should therefore run each world in a separate process.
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

namespace moldau::runtime::simulated {

class World;
class SimulatedEnvironment;

// The behavior of a node's disk; may be changed at any time. Probabilities are per operation.
struct DiskFaults {
  double deferred = 0.5;  // the operation completes in a later turn
  int64_t max_latency_us = 1000;
  double slow = 0.002;
  int64_t max_slow_us = 200'000;
  int64_t sync_us = 0;         // additional latency of each file sync
  double no_descriptor = 0;    // EMFILE from opening a file or syncing a directory, which then has no effect
  double read_error = 0;       // EIO
  double write_error = 0;      // EIO, after writing some of the bytes
  double early_writeback = 0;  // the kernel writes the file back right after a write, without a sync
  double sync_error = 0;       // EIO; the dirty data never reaches stable storage
  int fail_next_syncs = 0;     // number of syncs that will fail, starting now
};

// A machine: the state that outlives its process.
class Node {
 public:
  const std::string host;  // its only address
  Disk disk;
  DiskFaults disk_faults;
  // wall_clock_ms is the world's time plus this; change it to make the clock jump.
  int64_t clock_offset_ms = 0;
  bool is_clock_synchronized = false;  // as the system reports it
  AlarmLevel memory_alarm = AlarmLevel::none;
  size_t memory_limit_bytes = size_t{16} << 30;  // as the system reports it
  // Handles all outgoing HTTP requests; if null, they fail.
  std::function<result<WebResponse, std::string>(const WebRequest&)> web_handler;

  [[nodiscard]] bool is_running() const { return environment_ != nullptr; }
  // Null while it is not running.
  [[nodiscard]] SimulatedEnvironment* environment() const { return environment_; }
  [[nodiscard]] int boots() const { return boots_; }
  // When the machine was powered on, in simulated time. Reset by a power loss.
  [[nodiscard]] int64_t powered_since_us() const { return powered_since_us_; }

 private:
  friend World;
  void environment_ended() { environment_ = nullptr; }
  Node(std::string name, int shards) : host(std::move(name)), shards_(shards) {}
  int shards_;
  int boots_ = 0;
  int64_t powered_since_us_ = 0;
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

  // Starts a process on the node: `main` runs on its shard 0, and the process ends with it.
  using Main = std::function<task<void>(Environment&)>;
  void boot(Node& node, Main main);
  // Kills the process and cuts the power: closes its connections; random parts of its unsynced data survive.
  void crash(Node& node);
  // Kills the process only: the page cache survives.
  void kill(Node& node);
  // Crashes the node if it is running, and replaces its disk with an empty one.
  void replace_disk(Node& node);
  // Stops the node for this long, like SIGSTOP or a stalled machine. The network continues.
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

  // Runs `job` outside every node after `delay_us`: for fault schedules.
  void after(int64_t delay_us, Job job) { schedule(delay_us, 0, std::move(job)); }

  [[nodiscard]] uint64_t trace_hash() const { return trace_hash_; }
  [[nodiscard]] uint64_t events() const { return events_; }
  // Receives each traced event as one line; null: none.
  void set_trace_sink(std::function<void(std::string)> sink) { trace_sink_ = std::move(sink); }

  // For tests that measure the node's work; these make a run depend on more than the seed.
  std::function<int64_t()> turn_us;          // elapsed time of the current turn; null: zero
  std::function<void(Job& work)> off_shard;  // wraps each run_off_shard job; null: runs it directly
  int64_t off_shard_ms = 0;                  // how long such a job takes

  // For simulator components: adds an event to the trace.
  void trace(std::string_view event, std::string_view subject, uint64_t a = 0, uint64_t b = 0);
  // For simulator components: schedules a job for the process with this incarnation (0: none). The job is dropped if
  // that process has exited.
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
  std::vector<Event> queue_;  // a heap
  std::vector<std::unique_ptr<Node>> nodes_;
  std::map<uint64_t, std::unique_ptr<SimulatedEnvironment>> running_;  // by incarnation
  Wire wire_;
};

}  // namespace moldau::runtime::simulated
