// ThreeNodes: a simulated cluster of three combined broker/controller nodes, with invariant checks on the healthy ones.
//
// Must be called from the simulator's driver code, not from a shard; blocking methods advance the simulation until they
// complete. Instances are never destroyed, because killed processes still refer to them.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "metadata/config/load_node_config.h"
#include "metadata/image.h"
#include "objects/simulated_store_for_test.h"
#include "runtime/simulated/world.h"

namespace moldau::server {
class Node;
}

namespace moldau::sim {

inline constexpr std::array node_ids{1, 2, 3};
inline constexpr const char* volume_path = "/data";
inline constexpr int64_t second_us = 1'000'000;
inline constexpr int64_t step_timeout_us = 45 * second_us;  // limit for any expected event

// Thrown when the cluster violates a guarantee; never thrown inside a coroutine. The simulation must not continue
// afterward.
struct InvariantViolation {
  std::string what;
};

// `tiered`: the nodes use a bucket for tiered storage. `durable`: they have moldau.durable.acks, and a node that is
// killed loses its page cache too.
enum class Variant : uint8_t { plain, tiered, durable };

class ThreeNodes {
 public:
  ThreeNodes(uint64_t seed, Variant variant);

  runtime::simulated::World world;
  objects::SimulatedBucket bucket;
  const bool is_tiered;
  const bool is_durable;

  [[nodiscard]] runtime::simulated::Node& machine(int id) const { return *member(id).machine; }
  // Starts the node without waiting for it to become ready. Does nothing if it is already running.
  void start(int id);
  // Shuts the node down cleanly.
  void stop(int id);
  void kill(int id);

  // Marks the node that will be corrupted. From now on, only this node may fail, and it is restarted up to twice. The
  // other nodes must keep every record that they hold now, so call this only when all of those records are committed.
  void set_victim(int id);
  // Throws if a healthy node has deleted a segment that it had when set_victim() was called, other than through
  // compaction, a metadata snapshot or an upload. Truncation of those segments is detected continuously while the
  // simulation runs.
  void check_segments() const;

  void run_until(const std::function<bool()>& done);
  void run_for(int64_t duration_us);
  // Retries `attempt` until it returns an empty error message. Throws on timeout.
  void retry_until_ok(std::string_view goal, const std::function<std::string()>& attempt);

  // The latest metadata on this node, or on any healthy node; null if there is none.
  [[nodiscard]] metadata::MetadataImagePtr metadata(int id) const;
  [[nodiscard]] metadata::MetadataImagePtr metadata() const;
  // The leader of the topic's only partition according to the healthy nodes; -1 if there is none.
  [[nodiscard]] int leader_of(std::string_view topic) const;
  // Why the node's current process is not serving or not in every ISR; empty if it is fully in sync.
  [[nodiscard]] std::string out_of_sync_reason(int id) const;
  // The problem that the victim currently reports to its operator: a fatal error or a health check message. Empty if
  // none.
  [[nodiscard]] const std::string& reported_problem() const { return reported_problem_; }
  // Whether this node is the victim and has either failed permanently or reported a problem for a long time.
  [[nodiscard]] bool is_out_of_service(int id) const;

 private:
  struct Process {
    server::Node* node = nullptr;  // null when not running
    bool stop_requested = false;
    std::string failure;  // the fatal error, if any
  };
  struct Member {
    runtime::simulated::Node* machine = nullptr;
    metadata::LoadedConfig config;
    std::shared_ptr<Process> process;
  };
  struct Segment {
    int node_id;
    std::string path;
    runtime::simulated::InodePtr file;
    size_t size_bytes;
  };

  [[nodiscard]] const Member& member(int id) const { return members_.at(static_cast<size_t>(id - 1)); }
  [[nodiscard]] server::Node* node(int id) const;
  runtime::task<void> serve(runtime::Environment& environment, const Member& member, Process& process);
  void check_healthy_nodes() const;
  void check_victim();

  std::vector<Member> members_;
  int victim_ = 0;
  int restarts_left_ = 2;
  std::string reported_problem_;
  int64_t last_healthy_us_ = 0;  // when the victim last reported no problem
  std::vector<Segment> committed_segments_;
  int64_t last_check_us_ = 0;
};

}  // namespace moldau::sim
