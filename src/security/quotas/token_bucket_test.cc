#include "security/quotas/token_bucket.h"

#include <gtest/gtest.h>

#include "security/quotas/bucket_table.h"

namespace moldau::quotas {
namespace {

constexpr int64_t second_us = 1'000'000;
constexpr int64_t start_us = 5 * second_us;

TEST(TokenBucket, lets_an_idle_client_burst) {
  TokenBucket bucket;
  const BucketOptions options{.rate_per_s = 1000, .burst_s = 10};
  EXPECT_TRUE(bucket.is_full(10, start_us));
  EXPECT_EQ(bucket.consume(10'000, options, start_us), 0);
  EXPECT_EQ(bucket.consume(500, options, start_us), 500);
  EXPECT_EQ(bucket.wait_ms(start_us), 500);
  EXPECT_EQ(bucket.wait_ms(start_us + second_us / 4), 250);
  EXPECT_EQ(bucket.wait_ms(start_us + second_us / 2), 0);
  EXPECT_FALSE(bucket.is_full(10, start_us + second_us * 10));
  EXPECT_TRUE(bucket.is_full(10, start_us + second_us * 21 / 2));
}

// A client that honors the throttle time gets the quota rate, whatever its request size.
TEST(TokenBucket, enforces_the_rate_after_the_burst) {
  for (const double request_bytes : {100.0, 16'000.0, 1'000'000.0, 3'000'000.0}) {
    TokenBucket bucket;
    const BucketOptions options{.rate_per_s = 1'000'000, .burst_s = 10};
    int64_t now_us = start_us;
    (void)bucket.consume(10'000'000, options, now_us);
    double bytes = 0;
    while (now_us < start_us + 60 * second_us) {
      now_us += bucket.consume(request_bytes, options, now_us) * 1000 + 10;
      bytes += request_bytes;
    }
    const double seconds = static_cast<double>(now_us - start_us) / second_us;
    EXPECT_NEAR(bytes / seconds, 1'000'000, 50'000) << request_bytes;
  }
}

TEST(TokenBucket, caps_debt_at_one_burst_period) {
  TokenBucket bucket;
  EXPECT_EQ(bucket.consume(1'000'000, {.rate_per_s = 1, .burst_s = 10}, start_us), 999'990'000);
  EXPECT_EQ(bucket.wait_ms(start_us), 10'000) << "debt must be capped, in case the quota was set too low by mistake";
}

TEST(TokenBucket, extreme_values_do_not_overflow) {
  TokenBucket bucket;
  const BucketOptions tiny_rate{.rate_per_s = 1e-300, .burst_s = INT64_MAX};
  for (int i = 0; i < 1000; ++i) EXPECT_GE(bucket.consume(1e300, tiny_rate, start_us), 0);
  EXPECT_EQ(throttle_time_ms(INT64_MAX), INT32_MAX);
  EXPECT_EQ(TokenBucket().consume(1e9, {.rate_per_s = 1e300}, start_us), 0);
}

TEST(QuotaWindow, burst_periods_match_kafka) {
  EXPECT_EQ(QuotaWindow().burst_s(), 10);
  EXPECT_EQ(QuotaWindow().mutation_burst_s(), 11);
  EXPECT_EQ((QuotaWindow{.samples = 1, .sample_duration_s = 5}.burst_s()), 5);
}

TEST(BucketTable, evicts_full_unreferenced_buckets) {
  BucketTable table;
  const BucketOptions options{.rate_per_s = 1, .burst_s = 10};
  const auto held = table.get_or_create("k", {.user = "held", .client_id = {}}, 10, start_us);
  for (int i = 0; i < 100'000; ++i) {
    const int64_t now_us = start_us + i * 10'000;
    (void)table.get_or_create("k", {.user = {}, .client_id = std::to_string(i)}, 10, now_us)
        ->consume(1, options, now_us);
  }
  EXPECT_LE(table.size(), 3000U);
  EXPECT_EQ(table.get_or_create("k", {.user = "held", .client_id = {}}, 10, start_us), held);
  EXPECT_NE(table.get_or_create("other", {.user = "held", .client_id = {}}, 10, start_us), held);
}

}  // namespace
}  // namespace moldau::quotas
