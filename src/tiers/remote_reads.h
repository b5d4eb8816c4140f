// RemoteReads: the RemoteTier of a node's partitions. It joins what the ColdReader finds on shard 0 with the local log
// on the partition's shard. Owned by TieredStorage.
#pragma once

#include "tiers/cold_reader.h"
#include "tiers/follower_start.h"

namespace moldau::tiers {

class RemoteReads final : public replicas::RemoteTier {
 public:
  RemoteReads(Context& context, MetadataTopic& metadata, BlockCache& cache)
      : context_(context),
        metadata_(metadata),
        reader_(context, metadata, cache),
        leaders_(replicas::Peers::of(context.replicas)) {}

  [[nodiscard]] bool has_store() const override { return context_.store != nullptr; }
  [[nodiscard]] bool has_backup() const override { return has_store() && context_.config.backup_interval_ms > 0; }
  runtime::task<RemoteResult<storage::ReadInfo>> read(replicas::Partition& partition, Offset offset,
                                                      replicas::RemoteReadOptions options) override;
  runtime::task<RemoteResult<std::vector<storage::AbortedTransaction>>> aborted_transactions_between(
      replicas::Partition& partition, Offset from, Offset to) override;
  runtime::task<RemoteResult<storage::OffsetLookupResult>> offset_for_timestamp(replicas::Partition& partition,
                                                                                int64_t timestamp_ms) override;
  runtime::task<int64_t> segment_timestamp_ms(replicas::Partition& partition, Offset offset) override;
  runtime::task<PendingPrefix> load_prefix(replicas::Partition& partition, int32_t broker) override;

  // Call on shard 0, once Context::stop is requested.
  [[nodiscard]] runtime::task<void> stop();

 private:
  template <class Work>
  auto on_first_shard(Work work) -> std::invoke_result_t<Work&>;
  runtime::task<RemoteResult<storage::OffsetLookupResult>> find_upload_offset(const ColdLog& cold,
                                                                              int64_t timestamp_ms);
  runtime::task<void> run_prefix_load(FollowerQuery query, PendingPrefix pending);

  Context& context_;
  MetadataTopic& metadata_;
  ColdReader reader_;
  replicas::PeerConnections leaders_;
  runtime::Semaphore prefix_slots_{8};
  runtime::Scope prefix_loads_;
};

}  // namespace moldau::tiers
