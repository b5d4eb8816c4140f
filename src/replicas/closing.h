// Closes the logs of this node in a clean shutdown.
#pragma once

#include "replicas/replicas.h"

namespace moldau::replicas {

// Flushes every log, writes the last checkpoints and closes the logs. Nothing may use a partition during or after the
// call.
[[nodiscard]] runtime::task<void> close_logs(Replicas& replicas, bool is_clean);

}  // namespace moldau::replicas
