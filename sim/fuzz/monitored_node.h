// MonitoredNode: a complete simulated node with a 512 MiB memory limit, plus client connections to that node.
//
// The process exits with code 1 as soon as the node stops unexpectedly, exceeds its memory budget, or blocks a shard
// for too long. Memory use is the total allocated by operator new, minus the simulated disk. Each event loop iteration
// is measured in CPU time relative to a calibration workload, so that the limit suits any machine, load and sanitizer.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "fuzz/scenarios.h"
#include "runtime/simulated/simulated_environment.h"
#include "server/node.h"

namespace moldau::sim::fuzz {

class MonitoredNode {
 public:
  static constexpr size_t memory_limit_bytes = 512 << 20;
  static constexpr int shards = 2;

  MonitoredNode();

  void restart();
  void run_for(int64_t duration_ms);
  [[nodiscard]] int64_t wall_clock_ms() const;

  // Sends a request and returns the response without its size prefix. Returns nullopt if the request times out or the
  // connection closes.
  [[nodiscard]] std::optional<Bytes> exchange(const Bytes& frame, Listener listener);
  // Sends the frame on each of `count` new connections, which stay open and read nothing.
  void flood(Bytes frame, Listener listener, int count);

  [[nodiscard]] server::Node& node() { return *node_; }
  // Formats and resets the peak memory use and the longest event loop iteration.
  [[nodiscard]] std::string take_peaks();

 private:
  using ConnectionPtr = std::shared_ptr<runtime::Connection>;

  void boot();
  bool run_until(const std::function<bool()>& done, int64_t timeout_ms);
  void run_on_client(std::function<runtime::task<void>()> work);
  runtime::task<void> send(ConnectionPtr& connection, const Bytes& frame, Listener listener);

  runtime::simulated::World world_{1};
  runtime::simulated::Node& machine_;
  runtime::simulated::Node& client_;
  std::unique_ptr<server::Node> node_;
  bool should_stop_ = false;
  runtime::Scope client_tasks_;
  std::deque<std::function<runtime::task<void>()>> client_work_;  // keeps the lambda captures alive
  ConnectionPtr connections_[3];                                  // indexed by Listener
  std::deque<ConnectionPtr> retained_connections_;
  Bytes flooded_frame_;
  size_t client_bytes_ = 0;
  size_t baseline_bytes_ = 0;
  size_t peak_bytes_ = 0;
  int64_t max_iteration_us_ = 0;
  int64_t iteration_start_us_ = 0;
  int64_t peak_iteration_us_ = 0;
};

}  // namespace moldau::sim::fuzz
