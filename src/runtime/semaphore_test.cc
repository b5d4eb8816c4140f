#include "runtime/semaphore.h"

#include <gmock/gmock.h>

#include "runtime/scope.h"
#include "runtime/simulated/world.h"

namespace moldau::runtime {
namespace {

task<void> hold_units(Semaphore& semaphore, size_t count, int64_t duration_ms, std::vector<size_t>& served) {
  const Semaphore::Units units = co_await semaphore.acquire(count);
  served.push_back(count);
  EXPECT_LE(semaphore.used(), 10);
  co_await sleep_ms(duration_ms);
}

task<void> compete_for_units(Environment&) {
  Semaphore semaphore(10);
  std::vector<size_t> served;
  Scope scope;
  for (const size_t count : {8, 100, 7, 6, 2}) scope.spawn(hold_units(semaphore, count, 5, served));
  co_await scope.join();
  EXPECT_THAT(served, testing::ElementsAre(8, 2, 7, 100, 6));
  EXPECT_EQ(semaphore.used(), 0);

  Semaphore::Units excess = semaphore.consume(15);
  scope.spawn(hold_units(semaphore, 1, 0, served));
  excess.shrink(5);
  co_await sleep_ms(1);
  EXPECT_EQ(scope.running(), 1);
  excess.shrink(1);
  co_await scope.join();
}

TEST(Semaphore, serves_the_waiters_that_fit_in_order) {
  simulated::World world(1);
  simulated::Node& node = world.add_node("node");
  world.boot(node, compete_for_units);
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 1'000'000));
}

}  // namespace
}  // namespace moldau::runtime
