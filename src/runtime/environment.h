// Environment: the node's only interface to the operating system, covering time, randomness, files, sockets and
// threads. There are two implementations: runtime/real, and runtime/simulated for tests.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/alarm_level.h"
#include "base/result.h"
#include "base/uuid.h"
#include "runtime/file.h"
#include "runtime/memory_plan.h"
#include "runtime/network.h"
#include "runtime/shard.h"

namespace moldau::runtime {

class Transfers;

class Environment {
 public:
  virtual ~Environment() = default;

  // The node's shards: at least one; fixed for the environment's lifetime.
  [[nodiscard]] virtual const std::vector<Shard*>& shards() const = 0;
  // A separate shard for the metadata quorum. It is not among shards(), and it has no connections or partitions, so
  // client load cannot delay the quorum.
  [[nodiscard]] virtual Shard& quorum_shard() const = 0;
  [[nodiscard]] virtual FileSystem& files() = 0;
  [[nodiscard]] virtual Network& network() = 0;

  // Wall-clock time in milliseconds since the Unix epoch; may jump. Callable on any shard.
  [[nodiscard]] virtual int64_t wall_clock_ms() const = 0;
  // Whether the system reports that the wall clock is synchronized with a time server or the host of this virtual
  // machine. False if unknown.
  [[nodiscard]] virtual bool is_clock_synchronized() const { return false; }
  // Milliseconds since boot, including time suspended; never jumps. Callable on any shard.
  [[nodiscard]] virtual int64_t uptime_ms() const = 0;
  // Identifies the current boot of the machine; empty if unknown. If the boot id has not changed since a write, the
  // write cannot have been lost from the page cache, even if it was never synced.
  [[nodiscard]] virtual std::string boot_id() const = 0;

  // 64 uniformly distributed bits; not cryptographically secure. Callable on any shard.
  [[nodiscard]] virtual uint64_t random() = 0;

  // The maximum number of open files and connections; see descriptor_budget.h.
  [[nodiscard]] virtual size_t descriptor_limit() const { return 16'384; }

  // The memory that the process may use. Constant for the environment's lifetime.
  [[nodiscard]] virtual size_t memory_limit_bytes() const { return size_t{16} << 30; }
  [[nodiscard]] MemoryPlan memory_plan() const { return MemoryPlan::of(memory_limit_bytes(), shards().size()); }
  // The alarm level: how many of the MemoryPlan::alarm_bytes thresholds the heap exceeds. Cheap and thread-safe.
  [[nodiscard]] virtual AlarmLevel memory_alarm() { return AlarmLevel::none; }

  // Runs CPU-heavy work (compression, decompression) on a worker thread and suspends the caller until the work is done.
  // The simulator runs the work inline. No other task may access the data that `work` uses.
  virtual task<void> run_off_shard(Job work) = 0;

  // Like run_off_shard, but on low-priority threads, for bulk work that producers must never wait behind.
  virtual task<void> run_low_priority(Job work) { return run_off_shard(std::move(work)); }

  // The HTTP client (transfers.h).
  [[nodiscard]] virtual Transfers& transfers() { MOLDAU_UNREACHABLE("this environment has no HTTP client"); }
};

// A random Uuid (version 4). Its string form never starts with '-', which command-line tools would mistake for an
// option.
[[nodiscard]] Uuid random_uuid(Environment& environment);

}  // namespace moldau::runtime
