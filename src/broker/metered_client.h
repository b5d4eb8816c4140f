// MeteredClient: a client as its quotas see it. A client is a user with a client id, whatever its connections.
//
// MeteredClients has those of one shard. Their buckets are shared by all shards, so that a quota holds for the whole
// broker. Without a quota in the metadata none of this is asked.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

#include "base/metrics.h"
#include "metadata/config/config_map.h"
#include "quotas/bucket_table.h"
#include "runtime/shard.h"

namespace moldau::broker {

class MeteredClient {
 public:
  // One of its quotas. Without a bucket the client is not limited.
  struct Quota {
    quotas::Terms terms;
    std::shared_ptr<quotas::Bucket> bucket;

    int64_t take(double amount, int64_t now_us) const { return bucket ? bucket->take(amount, terms, now_us) : 0; }
    [[nodiscard]] int64_t wait_ms(int64_t now_us) const { return bucket ? bucket->wait_ms(now_us) : 0; }
  };

  std::string user;
  std::string client_id;
  Quota produce;  // producer_byte_rate
  Quota fetch;    // consumer_byte_rate
  Quota time;     // request_percentage, in microseconds a second

  // The most that one fetch may return: more than the quota's burst would make the client wait for longer than that.
  [[nodiscard]] int32_t max_fetch_bytes() const;
};
using MeteredClientPtr = std::shared_ptr<const MeteredClient>;

// The buckets of all shards, and the shard that makes them.
struct SharedBuckets {
  runtime::Shard& home;
  quotas::BucketTable table;
};

class MeteredClients {
 public:
  MeteredClients(SharedBuckets& buckets, const metadata::ConfigMap& config, MetricRegistry& metrics);

  [[nodiscard]] runtime::task<MeteredClientPtr> find(const quotas::ClientQuotas& quotas, const std::string& user,
                                                     const std::string& client_id);
  // Shows in the metrics that a client has to pause because of a quota.
  void count_pause(const MeteredClient& client, const char* quota, int64_t pause_ms);
  // Requests that took too long pause for no longer than this, as in Kafka.
  [[nodiscard]] int64_t longest_time_pause_ms() const { return int64_t{window_.sample_s} * 1000; }

 private:
  static constexpr size_t max_clients = 10'000;  // whoever changes its client id all the time must not fill the memory

  [[nodiscard]] runtime::task<MeteredClientPtr> make(quotas::ClientQuotas quotas, std::string key, std::string user,
                                                     std::string client_id);

  SharedBuckets& buckets_;
  quotas::Window window_;
  MetricRegistry& metrics_;
  quotas::ClientQuotas quotas_;                                // of the clients below
  std::unordered_map<std::string, MeteredClientPtr> clients_;  // by user and client id
  std::set<MetricLabels> shown_;
};

}  // namespace moldau::broker
