// Keeps a log's `moldau.manifest` (seal.h) consistent while its segments change. See docs/internals/corruption.md.
#pragma once

#include <span>

#include "storage/log/log_state.h"

namespace moldau::storage {

// Call before replacing or deleting these adjacent closed segments, and call LogState::write_manifest() afterwards, so
// that a crash in between is not mistaken for corruption. Fails only if a manifest that lists them cannot be removed.
[[nodiscard]] runtime::task<log_result<>> remove_from_manifest(LogState& log, const runtime::Mutex::Guard& held,
                                                               std::span<const SegmentPtr> segments);

// Call before writing a producer snapshot. Recovery after a process crash reads no markers below the latest snapshot,
// so only the manifest can reveal that the transaction index has lost their entries.
[[nodiscard]] runtime::task<> record_aborts_in_manifest(LogState& log, const runtime::Mutex::Guard& held);

}  // namespace moldau::storage
