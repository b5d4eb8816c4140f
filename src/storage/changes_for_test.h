// Helper for tests that crash a process after each disk mutation.
#pragma once

#include "runtime/simulated/world.h"

namespace moldau::storage::test {

// Runs the simulation until the partition directory has been mutated `changes` times. Each disk operation runs in its
// own event loop iteration, so that the caller can crash the node right after any operation. Returns false if the
// scenario finished first.
inline bool run_until_changed(runtime::simulated::World& world, runtime::simulated::Node& node, int changes,
                              const bool& is_done) {
  node.disk_faults.deferred = 1;
  int change_count = 0;
  world.set_trace_sink([&change_count](const std::string& line) {
    if (line.contains("/data/t-0") && !line.contains(" open ")) ++change_count;
  });
  while (change_count < changes && !is_done) world.step();
  world.set_trace_sink(nullptr);
  return !is_done;
}

}  // namespace moldau::storage::test
