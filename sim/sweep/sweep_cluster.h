// SweepCluster: a cluster with preexisting data, and the steps for running one corruption sweep case against that
// cluster.
//
// prepare() populates the cluster, enter_situation() brings the cluster into the situation under test, and
// corrupt_and_verify() injects the corruption and checks the guarantees. The caller forks between these steps, so that
// the earlier steps run only once for all cases. Each step may throw InvariantViolation. Instances are never destroyed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "client/admin/topics.h"
#include "corruption/corruption.h"
#include "sweep/blocking_client.h"
#include "sweep/ledger.h"
#include "sweep/three_nodes.h"

namespace moldau::sim {

struct Situation {
  // The role of the node to be corrupted. `leader` leads all partitions and is not the active controller.
  // `last_to_stop` is that same node, after the other two nodes have gone down.
  enum class Role : uint8_t { leader, follower, active_controller, last_to_stop };
  enum class State : uint8_t { stopped, killed, running };
  Role role;
  State state;
};

class SweepCluster {
 public:
  SweepCluster(std::string name, uint64_t seed, Variant variant = Variant::plain)
      : nodes_(seed, variant), client_(nodes_), ledger_(nodes_, client_, std::move(name)) {}

  // Populates the cluster. Restarts each node `restarts` times while doing so, which bumps the epochs.
  void prepare(int restarts);
  void let_partitions_sleep();

  [[nodiscard]] runtime::simulated::World& world() { return nodes_.world; }
  // Stops the cluster, and returns the volume of each node.
  [[nodiscard]] std::map<int, Files> stop_and_copy_volumes();

  void enter_situation(Situation situation);
  // The node to be corrupted, its current files, and an older copy of those files.
  [[nodiscard]] int victim() const { return victim_; }
  [[nodiscard]] Files files() const { return copy_files(nodes_.machine(victim_).disk, volume_path); }
  [[nodiscard]] const Files& older_files() const { return older_files_.at(victim_); }
  // The objects in the store, by key.
  [[nodiscard]] Files objects() const;

  // Returns the victim's reported problem if it cannot rejoin, or an empty string if it is back in sync. A null
  // `corruption` runs the control case.
  [[nodiscard]] std::string corrupt_and_verify(const Corruption* corruption);
  // Corrupts an object that is the only copy of its data, and restores it later. Returns the problem that the victim
  // reports in between as the leader, or an empty string if it served everything.
  [[nodiscard]] std::string corrupt_only_copy_and_verify(const Corruption& corruption);
  // Corrupts an object of a segment that is still on the disks, and writes until local retention wants to delete it.
  void corrupt_upload_and_verify(const Corruption& corruption);

 private:
  void configure(const std::string& topic, client::ConfigChange change);
  void write_rounds(int count);
  void wait_for_all_nodes();
  void restart(int id);
  void make_leader(int id);
  void make_active_controller(int id);
  [[nodiscard]] int active_controller();
  void verify_victim();
  void start_all_nodes();
  void inject_into_store(const Corruption& corruption);
  void check_objects_kept(const Files& before, const Corruption* corruption) const;

  ThreeNodes nodes_;
  BlockingClient client_;
  Ledger ledger_;
  std::map<int, Files> older_files_;
  int leader_ = 0;
  int controller_ = 0;
  Situation situation_{};
  int victim_ = 0;
};

}  // namespace moldau::sim
