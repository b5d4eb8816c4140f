#include "runtime/real/loop_threads.h"

#include <semaphore>

#include "runtime/real/disk_file.h"
#include "runtime/real/test_world.h"
#include "runtime/scope.h"

namespace moldau::runtime::real {
namespace {

task<void> block(DiskThreads& disk, std::counting_semaphore<>& thaw, int& completed) {
  Shard& shard = Shard::current();
  const int error_number = co_await call_disk(disk, [&thaw] {
    thaw.acquire();
    return EIO;
  });
  EXPECT_EQ(error_number, EIO);
  EXPECT_EQ(&Shard::current(), &shard);
  ++completed;
}

// If the blocked calls held up the shard, nothing would release them.
TEST(LoopThreads, a_shard_goes_on_while_calls_to_one_disk_are_blocked) {
  run_in_environment(2, [](Environment&) -> task<void> {
    DiskThreads hung(2);  // joins its threads while the shards that they post to still exist
    DiskThreads healthy(2);
    hung.is_isolated = healthy.is_isolated = true;
    for (int round = 0; round < 2; ++round) {
      std::counting_semaphore<> thaw(0);
      int completed = 0;
      Scope calls;
      for (int i = 0; i < 4; ++i) calls.spawn(block(hung, thaw, completed));
      EXPECT_EQ(co_await call_disk(healthy, [] { return 0; }), 0);
      EXPECT_EQ(completed, 0);
      EXPECT_EQ(hung.blocked_calls, 1);
      thaw.release(4);
      co_await calls.join();
      EXPECT_EQ(hung.blocked_calls, 0);
    }
  });
}

}  // namespace
}  // namespace moldau::runtime::real
