#include "controller/mutation_quotas.h"

#include <algorithm>

namespace moldau::controller {

std::optional<metadata::ApiError> MutationQuota::charge(size_t partitions) {
  if (bucket_ == nullptr) return std::nullopt;
  const int64_t wait_ms = is_strict_ ? bucket_->wait_ms(now_us_) : 0;
  if (wait_ms > 0) {
    throttle_time_ms_ = quotas::throttle_time_ms(wait_ms);
    return metadata::default_error(protocol::ErrorCode::throttling_quota_exceeded);
  }
  const int64_t next_ms = bucket_->consume(static_cast<double>(partitions), options_, now_us_);
  if (!is_strict_) throttle_time_ms_ = quotas::throttle_time_ms(next_ms);
  return std::nullopt;
}

MutationQuota MutationQuotas::quota_for(const Requester* requester, const quotas::ClientQuotas& quotas, int64_t now_ms,
                                        bool is_strict) {
  if (requester == nullptr || quotas.empty()) return {};
  const auto limit =
      quotas::find_limit(quotas, quotas::controller_mutation_rate, requester->user, requester->client_id);
  if (!limit) return {};
  const int64_t now_us = now_ms * 1000;
  return {buckets_.get_or_create(quotas::controller_mutation_rate, limit->scope, burst_s_, now_us),
          {.rate_per_s = limit->rate, .burst_s = burst_s_},
          now_us,
          is_strict};
}

}  // namespace moldau::controller
