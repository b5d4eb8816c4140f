#include "telemetry/client_telemetry.h"

#include <algorithm>
#include <map>
#include <utility>

#include "protocol/compression.h"

namespace moldau::telemetry {

using protocol::ErrorCode;

namespace {

constexpr int64_t min_expiration_ms = 60'000;
constexpr int64_t expiration_intervals = 3;

bool has_elapsed(const std::optional<int64_t>& last_ms, int32_t interval_ms, int64_t now_ms) {
  return !last_ms || now_ms - *last_ms >= interval_ms;
}

// Replaces non-ASCII bytes with '?', because Prometheus rejects invalid UTF-8.
std::string sanitize_to_ascii(std::string text) {
  std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) >= 0x80; }, '?');
  return text;
}

size_t exposed_bytes(const Client& client, const ReportedMetric& metric) {
  size_t bytes = 256 + client.client_id.size() + metric.name.size();
  for (const auto& label : metric.labels) bytes += sizeof label + label.first.size() + label.second.size();
  return bytes;
}

}  // namespace

Limits Limits::for_memory_limit(size_t memory_limit_bytes, int32_t max_push_bytes) {
  constexpr size_t client_bytes = 1024;
  Limits limits{.max_push_bytes = max_push_bytes};
  limits.max_clients = std::clamp<size_t>(memory_limit_bytes / 64 / client_bytes, 1, limits.max_clients);
  limits.max_metrics_bytes = std::min(limits.max_metrics_bytes, memory_limit_bytes / 64);
  return limits;
}

void ClientTelemetry::clear_metrics(ClientInstance& instance) {
  metric_count_ -= std::exchange(instance.metrics, {}).size();
  metrics_bytes_ -= std::exchange(instance.metrics_bytes, 0);
}

void ClientTelemetry::evict(ClientInstances::iterator instance) {
  clear_metrics(*instance);
  by_id_.erase(instance->client.instance_id);
  instances_.erase(instance);
}

void ClientTelemetry::evict_idle(int64_t now_ms) {
  for (auto it = instances_.end(); it != instances_.begin();) {
    --it;
    const int64_t idle_ms = now_ms - it->last_seen_ms;
    if (idle_ms <= min_expiration_ms) return;  // the remaining clients were seen more recently
    if (idle_ms <= it->push_interval_ms * expiration_intervals) continue;
    const auto idle = it++;
    evict(idle);
  }
}

ClientTelemetry::ClientInstance& ClientTelemetry::get_or_create_instance(const Client& client,
                                                                         const metadata::MetadataImage& image,
                                                                         int64_t now_ms) {
  const auto found = by_id_.find(client.instance_id);
  if (found == by_id_.end()) {
    if (instances_.size() >= limits_.max_clients) evict(std::prev(instances_.end()));
    instances_.push_front({.client = client});
    by_id_[client.instance_id] = instances_.begin();
  } else {
    instances_.splice(instances_.begin(), instances_, found->second);
  }
  ClientInstance& instance = instances_.front();
  const Subscription subscription = subscription_of(instance.client, image);
  if (std::exchange(instance.subscription_id, subscription.id) != subscription.id) {
    instance.last_subscription_request_ms.reset();
    instance.last_push_ms.reset();
  }
  instance.push_interval_ms = subscription.push_interval_ms;
  instance.last_seen_ms = now_ms;
  return instance;
}

protocol::GetTelemetrySubscriptionsResponse ClientTelemetry::get_subscriptions(const Client& client,
                                                                               const metadata::MetadataImage& image,
                                                                               int64_t now_ms) {
  protocol::GetTelemetrySubscriptionsResponse response;
  ClientInstance& instance = get_or_create_instance(client, image, now_ms);
  const int32_t interval_ms = instance.push_interval_ms;
  const bool is_due = has_elapsed(instance.last_subscription_request_ms, interval_ms, now_ms) &&
                      has_elapsed(instance.last_push_ms, interval_ms, now_ms);
  const bool must_resubscribe = instance.last_error == ErrorCode::unknown_subscription_id ||
                                instance.last_error == ErrorCode::unsupported_compression_type;
  if (!is_due && !must_resubscribe) {
    response.error_code = ErrorCode::throttling_quota_exceeded;
    return response;
  }
  instance.last_subscription_request_ms = now_ms;
  instance.last_error = ErrorCode::none;
  response.client_instance_id = client.instance_id;
  response.subscription_id = instance.subscription_id;
  using enum protocol::Codec;
  for (const protocol::Codec codec : {zstd, lz4, gzip, snappy})
    response.accepted_compression_types.push_back(static_cast<int8_t>(codec));
  response.push_interval_ms = interval_ms;
  response.telemetry_max_bytes = limits_.max_push_bytes;
  response.delta_temporality = false;  // Prometheus expects cumulative counters
  response.requested_metrics = subscription_of(instance.client, image).metrics;
  return response;
}

ErrorCode ClientTelemetry::validate_push(const Client& client, const PushRequestInfo& push,
                                         const metadata::MetadataImage& image, int64_t now_ms) {
  ClientInstance& instance = get_or_create_instance(client, image, now_ms);
  const auto reject = [&instance](ErrorCode error) { return instance.last_error = error; };
  if (instance.has_terminated) return reject(ErrorCode::invalid_request);
  // The first push after GetTelemetrySubscriptions may be early, because clients add jitter to the interval.
  const bool is_first_push =
      instance.last_subscription_request_ms &&
      (!instance.last_push_ms || *instance.last_subscription_request_ms > *instance.last_push_ms);
  const bool is_due = is_first_push || has_elapsed(instance.last_push_ms, instance.push_interval_ms, now_ms);
  if (!is_due && !push.is_terminating) return reject(ErrorCode::throttling_quota_exceeded);
  instance.last_push_ms = now_ms;
  if (push.subscription_id != instance.subscription_id) return reject(ErrorCode::unknown_subscription_id);
  if (push.compression_type < 0 || push.compression_type > static_cast<int8_t>(protocol::Codec::zstd))
    return reject(ErrorCode::unsupported_compression_type);
  if (push.size_bytes > static_cast<size_t>(limits_.max_push_bytes)) return reject(ErrorCode::telemetry_too_large);
  instance.has_terminated = push.is_terminating;
  instance.last_error = ErrorCode::none;
  ++push_count_;
  return ErrorCode::none;
}

void ClientTelemetry::store(const Uuid& instance_id, Report report) {
  const auto found = by_id_.find(instance_id);
  if (found == by_id_.end()) return;
  ClientInstance& instance = *found->second;
  clear_metrics(instance);
  for (ReportedMetric& metric : report.metrics) {
    const size_t bytes = exposed_bytes(instance.client, metric);
    if (metric_count_ == limits_.max_metrics || metrics_bytes_ + bytes > limits_.max_metrics_bytes) break;
    ++metric_count_;
    metrics_bytes_ += bytes;
    instance.metrics_bytes += bytes;
    instance.metrics.push_back(std::move(metric));
  }
  dropped_metric_count_ += report.dropped + report.metrics.size() - instance.metrics.size();
}

std::vector<MetricFamily> ClientTelemetry::collect(int64_t now_ms) {
  evict_idle(now_ms);
  std::map<std::string_view, MetricFamily> families;
  for (const ClientInstance& instance : instances_) {
    for (const ReportedMetric& metric : instance.metrics) {
      MetricFamily& family = families[metric.name];
      if (family.name.empty()) {
        family.name = metric.name;
        family.help = "Reported by clients.";
        family.kind = metric.kind;
      }
      if (family.kind != metric.kind) continue;
      MetricSample& sample = family.samples.emplace_back(
          MetricSample{.labels = {{"client_id", sanitize_to_ascii(instance.client.client_id)},
                                  {"client_instance_id", instance.client.instance_id.to_string()}},
                       .value = metric.value});
      for (const auto& [name, value] : metric.labels)
        if (name != "client_id" && name != "client_instance_id")
          sample.labels.emplace_back(name, sanitize_to_ascii(value));
    }
  }
  MetricFamilies own;
  own.counter("moldau_client_metrics_pushes_total", "PushTelemetry requests accepted.").add(push_count_);
  own.counter("moldau_client_metrics_dropped_total",
              "Client metrics dropped because of a limit or an unsupported type.")
      .add(dropped_metric_count_);
  std::vector<MetricFamily> all_families = own.take();
  for (auto& [name, family] : families) all_families.push_back(std::move(family));
  return all_families;
}

}  // namespace moldau::telemetry
