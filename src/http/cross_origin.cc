#include "http/cross_origin.h"

#include <fmt/format.h>

namespace moldau::http {

HttpResponse error_response(const HttpRequest& request, int status, std::string_view message, std::string_view advice) {
  if (!request.is_for_api()) return {.status = status, .body = fmt::format("error: {}\n{}.\n", message, advice)};
  return {.status = status,
          .content_type = "application/json",
          .body = fmt::format(R"({{"error":"{}","advice":"{}"}})", message, advice)};
}

std::optional<HttpResponse> reject_cross_origin(const HttpRequest& request, const HostNames& allowed_hosts) {
  // In a DNS rebinding attack, the attacker's host name resolves to this node, so the browser treats the attacker's
  // page as same-origin. Only the Host header reveals the attack. The header is checked for every API request, so that
  // the API's safety does not depend on browser detection.
  const bool is_known_host = allowed_hosts.contains(request.host) || parse_ip_address(request.host);
  if (!is_known_host && (request.is_from_browser || request.is_for_api()))
    return error_response(request, 421, "unknown host name in the Host header",
                          "Use the node's IP address, or add the name to moldau.http.allowed.hosts");

  // Browsers label a request from another port of the same host `same-site`, so that value is cross-origin too.
  // Following a link to a non-API page is still allowed.
  const bool is_cross_origin = request.fetch_site == "cross-site" || request.fetch_site == "same-site";
  if (is_cross_origin && (request.fetch_destination != "document" || request.is_for_api()))
    return error_response(request, 403, "cross-origin requests are not allowed", "Open the URL directly in a new tab");

  const bool is_user_initiated = request.fetch_site == "none";
  const bool needs_csrf_header = !request.is_read_only() || (request.is_from_browser && !is_user_initiated);
  if (request.is_for_api() && needs_csrf_header && !request.has_csrf_header)
    return error_response(request, 403, "the X-Moldau header is missing", "Send X-Moldau: 1 with each request");
  return std::nullopt;
}

}  // namespace moldau::http
