// Keeping a log's `moldau.manifest` (seal.h) true while its segments change. docs/internals/damage.md.
#pragma once

#include <span>

#include "storage/log_state.h"

namespace moldau::storage {

// Call it before these adjacent, closed segments are replaced or deleted, and LogState::write_manifest() afterwards. A
// stop in between then looks like no damage. Fails only if a manifest that lists them cannot be removed.
[[nodiscard]] runtime::task<log_result<>> unlist_segments(LogState& log, const runtime::Mutex::Held& held,
                                                          std::span<const SegmentPtr> segments);

// Call it before a snapshot of the producers is written. A start after a kill reads no marker below the newest
// snapshot, so only the manifest shows that the transaction index has lost such an entry.
[[nodiscard]] runtime::task<> list_aborts(LogState& log, const runtime::Mutex::Held& held);

}  // namespace moldau::storage
