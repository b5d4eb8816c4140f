#include "broker/metered_client.h"

#include <algorithm>

namespace moldau::broker {

static constexpr const char* throttle_count_metric = "moldau_quota_pauses_total";
static constexpr const char* throttle_ms_metric = "moldau_quota_pause_ms_total";

int32_t MeteredClient::max_fetch_bytes() const {
  if (fetch.bucket == nullptr) return INT32_MAX;
  const double burst_bytes = fetch.options.rate_per_s * static_cast<double>(fetch.options.burst_s);
  return static_cast<int32_t>(std::min(burst_bytes, double{INT32_MAX}));
}

MeteredClients::MeteredClients(SharedQuotaBuckets& buckets, const metadata::ConfigMap& config, MetricRegistry& metrics)
    : buckets_(buckets),
      window_{.samples = static_cast<int32_t>(metadata::node_value<"quota.window.num">(config)),
              .sample_duration_s = static_cast<int32_t>(metadata::node_value<"quota.window.size.seconds">(config))},
      metrics_(metrics) {}

MeteredClientPtr MeteredClients::find(const quotas::ClientQuotas& quotas, const std::string& user,
                                      const std::string& client_id) {
  if (!quotas.shares_root_with(quotas_)) {
    clients_.clear();
    quotas_ = quotas;
  }
  std::string key = user + '\0' + client_id;
  if (const auto found = clients_.find(key); found != clients_.end()) return found->second;
  if (clients_.size() >= max_clients) clients_.clear();
  return clients_[std::move(key)] = create(user, client_id);
}

MeteredClientPtr MeteredClients::create(std::string user, std::string client_id) {
  const auto quota_of = [&](const char* key, double unit) -> MeteredClient::Quota {
    const std::optional<quotas::Limit> limit = quotas::find_limit(quotas_, key, user, client_id);
    if (!limit) return {};
    auto bucket = buckets_.with([&](quotas::BucketTable& table) {
      return table.get_or_create(key, limit->scope, window_.burst_s(), runtime::Shard::current().now_us());
    });
    return {.options = {.rate_per_s = limit->rate * unit, .burst_s = window_.burst_s()}, .bucket = std::move(bucket)};
  };
  constexpr double us_per_percent = 10'000;
  auto client = std::make_shared<MeteredClient>();
  client->produce = quota_of(quotas::producer_byte_rate, 1);
  client->fetch = quota_of(quotas::consumer_byte_rate, 1);
  client->request_time = quota_of(quotas::request_percentage, us_per_percent);
  client->user = std::move(user);
  client->client_id = std::move(client_id);
  return client;
}

void MeteredClients::record_throttle(const MeteredClient& client, const char* quota, int64_t throttle_ms) {
  const MetricLabels labels{{"quota", quota}, {"user", client.user}, {"client_id", client.client_id}};
  constexpr size_t max_series = 1000;  // each metric series uses kilobytes of memory
  if (exported_labels_.size() >= max_series && !exported_labels_.contains(labels)) {
    for (const MetricLabels& old : exported_labels_) {
      metrics_.retire(throttle_count_metric, old);
      metrics_.retire(throttle_ms_metric, old);
    }
    exported_labels_.clear();
  }
  exported_labels_.insert(labels);
  metrics_.counter(throttle_count_metric, "Number of times a client was throttled by a quota.", labels).add();
  metrics_.counter(throttle_ms_metric, "Total throttle time imposed by quotas, in milliseconds.", labels)
      .add(static_cast<uint64_t>(throttle_ms));
}

}  // namespace moldau::broker
