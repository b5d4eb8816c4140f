// Closes this node's logs at shutdown.
#pragma once

#include "replicas/replicas.h"

namespace moldau::replicas {

// Flushes every log, writes the final checkpoints and closes the logs. If `is_clean`, also writes the final seal
// (integrity checkpoint) of each log directory. No partition may be used during or after the call.
[[nodiscard]] runtime::task<void> close_logs(Replicas& replicas, bool is_clean);

}  // namespace moldau::replicas
