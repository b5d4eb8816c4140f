#include "security/quotas/bucket_table.h"

#include <algorithm>

namespace moldau::quotas {

std::shared_ptr<Bucket> BucketTable::bucket(const char* key, const QuotaScope& scope, int64_t burst_s, int64_t now_us) {
  if (buckets_.size() >= next_sweep_) {
    // References to buckets are obtained only on this shard, so an unreferenced bucket cannot gain a reference
    // concurrently.
    std::erase_if(buckets_, [&](const auto& entry) {
      return entry.second.use_count() == 1 && entry.second->is_full(burst_s, now_us);
    });
    next_sweep_ = std::max(first_sweep, buckets_.size() * 2);
  }
  std::shared_ptr<Bucket>& found = buckets_[{std::string(key), scope}];
  if (found == nullptr) found = std::make_shared<Bucket>();
  return found;
}

}  // namespace moldau::quotas
