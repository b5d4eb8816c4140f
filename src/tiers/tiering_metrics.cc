#include "tiers/tiering_metrics.h"

namespace moldau::tiers {

namespace {

MetricSample sample_of(uint64_t value, MetricLabels labels = {}) {
  return {.labels = std::move(labels), .value = static_cast<double>(value)};
}

}  // namespace

std::vector<MetricFamily> tiering_metrics(const Context& context, const std::vector<TieringStatus>& partitions,
                                          uint64_t cache_bytes, uint64_t read_errors) {
  constexpr MetricKind counter = MetricKind::counter;
  constexpr MetricKind gauge = MetricKind::gauge;
  MetricFamily bytes{"moldau_remote_log_size_bytes", "Bytes in the remote segments of a partition.", gauge};
  MetricFamily segments{"moldau_remote_log_segments", "Remote segments of a partition.", gauge};
  MetricFamily lag_bytes{"moldau_remote_upload_lag_bytes", "Bytes in closed segments that are due for an upload.",
                         gauge};
  MetricFamily lag_seconds{"moldau_remote_upload_lag_seconds",
                           "How long the oldest segment that is due for an upload has been the next one.", gauge};
  for (const TieringStatus& status : partitions) {
    const MetricLabels labels = replicas::partition_labels(status.topic, status.partition);
    bytes.samples.push_back(sample_of(status.remote_bytes, labels));
    segments.samples.push_back(sample_of(status.remote_segments, labels));
    lag_bytes.samples.push_back(sample_of(status.upload_lag_bytes, labels));
    const int64_t lag_us = context.now_us() - status.upload_due_since_us.value_or(context.now_us());
    lag_seconds.samples.push_back({.labels = labels, .value = static_cast<double>(lag_us) / 1e6});
  }
  const objects::RequestCounts counts = context.store->request_counts();
  const auto of_operation = [](std::string operation, uint64_t count) {
    return sample_of(count, {{"operation", std::move(operation)}});
  };
  return {std::move(bytes),
          std::move(segments),
          std::move(lag_bytes),
          std::move(lag_seconds),
          {"moldau_remote_requests_total",
           "Requests sent to the object store.",
           counter,
           {of_operation("put", counts.puts), of_operation("get", counts.gets), of_operation("head", counts.heads),
            of_operation("list", counts.lists), of_operation("delete", counts.deletes)}},
          {"moldau_remote_request_errors_total",
           "Requests to the object store that failed.",
           counter,
           {sample_of(counts.failures)}},
          {"moldau_remote_uploaded_bytes_total",
           "Bytes written to the object store.",
           counter,
           {sample_of(counts.uploaded_bytes)}},
          {"moldau_remote_downloaded_bytes_total",
           "Bytes read from the object store.",
           counter,
           {sample_of(counts.downloaded_bytes)}},
          {"moldau_remote_read_errors_total",
           "Downloads of remote blocks or indexes that failed or were corrupt.",
           counter,
           {sample_of(read_errors)}},
          {"moldau_remote_cache_size_bytes",
           "Space that downloaded blocks take of moldau.remote.cache.bytes.",
           gauge,
           {sample_of(cache_bytes)}},
          {"moldau_remote_problems",
           "Current errors of tiered storage; the log and /health describe them.",
           gauge,
           {sample_of(context.problems.count())}}};
}

}  // namespace moldau::tiers
