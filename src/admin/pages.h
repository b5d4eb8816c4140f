// Pages: what else the HTTP server serves, besides health and metrics.
#pragma once

#include <functional>
#include <string>

#include "admin/http_answer.h"

namespace moldau::admin {

struct HttpRequest {
  std::string method;
  std::string target;  // with the query
  std::string host;    // the header of this name
  std::string cookie;  // likewise
  std::string body;
  // Whether a script of the page itself sent it: other pages cannot set the header X-Moldau.
  bool is_from_page = false;
  bool is_from_this_machine = false;
};

class Pages {
 public:
  virtual ~Pages() = default;

  // Calls `tell` once, on any thread, perhaps later. Called on the server's thread.
  using Tell = std::move_only_function<void(HttpAnswer)>;
  virtual void answer(HttpRequest request, Tell tell) = 0;
};

}  // namespace moldau::admin
