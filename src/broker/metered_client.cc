#include "broker/metered_client.h"

#include <algorithm>

namespace moldau::broker {

using runtime::task;

static constexpr const char* throttle_count_metric = "moldau_quota_pauses_total";
static constexpr const char* throttle_ms_metric = "moldau_quota_pause_ms_total";

int32_t MeteredClient::max_fetch_bytes() const {
  if (fetch.bucket == nullptr) return INT32_MAX;
  const double burst_bytes = fetch.options.rate_per_s * static_cast<double>(fetch.options.burst_s);
  return static_cast<int32_t>(std::min(burst_bytes, double{INT32_MAX}));
}

MeteredClients::MeteredClients(SharedQuotaBuckets& buckets, const metadata::ConfigMap& config, MetricRegistry& metrics)
    : buckets_(buckets),
      window_{.samples = static_cast<int32_t>(metadata::node_integer(config, "quota.window.num")),
              .sample_duration_s = static_cast<int32_t>(metadata::node_integer(config, "quota.window.size.seconds"))},
      metrics_(metrics) {}

task<MeteredClientPtr> MeteredClients::find(const quotas::ClientQuotas& quotas, const std::string& user,
                                            const std::string& client_id) {
  if (!quotas.shares_root_with(quotas_)) {
    clients_.clear();
    quotas_ = quotas;
  }
  std::string key = user + '\0' + client_id;
  if (const auto found = clients_.find(key); found != clients_.end()) return runtime::ready(found->second);
  return create(quotas, std::move(key), user, client_id);
}

task<MeteredClientPtr> MeteredClients::create(quotas::ClientQuotas quotas, std::string key, std::string user,
                                              std::string client_id) {
  auto client = std::make_shared<MeteredClient>();
  client->user = std::move(user);
  client->client_id = std::move(client_id);
  struct QuotaSpec {
    MeteredClient::Quota& quota;
    const char* key;
    double unit;
    std::optional<quotas::Limit> limit;
  };
  constexpr double us_per_percent = 10'000;
  QuotaSpec specs[] = {{client->produce, quotas::producer_byte_rate, 1, {}},
                       {client->fetch, quotas::consumer_byte_rate, 1, {}},
                       {client->request_time, quotas::request_percentage, us_per_percent, {}}};
  bool is_limited = false;
  for (QuotaSpec& spec : specs) {
    spec.limit = quotas::find_limit(quotas, spec.key, client->user, client->client_id);
    is_limited = is_limited || spec.limit;
  }
  const int64_t burst_s = window_.burst_s();
  if (is_limited)
    co_await runtime::call_on(buckets_.owner, [&] {
      for (QuotaSpec& spec : specs)
        if (spec.limit)
          spec.quota = {
              .options = {.rate_per_s = spec.limit->rate * spec.unit, .burst_s = burst_s},
              .bucket = buckets_.table.get_or_create(spec.key, spec.limit->scope, burst_s, buckets_.owner.now_us())};
      return runtime::ready();
    });
  if (quotas.shares_root_with(quotas_)) {  // the quotas may have changed during the cross-shard call
    if (clients_.size() >= max_clients) clients_.clear();
    clients_.insert_or_assign(std::move(key), client);
  }
  co_return client;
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
