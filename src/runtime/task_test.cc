#include "runtime/task.h"

#include <gtest/gtest.h>

#include <memory>

#include "runtime/scope.h"

namespace moldau::runtime {
namespace {

task<int> forty_two() { co_return 42; }
task<int> twice(task<int> inner) { co_return 2 * co_await std::move(inner); }
task<void> store(task<int> inner, int& out) { out = co_await std::move(inner); }

TEST(Task, is_lazy_until_it_is_awaited) {
  int seen = 0;
  {
    task<void> never_started = store(forty_two(), seen);
  }
  EXPECT_EQ(seen, 0);
}

TEST(Task, returns_its_value_to_the_awaiting_coroutine) {
  int seen = 0;
  Scope scope;
  scope.spawn(store(twice(forty_two()), seen));
  EXPECT_EQ(seen, 84);
  EXPECT_EQ(scope.running(), 0);
}

task<int> sum_of_tasks(int count) {
  int sum = 0;
  for (int i = 0; i < count; ++i) sum += co_await forty_two();
  co_return sum;
}

// Overflows the stack unless the compiler turns symmetric transfer into a tail call (cmake/options.cmake).
TEST(Task, awaiting_in_a_loop_does_not_grow_the_stack) {
  int sum = 0;
  Scope scope;
  scope.spawn(store(sum_of_tasks(1'000'000), sum));
  EXPECT_EQ(sum, 42'000'000);
}

TEST(Task, ready_task_needs_no_coroutine_frame) {
  int seen = 0;
  Scope scope;
  scope.spawn(store(ready(7), seen));
  EXPECT_EQ(seen, 7);
}

TEST(Task, supports_move_only_values) {
  std::unique_ptr<int> seen;
  Scope scope;
  auto make = []() -> task<std::unique_ptr<int>> { co_return std::make_unique<int>(5); };
  auto take = [](task<std::unique_ptr<int>> inner, std::unique_ptr<int>& out) -> task<void> {
    out = co_await std::move(inner);
  };
  scope.spawn(take(make(), seen));
  EXPECT_EQ(*seen, 5);
}

}  // namespace
}  // namespace moldau::runtime
