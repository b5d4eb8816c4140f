// Converts between single-group OffsetFetch (up to version 7) and batched OffsetFetch (version 8 and later, KIP-709).
#pragma once

#include <vector>

#include "groups/coordinator_types.h"

namespace moldau::groups {

// The requested groups; send each one to its own coordinator shard.
[[nodiscard]] std::vector<OffsetFetchGroup> offset_fetch_groups(const protocol::OffsetFetchRequest& request,
                                                                int16_t version);
// Builds the response from the per-group results, in request order. Up to version 7, `groups` must contain exactly one
// result.
[[nodiscard]] protocol::OffsetFetchResponse offset_fetch_response(
    std::vector<protocol::OffsetFetchResponse::OffsetFetchResponseGroup> groups, int16_t version);

}  // namespace moldau::groups
