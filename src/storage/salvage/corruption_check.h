// A read-only check that distinguishes mid-log corruption from the torn tail that a crash leaves.
//
// Used for the metadata log, where each batch is durable before the next batch is written, so only the last batch can
// be torn. If intact batches follow an unreadable batch, committed records are corrupt, and log recovery would lose the
// intact batches too by truncating at the corruption. Run the check before opening the log. See
// docs/internals/metadata.md.
#pragma once

#include <string>

#include "base/leader_epochs.h"
#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

// Reads all segments in `directory`. On corruption, fails with corrupt_message and reports the file, position, cause
// and remedy. A batch whose leader epoch differs from `epochs` is also corrupt.
[[nodiscard]] runtime::task<log_result<>> check_for_corruption(runtime::FileSystem& files, std::string directory,
                                                               LeaderEpochs epochs = {});

}  // namespace moldau::storage
