// ClientTelemetry: stores the metrics that each client pushes (KIP-714) until that client stops reporting.
//
// A client fetches its subscription, which specifies the metrics to send and the push interval. The client then pushes
// those metrics periodically, and /metrics exposes each client's latest values. Owned by the broker and used only on
// shard 0. The limits match Apache Kafka's, plus a limit on the number of metrics, because each metric becomes a
// Prometheus series.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "base/metrics.h"
#include "protocol/messages/get_telemetry_subscriptions_response.h"
#include "telemetry/reported_metric.h"
#include "telemetry/subscription.h"

namespace moldau::telemetry {

struct Limits {
  int32_t max_push_bytes = 1'048'576;   // telemetry.max.bytes
  size_t max_clients = 16'384;          // beyond this, the least recently seen client is evicted
  size_t max_metrics = 50'000;          // across all clients
  size_t max_metrics_bytes = 32 << 20;  // across all clients, as returned by collect()

  // Returns limits scaled to the node's memory limit.
  [[nodiscard]] static Limits for_memory_limit(size_t memory_limit_bytes, int32_t max_push_bytes);
};
inline constexpr size_t max_metrics_per_client = 1'000;

// The fields of a PushTelemetry request, without the metrics payload.
struct PushRequestInfo {
  int32_t subscription_id = 0;
  int8_t compression_type = 0;
  size_t size_bytes = 0;
  bool is_terminating = false;  // the client's final push
};

class ClientTelemetry {
 public:
  explicit ClientTelemetry(Limits limits) : limits_(limits) {}

  // Handles GetTelemetrySubscriptions. `client.instance_id` must be set, either from the request or newly assigned.
  // Returns THROTTLING_QUOTA_EXCEEDED if the push interval has not elapsed and the subscription is unchanged.
  [[nodiscard]] protocol::GetTelemetrySubscriptionsResponse get_subscriptions(const Client& client,
                                                                              const metadata::MetadataImage& image,
                                                                              int64_t now_ms);

  // Validates a push. Errors: INVALID_REQUEST after a terminating push; THROTTLING_QUOTA_EXCEEDED before the interval
  // has elapsed; UNKNOWN_SUBSCRIPTION_ID if the subscription is stale; UNSUPPORTED_COMPRESSION_TYPE;
  // TELEMETRY_TOO_LARGE.
  [[nodiscard]] protocol::ErrorCode validate_push(const Client& client, const PushRequestInfo& push,
                                                  const metadata::MetadataImage& image, int64_t now_ms);
  // Replaces the client's metrics.
  void store(const Uuid& instance_id, Report report);

  // The metrics of all clients, with the labels client_id and client_instance_id.
  [[nodiscard]] std::vector<MetricFamily> collect(int64_t now_ms);

 private:
  struct ClientInstance {
    Client client;
    int32_t subscription_id = 0;
    int32_t push_interval_ms = 0;
    std::optional<int64_t> last_subscription_request_ms;
    std::optional<int64_t> last_push_ms;
    int64_t last_seen_ms = 0;
    protocol::ErrorCode last_error = protocol::ErrorCode::none;
    bool has_terminated = false;
    std::vector<ReportedMetric> metrics;
    size_t metrics_bytes = 0;
  };
  using ClientInstances = std::list<ClientInstance>;

  [[nodiscard]] ClientInstance& get_or_create_instance(const Client& client, const metadata::MetadataImage& image,
                                                       int64_t now_ms);
  void clear_metrics(ClientInstance& instance);
  void evict_idle(int64_t now_ms);
  void evict(ClientInstances::iterator instance);

  Limits limits_;
  ClientInstances instances_;  // most recently seen first
  std::map<Uuid, ClientInstances::iterator> by_id_;
  size_t metric_count_ = 0;
  size_t metrics_bytes_ = 0;
  uint64_t push_count_ = 0;
  uint64_t dropped_metric_count_ = 0;
};

}  // namespace moldau::telemetry
