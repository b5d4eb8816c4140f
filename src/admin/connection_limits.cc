#include "admin/connection_limits.h"

#include <algorithm>
#include <map>
#include <set>

namespace moldau::admin {

static bool has_too_many_bytes(std::span<const ConnectionLoad> connections) {
  std::set<const void*> counted;
  size_t total = 0;
  size_t largest = 0;
  for (const ConnectionLoad& one : connections) {
    if (one.shared_body == nullptr || counted.insert(one.shared_body).second) total += one.body_bytes;
    largest = std::max(largest, one.body_bytes);
  }
  return total - largest > max_http_body_bytes;
}

std::optional<size_t> choose_eviction(std::span<const ConnectionLoad> connections) {
  const bool are_too_many = connections.size() > max_http_connections;
  if (!are_too_many && !has_too_many_bytes(connections)) return std::nullopt;
  const auto load_of = [are_too_many](const ConnectionLoad& one) { return are_too_many ? 1 : one.body_bytes; };
  std::map<IpAddress, size_t> loads;
  for (const ConnectionLoad& one : connections) loads[one.peer] += load_of(one);
  std::optional<size_t> chosen;
  for (size_t i = 0; i < connections.size(); ++i) {
    const ConnectionLoad& one = connections[i];
    if (one.is_protected || load_of(one) == 0) continue;
    if (!chosen || loads[one.peer] > loads[connections[*chosen].peer]) chosen = i;
  }
  return chosen;
}

}  // namespace moldau::admin
