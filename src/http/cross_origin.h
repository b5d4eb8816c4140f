// Cross-origin protection. Prevents third-party web pages, running in a browser that can reach the HTTP port, from
// reading responses (DNS rebinding) or triggering requests (cross-site request forgery). Performs no I/O.
//
// Health probes and metrics scrapers are not browsers, so they may send any Host header.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "http/http_request.h"
#include "http/http_response.h"

namespace moldau::http {

// The lowercase host names that browsers may use for this node. IP addresses are always allowed.
using HostNames = std::set<std::string, std::less<>>;

// Returns an error response if the request may come from another origin: 421 for an unknown Host header, otherwise 403.
[[nodiscard]] std::optional<HttpResponse> reject_cross_origin(const HttpRequest& request,
                                                              const HostNames& allowed_hosts);

// Builds an error response: JSON under /api/, otherwise plain text. `message` and `advice` must not need JSON escaping.
[[nodiscard]] HttpResponse error_response(const HttpRequest& request, int status, std::string_view message,
                                          std::string_view advice);

}  // namespace moldau::http
