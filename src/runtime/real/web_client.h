// WebClient: fetches documents with libcurl, on threads of its own, because nothing else may wait behind a slow server.
//
// libcurl and its thirty libraries are loaded for the first request: most nodes have none, and start sooner without.
#pragma once

#include <string>

#include "base/result.h"
#include "runtime/real/io_pool.h"
#include "runtime/task.h"
#include "runtime/web.h"

namespace moldau::runtime::real {

class WebClient {
 public:
  [[nodiscard]] task<result<WebAnswer, std::string>> fetch(WebRequest request);
  void stop() { threads_.stop(); }

 private:
  IoPool threads_{2};
};

}  // namespace moldau::runtime::real
