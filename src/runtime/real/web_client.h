// WebClient: an HTTP client based on libcurl. It uses dedicated threads, so that a slow server cannot block other work.
#pragma once

#include <string>

#include "base/result.h"
#include "runtime/real/io_pool.h"
#include "runtime/task.h"
#include "runtime/web.h"

namespace moldau::runtime::real {

// Sends one request on the calling thread. The error describes only the cause.
[[nodiscard]] result<WebResponse, std::string> fetch_blocking(const WebRequest& request);

class WebClient {
 public:
  [[nodiscard]] task<result<WebResponse, std::string>> fetch(WebRequest request);
  void stop() { threads_.stop(); }

 private:
  IoPool threads_{2};
};

}  // namespace moldau::runtime::real
