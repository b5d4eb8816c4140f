// Pages: what else the HTTP server serves, besides health and metrics.
#pragma once

#include <functional>

#include "admin/http_answer.h"
#include "admin/http_request.h"

namespace moldau::admin {

class Pages {
 public:
  virtual ~Pages() = default;

  // Calls `tell` once, on any thread, perhaps later. Called on the server's thread, which it must not block.
  using Tell = std::move_only_function<void(HttpAnswer)>;
  virtual void answer(HttpRequest request, Tell tell) = 0;
};

}  // namespace moldau::admin
