#include "replicas/replication_throttle.h"

#include <fmt/format.h>

#include <algorithm>

namespace moldau::replicas {

bool is_throttled_replica(const std::vector<std::string>& throttled, int32_t partition, int32_t broker) {
  const std::string replica = fmt::format("{}:{}", partition, broker);
  return std::ranges::any_of(throttled, [&](const std::string& entry) { return entry == "*" || entry == replica; });
}

}  // namespace moldau::replicas
