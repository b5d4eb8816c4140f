// PageHandler: serves the HTTP paths other than health checks and metrics, such as the console.
#pragma once

#include <functional>

#include "http/http_request.h"
#include "http/http_response.h"

namespace moldau::http {

class PageHandler {
 public:
  virtual ~PageHandler() = default;

  // handle() must arrange for `respond` to be called exactly once, from any thread, possibly after handle() returns. It
  // runs on the server's I/O thread and must not block.
  using ResponseCallback = std::move_only_function<void(HttpResponse)>;
  virtual void handle(HttpRequest request, ResponseCallback respond) = 0;
};

}  // namespace moldau::http
