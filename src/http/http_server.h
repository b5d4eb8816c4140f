// HttpServer: serves health checks, metrics and the console over HTTP (moldau.http.listener). One thread does all I/O
// and responds to probes; a second thread collects metrics, once for all pending scrapes.
//
// Each connection serves one request and is then closed. Requests are limited to 8 KiB, plus a 1 MiB body if a page
// handler is set. Receiving the request and sending the response each time out after ten seconds. connection_limits.h
// bounds the total load, cross_origin.h rejects cross-origin requests, and http_response.h builds the responses.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "http/cross_origin.h"
#include "http/metrics_source.h"
#include "http/page_handler.h"

namespace moldau::http {

class HttpServer {
 public:
  // Listens on host:port (port 0 selects a free port) and starts the I/O thread. On failure, returns a message for the
  // operator. `source` must outlive the server. `pages`, if set, handles every path except /health, /ready and
  // /metrics; it must remain valid until stop() returns, and must drop its pending requests before the server is
  // destroyed.
  [[nodiscard]] static result<std::unique_ptr<HttpServer>, std::string> start(const std::string& host, uint16_t port,
                                                                              MetricsSource& source,
                                                                              std::string version,
                                                                              PageHandler* pages = nullptr,
                                                                              HostNames allowed_hosts = {});
  virtual ~HttpServer() = default;  // stops the server and closes all connections

  // Stops serving requests.
  virtual void stop() = 0;

  [[nodiscard]] virtual uint16_t port() const = 0;
};

}  // namespace moldau::http
