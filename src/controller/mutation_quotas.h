// MutationQuotas: limits how many partitions a client may create and delete per second (KIP-599).
//
// Owned by the controller. The token buckets are not persisted, so a new controller starts with full buckets.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "metadata/api_error.h"
#include "security/quotas/bucket_table.h"

namespace moldau::controller {

// The client on whose behalf a request is made.
struct Requester {
  std::string user;  // principal name
  std::string client_id;
  std::optional<int32_t> controller_epoch = std::nullopt;  // if set, the request is valid only in this quorum epoch
};

// The quota as applied to one request.
class MutationQuota {
 public:
  MutationQuota() = default;  // no limit
  MutationQuota(std::shared_ptr<quotas::TokenBucket> bucket, quotas::BucketOptions options, int64_t now_us,
                bool is_strict)
      : bucket_(std::move(bucket)), options_(options), now_us_(now_us), is_strict_(is_strict) {}

  // Charges for created or deleted partitions. In strict mode, returns THROTTLING_QUOTA_EXCEEDED once the quota is
  // exhausted, and the caller must not make the change. In permissive mode (older API versions), the change is allowed
  // and the client is throttled afterward.
  [[nodiscard]] std::optional<metadata::ApiError> charge(size_t partitions);
  // The throttle time to return in the response.
  [[nodiscard]] int32_t throttle_time_ms() const { return throttle_time_ms_; }

 private:
  std::shared_ptr<quotas::TokenBucket> bucket_;
  quotas::BucketOptions options_;
  int64_t now_us_ = 0;
  bool is_strict_ = false;
  int32_t throttle_time_ms_ = 0;
};

class MutationQuotas {
 public:
  explicit MutationQuotas(quotas::QuotaWindow window) : burst_s_(window.mutation_burst_s()) {}

  // Returns the quota for one request. `requester` is null for requests from other nodes, which have no quota.
  [[nodiscard]] MutationQuota quota_for(const Requester* requester, const quotas::ClientQuotas& quotas, int64_t now_ms,
                                        bool is_strict);

 private:
  int64_t burst_s_;
  quotas::BucketTable buckets_;
};

}  // namespace moldau::controller
