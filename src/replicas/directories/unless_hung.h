// Keeps work that serves all log directories from waiting for a hung one. Runs on any shard.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "runtime/scope.h"
#include "storage/directory_health.h"

namespace moldau::replicas {

// The log directories that a task uses.
using Disks = std::vector<storage::DirectoryHealthPtr>;

// Returns true when `work` has ended, or false when one of the disks is hung. In that case `work` continues in `scope`,
// so it must own its arguments.
[[nodiscard]] runtime::task<bool> wait_unless_hung(runtime::Scope& scope, Disks disks, runtime::task<void> work);

[[nodiscard]] inline runtime::task<bool> wait_unless_hung(runtime::Scope& scope, storage::DirectoryHealthPtr disk,
                                                          runtime::task<void> work) {
  return wait_unless_hung(scope, Disks{std::move(disk)}, std::move(work));
}

// Likewise, for work with a result. Returns null if the disk is hung; the late result is discarded.
template <class T>
[[nodiscard]] runtime::task<std::optional<T>> unless_hung(runtime::Scope& scope, storage::DirectoryHealthPtr disk,
                                                          runtime::task<T> work) {
  const auto value = std::make_shared<std::optional<T>>();
  const auto store = [](runtime::task<T> from, std::shared_ptr<std::optional<T>> to) -> runtime::task<void> {
    to->emplace(co_await std::move(from));
  };
  if (!disk->is_hung()) co_await wait_unless_hung(scope, std::move(disk), store(std::move(work), value));
  co_return std::move(*value);
}

}  // namespace moldau::replicas
