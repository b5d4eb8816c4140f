// HttpServer: serves health checks, metrics and pages over HTTP (moldau.http.listener). One thread does all I/O and
// responds to probes; a second one collects metrics, once for all scrapes that wait.
//
// It serves one request per connection, then closes it. A request may have 8 KiB, and 1 MiB more as its body if there
// are pages. Receiving it and sending the response may take ten seconds each. connection_limits.h bounds all
// connections together, foreign_pages.h says who is rejected, and http_answer.h creates the responses.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "admin/foreign_pages.h"
#include "admin/metrics_source.h"
#include "admin/pages.h"
#include "base/result.h"

namespace moldau::admin {

class HttpServer {
 public:
  // Listens on host:port (port 0: any free port) and starts the thread. The error is a message for the operator.
  // `source` must outlive the server. `pages`, if there are any, are asked for all other paths; they must live until
  // stop() has returned, and drop the requests that they have not answered before the server is destroyed.
  [[nodiscard]] static result<std::unique_ptr<HttpServer>, std::string> start(const std::string& host, uint16_t port,
                                                                              MetricsSource& source,
                                                                              std::string version,
                                                                              Pages* pages = nullptr,
                                                                              HostNames names = {});
  virtual ~HttpServer() = default;  // stops, and closes all connections

  // Serves nothing from now on.
  virtual void stop() = 0;

  [[nodiscard]] virtual uint16_t port() const = 0;
};

}  // namespace moldau::admin
