// Builds request-level error responses in the format of each API and version.
#pragma once

#include "groups/coordinator_types.h"

namespace moldau::groups {

[[nodiscard]] Response make_error_response(const Request& request, int16_t version, ErrorCode error);
// Converts a prepared response into an error response. Used when the append that the response was waiting for fails.
[[nodiscard]] Response make_error_response(Response response, int16_t version, ErrorCode error);

// Maps a log append error to one that clients expect from a coordinator. NOT_COORDINATOR and COORDINATOR_NOT_AVAILABLE
// make them rediscover the coordinator and retry.
[[nodiscard]] ErrorCode to_coordinator_error(ErrorCode error);

// Builds an OffsetFetch error response. Version 2 and later report the error per group; earlier versions report it per
// partition.
[[nodiscard]] protocol::OffsetFetchResponse::OffsetFetchResponseGroup offset_fetch_error(
    const protocol::OffsetFetchRequest::OffsetFetchRequestGroup& group, int16_t version, ErrorCode error);

}  // namespace moldau::groups
