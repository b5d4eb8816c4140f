// RejectedRecords makes the errors of Produce responses visible to operators: many producers drop rejected records
// without a word. It keeps metrics and writes rate-limited log lines. Each shard has one, for its own connections.
#pragma once

#include <list>

#include "base/log_rate_limiter.h"
#include "base/metrics.h"
#include "broker/notable_clients.h"

namespace moldau::broker {

class RejectedRecords {
 public:
  static constexpr size_t max_series = 200;  // the one that was updated longest ago makes way

  explicit RejectedRecords(MetricRegistry& metrics);

  // Whether a partition's error means that its batch was refused. A producer is told of a new leader all the time, and
  // after a timeout the batch may have been stored.
  [[nodiscard]] static bool is_rejection(protocol::ErrorCode error, int16_t acks);

  // Counts and logs one batch.
  void record(const NotableClient& rejection);

 private:
  MetricRegistry& metrics_;
  Counter& final_batches_;
  std::list<MetricLabels> series_;  // the most recently updated last
  LogRateLimiter rate_limiter_;
};

}  // namespace moldau::broker
