// TieredStorage: this broker's tiered storage (KIP-405). It runs the background work of tiered partitions and of
// the backup, and serves reads from remote storage. See docs/internals/tiered-storage.md. Kafka: RemoteLogManager.
//
// Owned by the node. All of its state is on shard 0; transfers and checksums run on low-priority threads. Without a
// configured store it does nothing, and the logs of tiered topics keep all their local segments.
#pragma once

#include <functional>
#include <memory>

#include "base/metrics.h"
#include "client/connection.h"
#include "replicas/backup_service.h"
#include "replicas/component.h"
#include "replicas/replicas.h"
#include "tiers/tiering_options.h"

namespace moldau::coordinators {
class TransactionCoordinators;
}

namespace moldau::tiers {

class TieredStorage final : public replicas::Component, public replicas::BackupService {
 public:
  // Registers itself as the RemoteTier of every shard. `create_topic` creates an internal topic by name.
  TieredStorage(replicas::Replicas& replicas, coordinators::TransactionCoordinators& transactions,
                std::function<runtime::task<void>(std::string)> create_topic, TieringOptions options);
  ~TieredStorage() override;

  // Call once the logs are open, and before the broker can be elected. Waits for a few seconds at most.
  // Returns a producer id above all that the backup holds.
  [[nodiscard]] runtime::task<int64_t> compare_with_backup();
  runtime::task<void> start() override;
  // Call before stop(), while the broker still leads its partitions. If it is the last broker, `close_clients` is
  // called first, so that the point has every acknowledged record.
  [[nodiscard]] runtime::task<void> make_final_point(std::function<runtime::task<void>()> close_clients);
  runtime::task<void> stop() override;
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  void awaits_remote_history(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  void woken(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;

  [[nodiscard]] bool has_store() const override;
  runtime::task<protocol::BackupRoundResponse> serve(security::Authorized,
                                                     protocol::BackupRoundRequest request) override;
  runtime::task<protocol::ManageBackupResponse> serve(security::Authorized,
                                                      protocol::ManageBackupRequest request) override;
  runtime::task<protocol::RestoreRecordsResponse> serve(security::Authorized,
                                                        protocol::RestoreRecordsRequest request) override;

  // What an operator should fix, with advice. Thread-safe.
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage* image) const override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace moldau::tiers
