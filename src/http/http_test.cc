#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "http/gzip.h"
#include "http/http_response.h"
#include "http/metrics_text.h"
#include "http/process_metrics.h"
#include "http/series_limiter.h"

namespace moldau::http {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

struct FakeNode : MetricsSource {
  MetricRegistry registry;
  Readiness state{.is_ready = true};
  MetricsGranularity requested_granularity{};
  std::vector<MetricFamily> collect(MetricsGranularity granularity) override {
    requested_granularity = granularity;
    return registry.collect();
  }
  Readiness readiness() override { return state; }
  std::vector<std::string> failure_messages;
  std::vector<std::string> failures() override { return failure_messages; }
};

TEST(MetricsText, counters_and_gauges_carry_help_type_and_escaped_labels) {
  MetricRegistry registry;
  registry.counter("moldau_requests_total", "Requests by API.", {{"api", "Produce"}, {"client", "a\"b\\"}}).add(12);
  registry.gauge("moldau_lag", "Lag.").set(-1);
  const std::string text = metrics_text(registry.collect());
  EXPECT_THAT(text, HasSubstr("# HELP moldau_requests_total Requests by API.\n# TYPE moldau_requests_total counter\n"));
  EXPECT_THAT(text, HasSubstr("moldau_requests_total{api=\"Produce\",client=\"a\\\"b\\\\\"} 12\n"));
  EXPECT_THAT(text, HasSubstr("moldau_lag -1\n"));
}

TEST(MetricsText, histogram_is_cumulative_in_seconds_with_inf_bucket) {
  MetricRegistry registry;
  auto& latency = registry.histogram("moldau_latency_seconds", "Latency.", {{"api", "Fetch"}});
  latency.record_us(5);
  latency.record_us(1000);
  latency.record_us(1'000'000'000);
  const std::string text = metrics_text(registry.collect());
  EXPECT_THAT(text, HasSubstr("moldau_latency_seconds_bucket{api=\"Fetch\",le=\"3.2e-05\"} 1\n"));
  EXPECT_THAT(text, HasSubstr("moldau_latency_seconds_bucket{api=\"Fetch\",le=\"0.001024\"} 2\n"));
  EXPECT_THAT(text, HasSubstr("moldau_latency_seconds_bucket{api=\"Fetch\",le=\"+Inf\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("moldau_latency_seconds_count{api=\"Fetch\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("moldau_latency_seconds_sum{api=\"Fetch\"} 1000.001005\n"));
}

TEST(ProcessMetrics, include_memory_open_files_and_build_info) {
  const std::string text = metrics_text(process_metrics("9.8.7"));
  for (const char* name : {"process_resident_memory_bytes", "process_open_fds", "process_cpu_seconds_total",
                           "process_start_time_seconds", "moldau_heap_bytes", "moldau_disk_written_bytes_total"}) {
    EXPECT_THAT(text, HasSubstr(std::string("\n") + name + " "));
  }
  EXPECT_THAT(text, HasSubstr("moldau_build_info{version=\"9.8.7\""));
  for (const MetricFamily& family : process_metrics("1")) {
    if (family.name == "process_resident_memory_bytes") EXPECT_GT(family.samples[0].value, 1e6);
    if (family.name == "process_open_fds") EXPECT_GE(family.samples[0].value, 3);
    if (family.name == "process_start_time_seconds") EXPECT_GT(family.samples[0].value, 1.6e9);
  }
}

TEST(HttpResponses, health_readiness_and_metrics_have_their_own_paths) {
  FakeNode node;
  node.registry.counter("moldau_x_total", "X.").add(1);
  EXPECT_EQ(handle_http_request("GET", "/health", node).status, 200);
  EXPECT_EQ(handle_http_request("GET", "/ready", node).status, 200);
  node.state = {.is_ready = false, .reason = "loading partition 3 of 9"};
  const HttpResponse not_ready = handle_http_request("GET", "/ready?verbose", node);
  EXPECT_EQ(not_ready.status, 503);
  EXPECT_THAT(not_ready.body, HasSubstr("loading partition 3 of 9"));
  EXPECT_EQ(handle_http_request("GET", "/health", node).status, 200) << "a node that is still loading is healthy";
  SeriesLimiter limiter;
  EXPECT_THAT(handle_scrape({}, node, limiter, "1").body, HasSubstr("moldau_x_total 1\n"));
  EXPECT_EQ(handle_http_request("GET", "/metricsx", node).status, 404);
  EXPECT_EQ(handle_http_request("POST", "/metrics", node).status, 405);
  node.failure_messages = {"shard 2 hangs"};
  EXPECT_EQ(handle_http_request("GET", "/health", node).status, 503);
  EXPECT_EQ(handle_http_request("GET", "/health", node).body, "failed: shard 2 hangs\n");
}

TEST(HttpResponses, scrape_can_select_topic_or_partition_granularity) {
  FakeNode node;
  for (const auto& [target, granularity] : {std::pair{"/metrics", MetricsGranularity::automatic},
                                            {"/metrics?by=topic", MetricsGranularity::topics},
                                            {"/metrics?by=partition", MetricsGranularity::partitions}}) {
    SeriesLimiter limiter;
    EXPECT_EQ(handle_scrape(parse_scrape("GET", target).value(), node, limiter, "1").status, 200);
    EXPECT_EQ(node.requested_granularity, granularity) << target;
  }
}

TEST(HttpResponses, scrape_is_limited_unless_it_asks_for_everything) {
  for (const char* target : {"/metrics", "/metrics?", "/metrics?by=topic", "/metrics?xlimit=none"})
    EXPECT_TRUE(parse_scrape("GET", target)->is_limited) << target;
  for (const char* target : {"/metrics?by=partition", "/metrics?limit=none", "/metrics?limit=none&by=topic"})
    EXPECT_FALSE(parse_scrape("GET", target)->is_limited) << target;
}

TEST(Gzip, is_used_only_if_the_client_accepts_it) {
  for (const char* header : {"gzip", "deflate, GZIP", "gzip; q=0.5, br"}) EXPECT_TRUE(accepts_gzip(header)) << header;
  for (const char* header : {"", "identity", "gzip;q=0", "gzip;q=0.0, br", "notgzip"})
    EXPECT_FALSE(accepts_gzip(header)) << header;
}

}  // namespace
}  // namespace moldau::http
