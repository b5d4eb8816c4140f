// A simulated machine for the tests of stores.
#pragma once

#include <gtest/gtest.h>

#include "runtime/simulated/world.h"

namespace moldau::objects {

struct TestMachine {
  explicit TestMachine(uint64_t seed = 1) : world(seed) {}

  // Runs a process to its end.
  void run(runtime::simulated::World::Main main) {
    world.boot(node, std::move(main));
    ASSERT_TRUE(world.run_until([&] { return !node.is_running(); }, 86'400'000'000));
  }

  runtime::simulated::World world;
  runtime::simulated::Node& node = world.add_node("node", 2);
};

}  // namespace moldau::objects
