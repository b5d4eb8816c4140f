// Keeps web pages of other origins, which run in the browser of somebody who can reach the HTTP port, from reading its
// responses (DNS rebinding) and from causing requests (cross-site request forgery). No I/O.
//
// Probes and scrapers are not browsers, and may call the node by any name.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "admin/http_answer.h"
#include "admin/http_request.h"

namespace moldau::admin {

// The names by which browsers may call the node, in lower case. IP addresses are always allowed.
using HostNames = std::set<std::string, std::less<>>;

// Returns the error response if a foreign page may have sent the request: 421 for an unknown host name, 403 otherwise.
[[nodiscard]] std::optional<HttpAnswer> reject_foreign_page(const HttpRequest& request, const HostNames& names);

// An error as the client expects it: JSON below /api/, otherwise text. Neither text may need escapes in JSON.
[[nodiscard]] HttpAnswer error_response(const HttpRequest& request, int status, std::string_view message,
                                        std::string_view advice);

}  // namespace moldau::admin
