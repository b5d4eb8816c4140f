#include "tiers/tiering_metrics.h"

namespace moldau::tiers {

std::vector<MetricFamily> tiering_metrics(const Context& context, const std::vector<TieringStatus>& partitions,
                                          uint64_t cache_bytes, uint64_t read_errors) {
  MetricFamilies families;
  MetricFamily& bytes = families.gauge("moldau_remote_log_size_bytes", "Bytes in the remote segments of a partition.");
  MetricFamily& segments = families.gauge("moldau_remote_log_segments", "Remote segments of a partition.");
  MetricFamily& lag_bytes =
      families.gauge("moldau_remote_upload_lag_bytes", "Bytes in closed segments that are due for an upload.");
  MetricFamily& lag_seconds =
      families.gauge("moldau_remote_upload_lag_seconds",
                     "How long the oldest segment that is due for an upload has been the next one.");
  for (const TieringStatus& status : partitions) {
    const MetricLabels labels = replicas::partition_labels(status.topic, status.partition);
    bytes.add(status.remote_bytes, labels);
    segments.add(status.remote_segments, labels);
    lag_bytes.add(status.upload_lag_bytes, labels);
    const int64_t lag_us = context.now_us() - status.upload_due_since_us.value_or(context.now_us());
    lag_seconds.add(static_cast<double>(lag_us) / 1e6, labels);
  }
  const objects::RequestCounts counts = context.store->request_counts();
  MetricFamily& requests = families.counter("moldau_remote_requests_total", "Requests sent to the object store.");
  requests.add(counts.puts, {{"operation", "put"}});
  requests.add(counts.gets, {{"operation", "get"}});
  requests.add(counts.heads, {{"operation", "head"}});
  requests.add(counts.lists, {{"operation", "list"}});
  requests.add(counts.deletes, {{"operation", "delete"}});
  families.counter("moldau_remote_request_errors_total", "Requests to the object store that failed.")
      .add(counts.failures);
  families.counter("moldau_remote_uploaded_bytes_total", "Bytes written to the object store.")
      .add(counts.uploaded_bytes);
  families.counter("moldau_remote_downloaded_bytes_total", "Bytes read from the object store.")
      .add(counts.downloaded_bytes);
  families
      .counter("moldau_remote_read_errors_total", "Downloads of remote blocks or indexes that failed or were corrupt.")
      .add(read_errors);
  families.gauge("moldau_remote_cache_size_bytes", "Space that downloaded blocks take of moldau.remote.cache.bytes.")
      .add(cache_bytes);
  families.gauge("moldau_remote_problems", "Current errors of tiered storage; the log and /health describe them.")
      .add(context.problems.count());
  return families.take();
}

}  // namespace moldau::tiers
