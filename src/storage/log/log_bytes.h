// Reads log bytes into memory for callers that parse the records: the coordinators and the controller, when loading.
#pragma once

#include "base/bytes.h"
#include "storage/log/log.h"

namespace moldau::storage {

// Overwrites `into` with log bytes, starting with the batch that contains `from`. Reads at least that batch and
// otherwise up to about `max_bytes`; the last batch may be partial. Empty at the log end offset. Fails with
// corrupt_message if the file is too short.
runtime::task<storage::log_result<>> read_log_bytes(storage::Log& log, Offset from, uint32_t max_bytes, Bytes& into);

}  // namespace moldau::storage
