// Server: a machine on which Moldau runs, and its supervisor, which boots the process whenever it is down.
//
// Must be called from the simulator's driver code, not from a shard. Owned by the scenario; must stay alive for the
// whole run.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "metadata/config/load_node_config.h"
#include "metadata/image.h"
#include "plan.h"
#include "runtime/simulated/world.h"
#include "tiers/tiering_options.h"

namespace moldau::objects {
class SimulatedBucket;
}
namespace moldau::server {
class Node;
}

namespace moldau::sim {

inline constexpr int controller_id = 100;  // the dedicated controller's node id in a cluster
inline constexpr int offsets_partitions = 4;
inline constexpr int remote_log_metadata_partitions = 2;
inline constexpr const char* log_directories[] = {"/data", "/data2"};  // some runs use only the first

class Server {
 public:
  // Creates a standalone node, or one node of a cluster. It uses `bucket` only if the plan has tiering.
  Server(runtime::simulated::World& world, const Plan& plan, int id, objects::SimulatedBucket& bucket);

  const int id;
  runtime::simulated::Node& machine;

  [[nodiscard]] runtime::Address address() const { return {machine.host, 9092}; }
  // From now on, a process that is down is booted again within a second.
  void keep_running();
  // Requests a clean shutdown. The process is restarted afterward.
  void request_stop();
  // Once the process is down, it is not booted before this time.
  void keep_down_until(int64_t time_us) { down_until_us_ = time_us; }
  void before_next_boot(std::function<void()> action) { before_boot_ = std::move(action); }
  // The process's latest metadata image; null if the process is down or has no image yet.
  [[nodiscard]] metadata::MetadataImagePtr metadata() const;
  // The process's broker epoch, or -1 before it has registered.
  [[nodiscard]] int64_t broker_epoch() const;
  // The last fatal error, if there was one.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  // Whether the node has hit a fatal error or failed to start since it was last ready, or its health check reports a
  // problem.
  [[nodiscard]] bool is_unhealthy() const;
  // What the health check reports; empty if the process is down.
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct Process {
    bool stop_requested = false;
    server::Node* node = nullptr;  // null when not running
  };
  runtime::task<void> serve(runtime::Environment& environment, Process& process);

  runtime::simulated::World& world_;
  const bool is_standalone_;
  const metadata::LoadedConfig config_;
  const tiers::TieringOptions tiering_;
  objects::SimulatedBucket& bucket_;
  std::shared_ptr<Process> process_;
  std::string failure_;
  bool has_failed_ = false;
  int64_t down_until_us_ = 0;
  std::function<void()> before_boot_;
};

}  // namespace moldau::sim
