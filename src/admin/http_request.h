// HttpRequest: what the HTTP server has learned of a request and of its sender.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "base/ip_address.h"

namespace moldau::admin {

struct HttpRequest {
  std::string method;
  std::string target;  // with the query
  std::string host;    // the Host header without its port and brackets, in lower case
  std::string cookie;  // the header
  std::string body;

  bool has_page_header = false;  // X-Moldau, which no page can add to a request to another origin
  bool is_from_browser = false;  // by headers that programs do not send, and that scripts cannot all remove
  // Sec-Fetch-Site and Sec-Fetch-Dest (W3C Fetch Metadata). Without TLS, browsers send them only to loopback.
  std::string fetch_site;
  std::string fetch_destination;

  IpAddress local_address;    // at which the request has arrived
  bool is_loopback = false;   // both ends of the connection are loopback addresses
  bool is_forwarded = false;  // a proxy says that it sends it for somebody else
  std::stop_token cancelled;  // once the client has disconnected

  [[nodiscard]] std::string_view path() const { return std::string_view(target).substr(0, target.find('?')); }
  [[nodiscard]] bool is_for_api() const { return target.starts_with("/api/"); }
  [[nodiscard]] bool only_reads() const { return method == "GET" || method == "HEAD"; }
  [[nodiscard]] bool is_local() const { return is_loopback && !is_forwarded; }
};

}  // namespace moldau::admin
