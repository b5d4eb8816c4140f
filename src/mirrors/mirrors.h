// Mirrors: this broker's part in the mirrors of the cluster (docs/internals/mirroring.md).
//
// Each shard has a Copier for each mirror, and shard 0 has the syncs. Without a mirror, nothing runs. Owned by the
// node.
#pragma once

#include <map>
#include <memory>
#include <set>

#include "coordinators/group_coordinators.h"
#include "protocol/messages/describe_mirrors_request.h"
#include "protocol/messages/describe_mirrors_response.h"
#include "quorum/controller_channel.h"
#include "replicas/component.h"

namespace moldau::mirrors {

class Mirrors final : public replicas::Component {
 public:
  // All arguments must outlive this object.
  Mirrors(replicas::Replicas& replicas, quorum::ControllerChannel& controller, coordinators::GroupCoordinators& groups,
          coordinators::ShareCoordinators& shares);
  ~Mirrors() override;

  // These three may be called on any shard.
  [[nodiscard]] runtime::task<protocol::AlterMirrorResponse> alter(security::Authorized access,
                                                                   protocol::AlterMirrorRequest request);
  [[nodiscard]] runtime::task<protocol::DescribeMirrorsResponse> describe(security::Authorized access,
                                                                          protocol::DescribeMirrorsRequest request);
  // For a consumer that is about to read its offsets in a topic of this mirror: syncs them once more, if the source
  // responds within two seconds. The consumer may have committed there a moment ago.
  [[nodiscard]] runtime::task<void> refresh_offsets(std::string mirror);

  runtime::task<void> start() override;
  runtime::task<void> stop() override;
  runtime::task<void> became_leader(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> reconfigured(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> resigned(replicas::ReplicaShard& shard, replicas::Partition& partition) override;
  runtime::task<void> removed(replicas::ReplicaShard& shard, replicas::PartitionKey key) override;
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  runtime::task<std::vector<MetricFamily>> collect_metrics() override;
  [[nodiscard]] std::vector<std::string> problems(const metadata::MetadataImage* image) const override;

 private:
  struct ShardState;
  struct Entry;
  struct Summary;
  class Alteration;

  runtime::task<protocol::DescribeMirrorsResponse> describe_locally(protocol::DescribeMirrorsRequest request);
  runtime::task<bool> sync_now(std::string name);
  runtime::task<protocol::DescribeMirrorsResponse::Mirror> describe_mirror(std::string name);
  runtime::task<std::map<std::string, Summary>> summarize();
  runtime::task<void> watch_problems();

  replicas::Replicas& replicas_;
  quorum::ControllerChannel& controller_;
  coordinators::GroupCoordinators& groups_;
  coordinators::ShareCoordinators& shares_;
  runtime::PerShard<ShardState> shards_;
  mutable runtime::Guarded<std::vector<std::string>> problems_;
  // On shard 0:
  std::map<std::string, std::unique_ptr<Entry>> entries_;  // those of deleted mirrors stay, idle
  std::set<Alteration*> alterations_;
  bool is_started_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::mirrors
