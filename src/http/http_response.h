// Handles HTTP requests for probes and metrics. Performs no I/O; runs on the HTTP server's threads.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "http/metrics_source.h"

namespace moldau::http {

class SeriesLimiter;

struct HttpResponse {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};
};

// Whether the target is /health, /ready, /safe-to-stop or /metrics.
[[nodiscard]] bool is_monitoring_path(std::string_view target);

struct ScrapeOptions {
  MetricsGranularity granularity = MetricsGranularity::automatic;  // by=partition or by=topic
  bool is_limited = true;                                          // false with limit=none or by=partition
  bool is_compressed = false;
  friend bool operator==(const ScrapeOptions&, const ScrapeOptions&) = default;
};
// Returns the options in the query of a /metrics request; null for any other request.
[[nodiscard]] std::optional<ScrapeOptions> parse_scrape(std::string_view method, std::string_view target);
// Returns the metrics, which may take seconds.
[[nodiscard]] HttpResponse handle_scrape(const ScrapeOptions& options, MetricsSource& source, SeriesLimiter& limiter,
                                         std::string_view version);

// /health returns 200, or 503 with a line for each failure; then a line for each problem that an operator should fix.
// /ready and /safe-to-stop return 200, or 503 and the reason. Other paths return 404 with a list of the available ones,
// and methods other than GET and HEAD return 405. Not for scrapes.
[[nodiscard]] HttpResponse handle_http_request(std::string_view method, std::string_view target, MetricsSource& source);

}  // namespace moldau::http
