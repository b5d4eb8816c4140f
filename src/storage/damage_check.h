// Tells damage in the middle of a log from the torn end that a crash leaves, without changing anything.
//
// For the metadata log. Each of its batches is on stable storage before the next one is written, so only the last can
// be torn. If whole batches follow one that cannot be read, committed records are damaged, and recovery, which cuts
// there, would drop the rest as well. To be called before the log is opened. docs/internals/metadata.md.
#pragma once

#include <string>

#include "base/leader_epochs.h"
#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

// Reads all segments in `directory`; corrupt_message names file, position, what is wrong, and what to do.
// A batch whose leader epoch differs from `epochs` is damage too.
[[nodiscard]] runtime::task<log_result<>> check_for_damage(runtime::FileSystem& files, std::string directory,
                                                           LeaderEpochs epochs = {});

}  // namespace moldau::storage
