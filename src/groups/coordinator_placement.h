// Maps coordinator keys to partitions and builds FindCoordinator responses. Pure functions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/error_code.h"
#include "protocol/messages/find_coordinator_request.h"
#include "protocol/messages/find_coordinator_response.h"

namespace moldau::groups {

enum class CoordinatorKeyType : int8_t { group = 0, transaction = 1, share = 2 };

// The partition that coordinates this group id or transactional id: the absolute value of Java's String.hashCode(),
// modulo `partitions`, which must be positive.
[[nodiscard]] int32_t coordinator_partition(std::string_view id, int32_t partitions);

// The FindCoordinator result for one key.
struct CoordinatorLocation {
  protocol::ErrorCode error = protocol::ErrorCode::none;
  int32_t node_id = -1;
  std::string host;
  int32_t port = -1;
  std::optional<std::string> message;  // overrides the default error message
};

// Builds the response for the request's version. Calls `locate` once for each key of a known type. Unknown types, and
// share keys before version 6, get INVALID_REQUEST.
[[nodiscard]] protocol::FindCoordinatorResponse find_coordinator(
    const protocol::FindCoordinatorRequest& request, int16_t version,
    const std::function<CoordinatorLocation(CoordinatorKeyType, const std::string& key)>& locate);

}  // namespace moldau::groups
