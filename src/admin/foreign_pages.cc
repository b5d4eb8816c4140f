#include "admin/foreign_pages.h"

#include <fmt/format.h>

namespace moldau::admin {

HttpAnswer error_response(const HttpRequest& request, int status, std::string_view message, std::string_view advice) {
  if (!request.is_for_api()) return {.status = status, .body = fmt::format("error: {}\n{}.\n", message, advice)};
  return {.status = status,
          .content_type = "application/json",
          .body = fmt::format(R"({{"error":"{}","advice":"{}"}})", message, advice)};
}

std::optional<HttpAnswer> reject_foreign_page(const HttpRequest& request, const HostNames& names) {
  // A page can point its own name at this node, and is then of the same origin. The API does not rely on recognizing
  // browsers.
  const bool is_known_host = names.contains(request.host) || parse_ip_address(request.host);
  if (!is_known_host && (request.is_from_browser || request.is_for_api()))
    return error_response(request, 421, "this node does not know the host name in the URL",
                          "Use the node's IP address, or add the name to moldau.http.allowed.hosts");

  // Another port of the same host is `same-site`. Links to a page stay possible.
  const bool is_cross_origin = request.fetch_site == "cross-site" || request.fetch_site == "same-site";
  if (is_cross_origin && (request.fetch_destination != "document" || request.is_for_api()))
    return error_response(request, 403, "the request comes from another site", "Open the URL in a tab of its own");

  const bool is_typed_url = request.fetch_site == "none";
  const bool needs_header = !request.only_reads() || (request.is_from_browser && !is_typed_url);
  if (request.is_for_api() && needs_header && !request.has_page_header)
    return error_response(request, 403, "the header X-Moldau is missing", "Send X-Moldau: 1 with each request");
  return std::nullopt;
}

}  // namespace moldau::admin
