#include "broker/rejected_records.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/human_readable.h"
#include "base/log.h"
#include "runtime/shard.h"

namespace moldau::broker {

static constexpr const char* rejected_records_name = "moldau_rejected_records_total";

RejectedRecords::RejectedRecords(MetricRegistry& metrics)
    : metrics_(metrics),
      final_batches_(metrics.counter("moldau_rejected_batches_total",
                                     "Produced batches rejected with an error that no retry cures.")),
      rate_limiter_([] { return runtime::Shard::current().now_us() / 1000; }) {}

bool RejectedRecords::is_rejection(protocol::ErrorCode error, int16_t acks) {
  using enum protocol::ErrorCode;
  return error != none && error != request_timed_out && error != not_enough_replicas_after_append &&
         error != duplicate_sequence_number && error != concurrent_transactions &&
         (error != not_leader_or_follower || acks == 0);
}

void RejectedRecords::record(const NotableClient& rejection) {
  const auto label = [](std::string_view text) { return printable(text.substr(0, NotableClients::max_text_bytes)); };
  const std::string topic = label(rejection.topic);
  const std::string client_id = label(rejection.client_id);
  const std::string reason(protocol::error_name(rejection.error_code));
  MetricLabels labels{{"topic", topic}, {"client_id", client_id}, {"reason", reason}};
  metrics_.counter(rejected_records_name, "Produced records that were rejected, counted for each attempt.", labels)
      .add(static_cast<uint64_t>(rejection.record_count));
  series_.remove(labels);
  series_.push_back(std::move(labels));
  if (series_.size() > max_series) {
    metrics_.retire(rejected_records_name, series_.front());
    series_.pop_front();
  }

  const bool is_final = rejection.behavior == std::to_underlying(ClientBehavior::rejected_records);
  if (is_final) final_batches_.add();
  for (const LogRateLimiter::Suppressed& suppressed : rate_limiter_.take_suppressed())
    log_info("rejected {} more batches from {}: {}", suppressed.count,
             suppressed.source.empty() ? "other hosts" : suppressed.source,
             suppressed.line.empty() ? "see moldau_rejected_records_total" : suppressed.line);
  const std::string line =
      fmt::format("topic {}, client id \"{}\", user {}: {}", topic, client_id, label(rejection.user), reason);
  if (!rate_limiter_.should_log(rejection.host, line)) return;
  const std::string message =
      fmt::format("rejected {} from {}: {}: {}", pluralize(static_cast<size_t>(rejection.record_count), "record"),
                  rejection.host, line, label(rejection.detail));
  if (is_final)
    log_warning("{}", message);
  else
    log_info("{}", message);
}

}  // namespace moldau::broker
