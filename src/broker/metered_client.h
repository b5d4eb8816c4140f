// MeteredClient holds the quota state of a client, identified by user and client id across all its connections.
//
// MeteredClients is the per-shard cache of MeteredClient objects. The token buckets are shared by all shards, so that a
// quota applies to the whole broker. Neither class is used unless a client quota is configured.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

#include "base/metrics.h"
#include "metadata/config/config_map.h"
#include "runtime/guarded.h"
#include "runtime/shard.h"
#include "security/quotas/bucket_table.h"

namespace moldau::broker {

class MeteredClient {
 public:
  // A single quota. Unlimited if `bucket` is null.
  struct Quota {
    quotas::BucketOptions options;
    std::shared_ptr<quotas::TokenBucket> bucket;

    // Records usage, in bytes or microseconds, and returns the resulting throttle time in milliseconds.
    int64_t charge(double amount, int64_t now_us) const {
      return bucket ? bucket->consume(amount, options, now_us) : 0;
    }
    [[nodiscard]] int64_t remaining_throttle_ms(int64_t now_us) const { return bucket ? bucket->wait_ms(now_us) : 0; }
  };

  std::string user;
  std::string client_id;
  Quota produce;       // producer_byte_rate
  Quota fetch;         // consumer_byte_rate
  Quota request_time;  // request_percentage, in microseconds per second

  // The maximum size of one fetch response, which equals the burst allowance of the fetch quota. A larger response
  // would throttle the client for longer than the burst window.
  [[nodiscard]] int32_t max_fetch_bytes() const;
};
using MeteredClientPtr = std::shared_ptr<const MeteredClient>;

using SharedQuotaBuckets = runtime::Guarded<quotas::BucketTable>;

class MeteredClients {
 public:
  MeteredClients(SharedQuotaBuckets& buckets, const metadata::ConfigMap& config, MetricRegistry& metrics);

  // Must not suspend, or a connection's next Produce request could overtake this one.
  [[nodiscard]] MeteredClientPtr find(const quotas::ClientQuotas& quotas, const std::string& user,
                                      const std::string& client_id);
  // Records in the metrics that a client was throttled.
  void record_throttle(const MeteredClient& client, const char* quota, int64_t throttle_ms);
  // As in Kafka, the throttle time for request_percentage is capped at one quota window.
  [[nodiscard]] int64_t max_request_throttle_ms() const { return int64_t{window_.sample_duration_s} * 1000; }

 private:
  static constexpr size_t max_clients = 10'000;  // bounds memory use if clients keep changing their client id

  [[nodiscard]] MeteredClientPtr create(std::string user, std::string client_id);

  SharedQuotaBuckets& buckets_;
  quotas::QuotaWindow window_;
  MetricRegistry& metrics_;
  quotas::ClientQuotas quotas_;                                // the quotas that `clients_` was built from
  std::unordered_map<std::string, MeteredClientPtr> clients_;  // by user and client id
  std::set<MetricLabels> exported_labels_;
};

}  // namespace moldau::broker
