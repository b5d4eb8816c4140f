// The limits of the HTTP server's connections, and which connection it closes when they are exceeded. No I/O.
//
// A new connection is never the one that is closed, so nobody can lock out a probe by keeping connections open.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "base/ip_address.h"

namespace moldau::admin {

inline constexpr size_t max_http_connections = 64;
// Of all request and response bodies but the largest, which may be the metrics of a large node.
inline constexpr size_t max_http_body_bytes = 24 << 20;
// Of the requests that the pages work on. Closing their connections would free nothing, so they get only a share.
inline constexpr size_t max_page_requests = max_http_connections / 2;
inline constexpr size_t max_page_request_bytes = 4 << 20;

struct ConnectionLoad {
  IpAddress peer;
  size_t body_bytes = 0;
  const void* shared_body = nullptr;  // connections with the same one hold their bytes once
  bool is_protected = false;
};

// `connections` are in the order of their age, the oldest first. Returns the index of one to close: the oldest of the
// peer that has most. Null if they are within the limits, or if closing none of the unprotected ones helps.
[[nodiscard]] std::optional<size_t> choose_eviction(std::span<const ConnectionLoad> connections);

}  // namespace moldau::admin
