// Reads record batches from a log into memory, for callers that parse the records, such as a coordinator loading its
// state.
#pragma once

#include "base/bytes.h"
#include "storage/log/log.h"

namespace moldau::storage {

// Replaces the contents of `into` with record batches, starting with the batch that contains offset `from`. Reads at
// least that batch and otherwise up to about `max_bytes`; the last batch may be partial. Leaves `into` empty if `from`
// is the log end offset. Fails with corrupt_message if the segment file is too short.
runtime::task<storage::log_result<>> read_log_bytes(storage::Log& log, Offset from, uint32_t max_bytes, Bytes& into);

}  // namespace moldau::storage
