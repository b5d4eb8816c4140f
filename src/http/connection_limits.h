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
// Limits the total size of request and response bodies, excluding the largest, which may be a large node's metrics.
inline constexpr size_t max_http_body_bytes = 24 << 20;
// Limits on in-flight page requests. Evicting their connections would free nothing, so they get only part of the total.
inline constexpr size_t max_page_requests = max_http_connections / 2;
inline constexpr size_t max_page_request_bytes = 4 << 20;

struct ConnectionLoad {
  IpAddress peer;
  size_t body_bytes = 0;
  const void* shared_body = nullptr;  // a body shared by several connections is counted once
  bool is_protected = false;
};

// `connections` must be ordered oldest first. Returns the index of the connection to evict: the oldest from the peer
// with the highest load. Returns null if the limits are met, or if evicting an unprotected connection would not help.
[[nodiscard]] std::optional<size_t> choose_eviction(std::span<const ConnectionLoad> connections);

}  // namespace moldau::http
