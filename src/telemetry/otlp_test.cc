#include "telemetry/otlp.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <protozero/pbf_writer.hpp>

namespace moldau::telemetry {
namespace {

using protozero::pbf_writer;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

constexpr int32_t delta = 1;
constexpr int32_t cumulative = 2;

using Fill = std::function<void(pbf_writer&)>;

std::string message(const Fill& fill) {
  std::string bytes;
  pbf_writer writer(bytes);
  fill(writer);
  return bytes;
}

std::string attribute(const std::string& key, const std::string& value) {
  return message([&](pbf_writer& out) {
    out.add_string(1, key);
    out.add_message(2, message([&](pbf_writer& any) { any.add_string(1, value); }));
  });
}

// Builds a MetricsData payload with one metric. `kind` is the field tag of `data`.
std::string metrics_data(const std::string& name, uint32_t kind, const std::string& data) {
  const std::string metric = message([&](pbf_writer& out) {
    out.add_string(1, name);
    out.add_message(kind, data);
  });
  const std::string scope = message([&](pbf_writer& out) { out.add_message(2, metric); });
  const std::string resource = message([&](pbf_writer& out) { out.add_message(2, scope); });
  return message([&](pbf_writer& out) { out.add_message(1, resource); });
}

std::string sum_of(int64_t value, int32_t temporality, bool is_monotonic) {
  return message([&](pbf_writer& out) {
    out.add_message(1, message([&](pbf_writer& point) { point.add_sfixed64(6, value); }));
    out.add_enum(2, temporality);
    out.add_bool(3, is_monotonic);
  });
}

Report decoded(const std::string& bytes, size_t limit = 100) {
  auto report = decode_otlp(to_bytes(bytes), limit);
  EXPECT_TRUE(report) << report.error();
  return std::move(*report);
}

TEST(Otlp, a_gauge_keeps_its_attributes_as_labels) {
  const std::string gauge = message([](pbf_writer& out) {
    out.add_message(1, message([](pbf_writer& point) {
                      point.add_double(4, 2.5);
                      point.add_message(7, attribute("node.id", "1"));
                      point.add_message(7, attribute("node-id", "twice"));
                    }));
  });
  const Report report = decoded(metrics_data("org.apache.kafka.producer.node.request.latency.avg", 5, gauge));
  ASSERT_EQ(report.metrics.size(), 1U);
  EXPECT_EQ(report.metrics[0].name, "kafka_client_producer_node_request_latency_avg");
  EXPECT_EQ(report.metrics[0].kind, MetricKind::gauge);
  EXPECT_EQ(report.metrics[0].value, 2.5);
  EXPECT_THAT(report.metrics[0].labels, ElementsAre(Pair("node_id", "1"))) << "Prometheus rejects duplicate labels";
}

TEST(Otlp, skips_nan_values) {
  const std::string gauge = message([](pbf_writer& out) {
    out.add_message(1, message([](pbf_writer& point) { point.add_double(4, std::nan("")); }));
  });
  EXPECT_THAT(decoded(metrics_data("a", 5, gauge)).metrics, IsEmpty());
}

TEST(Otlp, monotonic_sum_is_a_counter) {
  const Report report = decoded(metrics_data("org.apache.kafka.producer.record.send", 7, sum_of(7, cumulative, true)));
  ASSERT_EQ(report.metrics.size(), 1U);
  EXPECT_EQ(report.metrics[0].name, "kafka_client_producer_record_send_total");
  EXPECT_EQ(report.metrics[0].kind, MetricKind::counter);
  EXPECT_EQ(report.metrics[0].value, 7);
  EXPECT_EQ(decoded(metrics_data("mine", 7, sum_of(7, cumulative, false))).metrics.at(0).name, "kafka_client_mine");
}

TEST(Otlp, drops_unsupported_and_excess_metrics) {
  const Report deltas = decoded(metrics_data("a", 7, sum_of(7, delta, true)));
  EXPECT_THAT(deltas.metrics, IsEmpty());
  EXPECT_EQ(deltas.dropped, 1U);
  EXPECT_EQ(decoded(metrics_data("a", 9, "")).dropped, 1U) << "a histogram";
  EXPECT_EQ(decoded(metrics_data(std::string(2000, 'a'), 7, sum_of(1, cumulative, true))).dropped, 1U);
  const std::string single = metrics_data("a", 7, sum_of(1, cumulative, true));
  const Report limited = decoded(single + single + single, 2);
  EXPECT_EQ(limited.metrics.size(), 2U);
  EXPECT_EQ(limited.dropped, 1U);
}

TEST(Otlp, drops_a_metric_with_many_labels) {
  for (const int labels : {16, 17, 50'000}) {
    const std::string point = message([labels](pbf_writer& out) {
      for (int i = 0; i < labels; ++i) out.add_message(7, attribute(std::to_string(i), "v"));
    });
    EXPECT_EQ(decoded(metrics_data("a", 5, message([&](pbf_writer& out) { out.add_message(1, point); }))).dropped,
              labels > 16 ? 1U : 0U);
  }
}

TEST(Otlp, truncated_input_is_an_error_and_empty_input_is_valid) {
  const std::string whole = metrics_data("a", 7, sum_of(1, cumulative, true));
  for (size_t length = 1; length < whole.size(); ++length)
    EXPECT_FALSE(decode_otlp(to_bytes(whole.substr(0, length)), 10)) << length;
  EXPECT_THAT(decoded("").metrics, IsEmpty());
}

}  // namespace
}  // namespace moldau::telemetry
