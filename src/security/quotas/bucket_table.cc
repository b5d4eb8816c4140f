#include "security/quotas/bucket_table.h"

#include <algorithm>

namespace moldau::quotas {

std::shared_ptr<TokenBucket> BucketTable::get_or_create(const char* key, const QuotaScope& scope, int64_t burst_s,
                                                        int64_t now_us) {
  if (buckets_.size() >= sweep_threshold_) {
    // References to buckets are obtained only from this table, so an unreferenced bucket cannot gain a reference
    // concurrently.
    std::erase_if(buckets_, [&](const auto& entry) {
      return entry.second.use_count() == 1 && entry.second->is_full(burst_s, now_us);
    });
    sweep_threshold_ = std::max(min_sweep_threshold, buckets_.size() * 2);
  }
  std::shared_ptr<TokenBucket>& found = buckets_[{std::string(key), scope}];
  if (found == nullptr) found = std::make_shared<TokenBucket>();
  return found;
}

}  // namespace moldau::quotas
