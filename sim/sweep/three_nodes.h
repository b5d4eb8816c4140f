// ThreeNodes: a simulated cluster of three nodes that are brokers and controllers, and a watch over the sound ones.
//
// Called from outside all shards; its functions run the world until they are done. Never destroyed, because killed
// processes still refer to it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "metadata/config/load_node_config.h"
#include "metadata/image.h"
#include "runtime/simulated/world.h"

namespace moldau::server {
class Node;
}

namespace moldau::sim {

inline constexpr std::array node_ids{1, 2, 3};
inline constexpr const char* volume_path = "/data";
inline constexpr int64_t second_us = 1'000'000;
inline constexpr int64_t patience_us = 45 * second_us;  // for anything that must happen

// Thrown, outside all coroutines, when the cluster has not kept its promise. The world must not run afterwards.
struct BrokenPromise {
  std::string what;
};

class ThreeNodes {
 public:
  explicit ThreeNodes(uint64_t seed);

  runtime::simulated::World world;

  [[nodiscard]] runtime::simulated::Node& machine(int id) const { return *member(id).machine; }
  // Does nothing if the node runs. Does not wait.
  void start(int id);
  // An orderly stop.
  void stop(int id);
  void kill(int id);

  // From now on only this node may end, and it is started again twice. The others must keep the records that they have
  // now, all of which must be committed.
  void suspect(int id);
  // Throws if a sound node has removed such a segment. Truncations are noticed while the world runs.
  void check_segments() const;

  void run_until(const std::function<bool()>& done);
  void run_for(int64_t duration_us);
  // Repeats `attempt`, which returns what is in the way, until that is nothing. Throws if it takes too long.
  void insist(std::string_view goal, const std::function<std::string()>& attempt);

  // The newest metadata of this node, or of all sound ones; null if there is none.
  [[nodiscard]] metadata::MetadataImagePtr metadata(int id) const;
  [[nodiscard]] metadata::MetadataImagePtr metadata() const;
  // Of the topic's only partition, as the sound nodes know it; -1 if there is none.
  [[nodiscard]] int leader_of(std::string_view topic) const;
  // Why the node's current process does not serve or is not in every ISR; empty if it is.
  [[nodiscard]] std::string lag_of(int id) const;
  // What the suspect tells its operator now: why it ended, or what its health check says. Empty: nothing.
  [[nodiscard]] const std::string& complaint() const { return complaint_; }
  // Whether this is the suspect, and it has ended for good or has complained for a long time.
  [[nodiscard]] bool stays_out(int id) const;

 private:
  struct Process {
    server::Node* node = nullptr;  // while there is one
    bool is_asked_to_stop = false;
    std::string failure;  // why it ended by itself
  };
  struct Member {
    runtime::simulated::Node* machine = nullptr;
    metadata::LoadedConfig config;
    std::shared_ptr<Process> process;
  };
  struct Segment {
    int id;
    std::string path;
    runtime::simulated::InodePtr file;
    size_t size_bytes;
  };

  [[nodiscard]] const Member& member(int id) const { return members_.at(static_cast<size_t>(id - 1)); }
  [[nodiscard]] server::Node* node(int id) const;
  static runtime::task<void> serve(runtime::Environment& environment, const Member& member, Process& process);
  void watch_sound_nodes() const;
  void watch_suspect();

  std::vector<Member> members_;
  int suspect_ = 0;
  int restarts_left_ = 2;
  std::string complaint_;
  int64_t content_us_ = 0;  // when the suspect last had no complaint
  std::vector<Segment> committed_;
  int64_t watched_us_ = 0;
};

}  // namespace moldau::sim
