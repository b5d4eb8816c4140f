// BucketTable: the process's token buckets, keyed by quota type and scope. Not thread-safe; the buckets themselves
// may be used on any shard.
//
// Evicts buckets that are unreferenced and full, so that clients that keep changing their ids cannot exhaust memory.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "security/quotas/limits.h"
#include "security/quotas/token_bucket.h"

namespace moldau::quotas {

class BucketTable {
 public:
  [[nodiscard]] std::shared_ptr<TokenBucket> get_or_create(const char* key, const QuotaScope& scope, int64_t burst_s,
                                                           int64_t now_us);
  [[nodiscard]] size_t size() const { return buckets_.size(); }

 private:
  static constexpr size_t min_sweep_threshold = 1000;

  std::map<std::pair<std::string, QuotaScope>, std::shared_ptr<TokenBucket>> buckets_;
  size_t sweep_threshold_ = min_sweep_threshold;  // table size that triggers the next sweep
};

}  // namespace moldau::quotas
