// Connection limits for the HTTP server, and the eviction policy that enforces them. Performs no I/O.
//
// A new connection is never evicted, so idle connections cannot lock out a health probe.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "base/ip_address.h"

namespace moldau::http {

inline constexpr size_t max_http_connections = 64;
// Limits the total size of all request and response bodies in memory. The largest body is not counted, because the
// metrics response of a large node may exceed the limit on its own.
inline constexpr size_t max_http_body_bytes = 24 << 20;
// Limits on in-flight requests to the PageHandler (the console). Closing such a request's connection would free no
// memory, so these requests are never evicted, and may use only part of the two limits above.
inline constexpr size_t max_page_requests = max_http_connections / 2;
inline constexpr size_t max_page_request_bytes = 4 << 20;

struct ConnectionLoad {
  IpAddress peer;
  size_t body_bytes = 0;
  const void* shared_body = nullptr;  // a body shared by several connections is counted once
  // Whether the connection is exempt from eviction.
  bool is_protected = false;
};

// Returns the index of the connection to evict: the oldest connection of the peer that has the most connections or, if
// only the byte limit is exceeded, the most body bytes. Returns null if the limits are met, or if evicting an
// unprotected connection would not help. `connections` must be ordered oldest first.
[[nodiscard]] std::optional<size_t> choose_eviction(std::span<const ConnectionLoad> connections);

}  // namespace moldau::http
