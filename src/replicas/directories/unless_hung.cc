#include "replicas/directories/unless_hung.h"

#include <algorithm>

namespace moldau::replicas {

using runtime::task;

namespace {

constexpr int64_t poll_interval_us = 250'000;

struct Completion {
  bool is_done = false;
  runtime::Signal done;
};

task<void> complete(task<void> work, std::shared_ptr<Completion> completion) {
  co_await std::move(work);
  completion->is_done = true;
  completion->done.notify_all();
}

}  // namespace

task<bool> wait_unless_hung(runtime::Scope& scope, Disks disks, task<void> work) {
  const auto completion = std::make_shared<Completion>();
  scope.spawn(complete(std::move(work), completion));
  while (!completion->is_done && std::ranges::none_of(disks, &storage::DirectoryHealth::is_hung))
    (void)co_await completion->done.wait_until(runtime::Shard::current().now_us() + poll_interval_us);
  co_return completion->is_done;
}

}  // namespace moldau::replicas
