// Tests that the state established by log directory startup survives a power loss.
#include <cerrno>

#include "base/rounds_for_test.h"
#include "storage/directory/log_directory.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {
namespace {

using runtime::Environment;
using runtime::task;

// Startup relies on earlier renames: once a future log has its final name, the replaced log may be deleted. Those
// renames must therefore survive a power loss.
TEST(LogDirectoryCrash, begin_run_makes_renames_of_a_crashed_process_durable) {
  const std::string future_path = "/data/t-0.0123456789abcdef0123456789abcdef-future";
  const std::string final_path = "/data/t-0";
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SimulatedLogWorld world(seed);
    world.run_until_idle([&](Environment& environment) -> task<void> {
      EXPECT_TRUE(co_await runtime::make_directories(environment.files(), future_path));
      EXPECT_TRUE(co_await environment.files().rename(future_path, final_path));
    });
    world.kill();
    world.run_until_idle([](Environment& environment) -> task<void> {
      auto directory = std::move(*co_await LogDirectory::open(environment, "/data"));
      EXPECT_FALSE(directory->had_clean_shutdown());
      EXPECT_EQ(directory->discovered_partitions().size(), 1U);
      EXPECT_TRUE(co_await directory->begin_run(1, 2));
    });
    world.simulate_power_loss();
    runtime::FileStatus status;
    EXPECT_EQ(world.node.disk.status(final_path, status), 0) << "seed " << seed;
    EXPECT_EQ(world.node.disk.status(future_path, status), ENOENT) << "seed " << seed;
  }
}

TEST(LogDirectoryCrash, new_directory_and_checkpoints_survive_a_power_loss) {
  for (uint64_t seed = 0; seed < rounds_for_test(60); ++seed) {
    SimulatedLogWorld world(seed);
    world.run_until_idle([](Environment& environment) -> task<void> {
      auto directory = std::move(*co_await LogDirectory::open(environment, "/srv/moldau/data"));
      EXPECT_TRUE(co_await directory->write_checkpoint(Checkpoint::recovery_points, {{"t", 0, Offset(7)}}));
    });
    world.simulate_power_loss();
    runtime::FileStatus status;
    EXPECT_EQ(world.node.disk.status("/srv/moldau/data/recovery-point-offset-checkpoint", status), 0)
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace moldau::storage::test
