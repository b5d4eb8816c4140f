#include "telemetry/client_telemetry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/records_for_test.h"

namespace moldau::telemetry {
namespace {

using metadata::config_record;
using metadata::id_of;
using protocol::ErrorCode;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr auto client_metrics = metadata::ResourceType::client_metrics;
constexpr int32_t interval_ms = 1000;

metadata::MetadataImagePtr image_with_subscription(const std::string& metrics = "*", const std::string& match = "") {
  return metadata::image_with({config_record(client_metrics, "s", "metrics", metrics),
                               config_record(client_metrics, "s", "interval.ms", std::to_string(interval_ms)),
                               config_record(client_metrics, "s", "match", match)});
}

Client client(int64_t number = 1) {
  return {.instance_id = id_of(number),
          .client_id = "shop",
          .software_name = "apache-kafka-java",
          .software_version = "4.4.0",
          .address = "10.0.0.7",
          .port = 1234};
}

Report single_metric_report(double value = 1) {
  Report report;
  report.metrics.push_back({.name = "kafka_client_x", .kind = MetricKind::gauge, .labels = {}, .value = value});
  return report;
}

// A client that fetched its subscription at 0 ms.
struct Subscriber {
  metadata::MetadataImagePtr image = image_with_subscription();
  ClientTelemetry telemetry{Limits{.max_push_bytes = 100}};
  int32_t subscription_id = telemetry.get_subscriptions(client(), *image, 0).subscription_id;

  ErrorCode push(int64_t now_ms, PushRequestInfo push = {}) {
    if (push.subscription_id == 0) push.subscription_id = subscription_id;
    return telemetry.validate_push(client(), push, *image, now_ms);
  }
};

const MetricFamily* find(const std::vector<MetricFamily>& families, std::string_view name) {
  const auto found = std::ranges::find(families, name, &MetricFamily::name);
  return found == families.end() ? nullptr : &*found;
}

TEST(Subscription, merges_all_matching_resources) {
  const metadata::MetadataImagePtr image = metadata::image_with({
      config_record(client_metrics, "all", "metrics", "org.apache.kafka.producer.,org.apache.kafka.consumer."),
      config_record(client_metrics, "shops", "match", "client_id=sh.p, client_source_address=10\\.0\\..*"),
      config_record(client_metrics, "shops", "metrics", "org.apache.kafka.producer."),
      config_record(client_metrics, "shops", "interval.ms", "5000"),
      config_record(client_metrics, "others", "match", "client_software_name=librdkafka"),
      config_record(client_metrics, "others", "metrics", "*"),
  });
  const Subscription subscription = subscription_of(client(), *image);
  EXPECT_THAT(subscription.metrics, ElementsAre("org.apache.kafka.consumer.", "org.apache.kafka.producer."));
  EXPECT_EQ(subscription.push_interval_ms, 5000);
  EXPECT_NE(subscription.id, subscription_of(client(2), *image).id);
  EXPECT_THAT(subscription_of(client(), *image_with_subscription("a,*")).metrics, ElementsAre("*"));
  EXPECT_THAT(subscription_of(client(), *image_with_subscription("*", "client_id=sh")).metrics, IsEmpty())
      << "the pattern must match the whole id";
  EXPECT_THAT(subscription_of(client(), metadata::MetadataImage{}).metrics, IsEmpty());
  EXPECT_TRUE(has_subscriptions(*image));
  EXPECT_FALSE(has_subscriptions(metadata::MetadataImage{}));
  EXPECT_FALSE(has_subscriptions(*metadata::image_with({config_record(metadata::ResourceType::topic, "t", "a", "b"),
                                                        config_record(metadata::ResourceType::group, "g", "a", "b")})));
}

TEST(ClientTelemetry, returns_the_subscription) {
  ClientTelemetry telemetry({});
  const auto response = telemetry.get_subscriptions(client(), *image_with_subscription(), 0);
  EXPECT_EQ(response.error_code, ErrorCode::none);
  EXPECT_EQ(response.client_instance_id, id_of(1));
  EXPECT_THAT(response.requested_metrics, ElementsAre("*"));
  EXPECT_EQ(response.push_interval_ms, interval_ms);
  EXPECT_EQ(response.telemetry_max_bytes, 1'048'576);
  EXPECT_FALSE(response.delta_temporality);
}

TEST(ClientTelemetry, throttles_requests_within_the_push_interval) {
  Subscriber subscriber;
  EXPECT_EQ(subscriber.telemetry.get_subscriptions(client(), *subscriber.image, 10).error_code,
            ErrorCode::throttling_quota_exceeded);
  EXPECT_EQ(subscriber.push(20), ErrorCode::none) << "the first push may come early";
  EXPECT_EQ(subscriber.push(interval_ms), ErrorCode::throttling_quota_exceeded);
  EXPECT_EQ(subscriber.push(20 + interval_ms), ErrorCode::none);
  EXPECT_EQ(
      subscriber.telemetry.get_subscriptions(client(), *image_with_subscription("other"), 30 + interval_ms).error_code,
      ErrorCode::none)
      << "a changed subscription is not throttled";
}

TEST(ClientTelemetry, stale_subscription_can_be_refetched_immediately) {
  Subscriber subscriber;
  EXPECT_EQ(subscriber.push(20, {.subscription_id = 77}), ErrorCode::unknown_subscription_id);
  EXPECT_EQ(subscriber.telemetry.get_subscriptions(client(), *subscriber.image, 30).error_code, ErrorCode::none);
  EXPECT_EQ(subscriber.push(40), ErrorCode::none);
}

TEST(ClientTelemetry, rejects_unknown_compression_and_oversized_pushes) {
  Subscriber subscriber;
  EXPECT_EQ(subscriber.push(1, {.compression_type = 9}), ErrorCode::unsupported_compression_type);
  EXPECT_EQ(subscriber.push(1 + interval_ms, {.size_bytes = 101}), ErrorCode::telemetry_too_large);
}

TEST(ClientTelemetry, terminating_push_is_unthrottled_and_final) {
  Subscriber subscriber;
  EXPECT_EQ(subscriber.push(1), ErrorCode::none);
  EXPECT_EQ(subscriber.push(2, {.is_terminating = true}), ErrorCode::none);
  EXPECT_EQ(subscriber.push(2 + interval_ms), ErrorCode::invalid_request);
}

TEST(ClientTelemetry, exposes_latest_metrics_until_the_client_expires) {
  Subscriber subscriber;
  ASSERT_EQ(subscriber.push(1), ErrorCode::none);
  subscriber.telemetry.store(id_of(1), single_metric_report(5));
  subscriber.telemetry.store(id_of(1), single_metric_report(6));
  const auto families = subscriber.telemetry.collect(60'000);
  const MetricFamily* family = find(families, "kafka_client_x");
  ASSERT_NE(family, nullptr);
  ASSERT_EQ(family->samples.size(), 1U);
  EXPECT_EQ(family->samples[0].value, 6);
  EXPECT_EQ(family->samples[0].labels,
            (MetricLabels{{"client_id", "shop"}, {"client_instance_id", id_of(1).to_string()}}));
  EXPECT_EQ(find(subscriber.telemetry.collect(60'002), "kafka_client_x"), nullptr);
}

TEST(ClientTelemetry, client_and_metric_counts_are_bounded) {
  const metadata::MetadataImagePtr image = image_with_subscription();
  ClientTelemetry telemetry({.max_clients = 3, .max_metrics = 2});
  for (int64_t number = 1; number <= 4; ++number) {
    (void)telemetry.get_subscriptions(client(number), *image, number);
    telemetry.store(id_of(number), single_metric_report());
  }
  const auto families = telemetry.collect(10);
  EXPECT_EQ(find(families, "kafka_client_x")->samples.size(), 2U);
  EXPECT_EQ(find(families, "moldau_client_metrics_dropped_total")->samples[0].value, 1);
  telemetry.store(id_of(1), single_metric_report());
  EXPECT_EQ(find(telemetry.collect(10), "kafka_client_x")->samples.size(), 2U) << "the first client was evicted";
}

}  // namespace
}  // namespace moldau::telemetry
