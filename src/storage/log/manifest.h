// Keeps a log's manifest (`moldau.manifest`, a checksummed list of its segments; see seal.h) consistent while the
// segments change. See docs/internals/corruption.md.
#pragma once

#include <span>

#include "storage/log/log_state.h"

namespace moldau::storage {

// Call before replacing or deleting these adjacent closed segments, and call LogState::write_manifest() afterwards, so
// that a crash in between is not mistaken for corruption. Fails only if a manifest that lists them cannot be removed.
[[nodiscard]] runtime::task<log_result<>> remove_from_manifest(LogState& log, const runtime::Mutex::Guard& lock,
                                                               std::span<const SegmentPtr> segments);

// Updates the manifest's digest of aborted transactions. Call before writing a producer snapshot: recovery after a
// process crash reads no abort markers below the latest snapshot, so only the manifest can reveal that the transaction
// index has lost the entries for those markers.
[[nodiscard]] runtime::task<> record_aborts_in_manifest(LogState& log, const runtime::Mutex::Guard& lock);

}  // namespace moldau::storage
