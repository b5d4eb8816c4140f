// HttpRequest: a parsed HTTP request and information about its sender.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>

#include "base/ip_address.h"

namespace moldau::http {

struct HttpRequest {
  std::string method;
  std::string target;  // includes the query string
  std::string host;    // the Host header without its port and brackets, in lower case
  std::string cookie;  // the Cookie header
  std::string body;

  bool has_csrf_header = false;  // the X-Moldau header, which a web page cannot set on a cross-origin request
  bool is_from_browser = false;  // inferred from headers that only browsers send; a script cannot remove them all
  // The Sec-Fetch-Site and Sec-Fetch-Dest headers (W3C Fetch Metadata). Without TLS, browsers send these headers only
  // to loopback addresses.
  std::string fetch_site;
  std::string fetch_destination;

  IpAddress local_address;    // the address on which the request arrived
  bool is_loopback = false;   // both ends of the connection are loopback addresses
  bool is_forwarded = false;  // the request has a proxy forwarding header
  std::stop_token canceled;   // triggered when the client disconnects

  [[nodiscard]] std::string_view path() const { return std::string_view(target).substr(0, target.find('?')); }
  [[nodiscard]] bool is_for_api() const { return target.starts_with("/api/"); }
  [[nodiscard]] bool is_read_only() const { return method == "GET" || method == "HEAD"; }
  [[nodiscard]] bool is_local() const { return is_loopback && !is_forwarded; }
};

}  // namespace moldau::http
