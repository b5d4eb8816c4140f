// Builds request-level error responses in the format of each API and version.
#pragma once

#include "groups/coordinator_types.h"

namespace moldau::groups {

[[nodiscard]] Response refuse(const Request& request, int16_t version, ErrorCode error);
// Converts a prepared response into an error response when its records could not be persisted.
[[nodiscard]] Response refuse(Response response, int16_t version, ErrorCode error);

// Maps a log append error to one that clients expect from a coordinator. NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE
// make them rediscover the coordinator and retry.
[[nodiscard]] ErrorCode storing_failed(ErrorCode error);

// Since version 2, the error is reported per group; in earlier versions, per partition.
[[nodiscard]] protocol::OffsetFetchResponse::OffsetFetchResponseGroup refuse_offset_fetch(
    const protocol::OffsetFetchRequest::OffsetFetchRequestGroup& group, int16_t version, ErrorCode error);

}  // namespace moldau::groups
