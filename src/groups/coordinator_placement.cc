#include "groups/coordinator_placement.h"

#include <limits>

#include "base/assert.h"
#include "groups/java_string.h"

namespace moldau::groups {

using protocol::ErrorCode;

int32_t coordinator_partition(std::string_view id, int32_t partitions) {
  MOLDAU_ASSERT(partitions > 0);
  const int32_t hash = java_hash(id);
  if (hash == std::numeric_limits<int32_t>::min()) return 0;
  return (hash < 0 ? -hash : hash) % partitions;
}

protocol::FindCoordinatorResponse find_coordinator(
    const protocol::FindCoordinatorRequest& request, int16_t version,
    const std::function<CoordinatorLocation(CoordinatorKeyType, const std::string& key)>& locate) {
  const auto location_of = [&](const std::string& key) -> CoordinatorLocation {
    const bool known = request.key_type >= 0 && request.key_type <= 2;
    const auto type = static_cast<CoordinatorKeyType>(request.key_type);
    if (!known || (type == CoordinatorKeyType::share && version < 6)) return {.error = ErrorCode::invalid_request};
    return locate(type, key);
  };
  protocol::FindCoordinatorResponse response;
  if (version < 4) {
    CoordinatorLocation location = location_of(request.key);
    response.error_code = location.error;
    response.error_message =
        location.message ? *location.message : std::string(protocol::error_message(location.error));
    response.node_id = location.node_id;
    response.host = std::move(location.host);
    response.port = location.port;
    return response;
  }
  response.coordinators.reserve(request.coordinator_keys.size());
  for (const std::string& key : request.coordinator_keys) {
    CoordinatorLocation location = location_of(key);
    auto& coordinator = response.coordinators.emplace_back();
    coordinator.key = key;
    coordinator.node_id = location.node_id;
    coordinator.host = std::move(location.host);
    coordinator.port = location.port;
    coordinator.error_code = location.error;
    // In version 4 and later, Kafka leaves the error message empty. Moldau sets a message only if it adds information
    // to the error code.
    coordinator.error_message = location.message.value_or("");
  }
  return response;
}

}  // namespace moldau::groups
