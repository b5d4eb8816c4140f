// Answers HTTP requests for /health, /ready and /metrics. Does no I/O; runs on the HTTP server's thread.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "admin/metrics_source.h"

namespace moldau::admin {

struct HttpAnswer {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// /health returns 200 while the process runs, with a line for each problem that an operator should mend. /ready returns
// 200 while the node serves clients, otherwise 503 and the reason. /metrics returns all metrics. Other paths return 404
// with a list of these three, and methods other than GET and HEAD return 405. Ignores the query after `?`.
// Whether one of these three is meant.
[[nodiscard]] bool is_for_programs(std::string_view target);
[[nodiscard]] HttpAnswer answer_http(std::string_view method, std::string_view target, MetricsSource& source,
                                     std::string_view version);

}  // namespace moldau::admin
