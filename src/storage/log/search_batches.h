// Timestamp search within verified record batches, in a segment or in a block from remote storage.
#pragma once

#include "storage/log/log_types.h"

namespace moldau::storage {

// Returns the first record in the byte range [position, end) of `file` with a timestamp of at least `timestamp_ms` and
// an offset of at least `start`, or null if there is none. The range must consist of whole batches.
runtime::task<log_result<std::optional<OffsetLookupResult>>> search_batches(runtime::Environment& environment,
                                                                            runtime::FilePtr file, uint32_t position,
                                                                            uint32_t end, int64_t timestamp_ms,
                                                                            Offset start);

}  // namespace moldau::storage
