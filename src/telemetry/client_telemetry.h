// ClientTelemetry: what clients report of themselves (KIP-714), until they stop reporting.
//
// A client asks which metrics it shall send, and how often; then it pushes them, and /metrics shows the last ones of
// each client. Owned by the broker and used on shard 0. The limits are those of Apache Kafka, but the number of metrics
// is limited, too, because each of them becomes a series in Prometheus.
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
  size_t max_clients = 16'384;          // the ones that were silent for longest are forgotten
  size_t max_metrics = 50'000;          // of all clients together
  size_t max_metrics_bytes = 32 << 20;  // likewise, as collect() returns them

  // For a node with so much memory.
  [[nodiscard]] static Limits of(size_t memory_limit_bytes, int32_t max_push_bytes);
};
inline constexpr size_t max_metrics_of_client = 1'000;

// The facts of a push, without its metrics.
struct Push {
  int32_t subscription_id = 0;
  int8_t compression_type = 0;
  size_t size_bytes = 0;
  bool is_terminating = false;  // the client's last one
};

class ClientTelemetry {
 public:
  explicit ClientTelemetry(Limits limits) : limits_(limits) {}

  // Answers GetTelemetrySubscriptions. `client` has an instance id, its own or a new one. Error:
  // throttling_quota_exceeded if the client asks before its push interval is over, and nothing has changed.
  [[nodiscard]] protocol::GetTelemetrySubscriptionsResponse ask(const Client& client,
                                                                const metadata::MetadataImage& image, int64_t now_ms);

  // Whether the client may push this now. Errors: invalid_request after its last push; throttling_quota_exceeded before
  // the interval is over; unknown_subscription_id if it has to ask again; unsupported_compression_type;
  // telemetry_too_large.
  [[nodiscard]] protocol::ErrorCode admit(const Client& client, const Push& push, const metadata::MetadataImage& image,
                                          int64_t now_ms);
  // Replaces the client's metrics.
  void store(const Uuid& instance_id, Report report);

  // The metrics of all clients, with the labels client_id and client_instance_id.
  [[nodiscard]] std::vector<MetricFamily> collect(int64_t now_ms);

 private:
  struct Instance {
    Client client;
    int32_t subscription_id = 0;
    int32_t push_interval_ms = 0;
    std::optional<int64_t> asked_ms;
    std::optional<int64_t> pushed_ms;
    int64_t seen_ms = 0;
    protocol::ErrorCode last_error = protocol::ErrorCode::none;
    bool has_terminated = false;
    std::vector<ReportedMetric> metrics;
    size_t metrics_bytes = 0;
  };
  using Instances = std::list<Instance>;

  [[nodiscard]] Instance& instance_of(const Client& client, const metadata::MetadataImage& image, int64_t now_ms);
  void clear_metrics(Instance& instance);
  void forget_silent(int64_t now_ms);
  void forget(Instances::iterator instance);

  Limits limits_;
  Instances instances_;  // the one that was seen last is first
  std::map<Uuid, Instances::iterator> by_id_;
  size_t metric_count_ = 0;
  size_t metrics_bytes_ = 0;
  uint64_t pushes_ = 0;
  uint64_t dropped_ = 0;
};

}  // namespace moldau::telemetry
