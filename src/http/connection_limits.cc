#include "http/connection_limits.h"

#include <algorithm>
#include <map>
#include <set>

namespace moldau::http {

static bool has_too_many_bytes(std::span<const ConnectionLoad> connections) {
  std::set<const void*> counted_bodies;
  size_t total = 0;
  size_t largest = 0;
  for (const ConnectionLoad& connection : connections) {
    if (connection.shared_body == nullptr || counted_bodies.insert(connection.shared_body).second)
      total += connection.body_bytes;
    largest = std::max(largest, connection.body_bytes);
  }
  return total - largest > max_http_body_bytes;
}

std::optional<size_t> choose_eviction(std::span<const ConnectionLoad> connections) {
  const bool has_too_many_connections = connections.size() > max_http_connections;
  if (!has_too_many_connections && !has_too_many_bytes(connections)) return std::nullopt;
  const auto load_of = [has_too_many_connections](const ConnectionLoad& connection) {
    return has_too_many_connections ? 1 : connection.body_bytes;
  };
  std::map<IpAddress, size_t> loads;
  for (const ConnectionLoad& connection : connections) loads[connection.peer] += load_of(connection);
  std::optional<size_t> victim;
  for (size_t i = 0; i < connections.size(); ++i) {
    const ConnectionLoad& connection = connections[i];
    if (connection.is_protected || load_of(connection) == 0) continue;
    if (!victim || loads[connection.peer] > loads[connections[*victim].peer]) victim = i;
  }
  return victim;
}

}  // namespace moldau::http
