#include "http/http_response.h"

#include <algorithm>
#include <ranges>

#include "http/gzip.h"
#include "http/metric_aliases.h"
#include "http/metrics_text.h"
#include "http/process_metrics.h"
#include "http/series_limiter.h"

namespace moldau::http {

bool is_monitoring_path(std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  return path == "/health" || path == "/ready" || path == "/safe-to-stop" || path == "/metrics";
}

std::optional<ScrapeOptions> parse_scrape(std::string_view method, std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  if ((method != "GET" && method != "HEAD") || path != "/metrics") return std::nullopt;
  ScrapeOptions options;
  for (const auto part : std::views::split(target.substr(std::min(path.size() + 1, target.size())), '&')) {
    const std::string_view parameter(part.begin(), part.end());
    if (parameter == "by=partition") options.granularity = MetricsGranularity::partitions;
    if (parameter == "by=topic") options.granularity = MetricsGranularity::topics;
    if (parameter == "by=partition" || parameter == "limit=none") options.is_limited = false;
  }
  return options;
}

HttpResponse handle_scrape(const ScrapeOptions& options, MetricsSource& source, SeriesLimiter& limiter,
                           std::string_view version) {
  std::vector<MetricFamily> families = source.collect(options.granularity);
  merge_metrics(families, process_metrics(version));
  add_metric_aliases(families);
  if (options.is_limited) limiter.apply(families);
  HttpResponse response{.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = metrics_text(families)};
  if (options.is_compressed) {
    response.body = gzip(response.body);
    response.headers.emplace_back("Content-Encoding", "gzip");
  }
  return response;
}

HttpResponse handle_http_request(std::string_view method, std::string_view target, MetricsSource& source) {
  if (method != "GET" && method != "HEAD") return {.status = 405, .body = "Only GET and HEAD are supported.\n"};
  const std::string_view path = target.substr(0, target.find('?'));
  if (path == "/health") {
    const std::vector<std::string> failures = source.failures();
    HttpResponse response = failures.empty() ? HttpResponse{.body = "ok\n"} : HttpResponse{.status = 503};
    for (const std::string& failure : failures) response.body += "failed: " + failure + "\n";
    for (const std::string& problem : source.problems()) response.body += "problem: " + problem + "\n";
    return response;
  }
  if (path == "/ready") {
    const MetricsSource::Readiness readiness = source.readiness();
    if (readiness.is_ready) return {.body = "ready\n"};
    return {.status = 503, .body = "not ready: " + readiness.reason + "\n"};
  }
  if (path == "/safe-to-stop") {
    const std::string reason = source.reason_not_to_stop();
    if (reason.empty()) return {.body = "safe to stop\n"};
    return {.status = 503, .body = "not safe to stop: " + reason + "\n"};
  }
  return {.status = 404, .body = "Not found. Available paths: /health, /ready, /safe-to-stop, /metrics.\n"};
}

}  // namespace moldau::http
