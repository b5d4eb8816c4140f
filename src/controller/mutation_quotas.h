// MutationQuotas: how many partitions a client may create and delete in a second (KIP-599).
//
// Owned by the controller. The buckets are not in the metadata log: a new controller begins with full ones.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "metadata/api_error.h"
#include "quotas/bucket_table.h"

namespace moldau::controller {

// The client for whom a request is made.
struct Requester {
  std::string user;  // the name of its principal
  std::string client_id;
};

// The quota during one request.
class MutationQuota {
 public:
  MutationQuota() = default;  // no limit
  MutationQuota(std::shared_ptr<quotas::Bucket> bucket, quotas::Terms terms, int64_t now_us, bool is_strict)
      : bucket_(std::move(bucket)), terms_(terms), now_us_(now_us), is_strict_(is_strict) {}

  // Records that partitions are created or deleted. Clients that know the error get THROTTLING_QUOTA_EXCEEDED once the
  // quota is exhausted, and nothing may change. Others only have to wait afterwards.
  [[nodiscard]] std::optional<metadata::ApiError> charge(size_t partitions);
  // For the response.
  [[nodiscard]] int32_t throttle_time_ms() const { return throttle_time_ms_; }

 private:
  std::shared_ptr<quotas::Bucket> bucket_;
  quotas::Terms terms_;
  int64_t now_us_ = 0;
  bool is_strict_ = false;
  int32_t throttle_time_ms_ = 0;
};

class MutationQuotas {
 public:
  explicit MutationQuotas(quotas::Window window) : burst_s_(window.mutation_burst_s()) {}

  // `requester`: null for nodes, which have no quota.
  [[nodiscard]] MutationQuota of(const Requester* requester, const quotas::ClientQuotas& quotas, int64_t now_ms,
                                 bool is_strict);

 private:
  int64_t burst_s_;
  quotas::BucketTable buckets_;
};

}  // namespace moldau::controller
