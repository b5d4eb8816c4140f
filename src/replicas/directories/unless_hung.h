// Keeps work that serves all log directories from waiting for a hung one.
#pragma once

#include "runtime/scope.h"
#include "storage/directory_health.h"

namespace moldau::replicas {

// Returns when `work` has ended, or the directory is hung. In that case `work` continues in `scope`, so it must own its
// arguments.
[[nodiscard]] runtime::task<void> wait_unless_hung(runtime::Scope& scope, storage::DirectoryHealthPtr health,
                                                   runtime::task<void> work);

}  // namespace moldau::replicas
