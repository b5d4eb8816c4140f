// Appends batches from a backup, a mirror's source or another replica to a log, at their own offsets.
#pragma once

#include "storage/log/log.h"

namespace moldau::storage {

// Like Log::append_as_follower(), but takes any number of whole batches, and skips those that end at or below the log
// end offset.
runtime::task<log_result<>> append_restored_batches(Log& log, ByteView batches, LeaderEpoch leader_epoch);

}  // namespace moldau::storage
