// Broker gives request handlers access to the node's components (replicas, coordinators and the controller channel) and
// to cluster and listener information.
//
// Owned by the node, which also owns the referenced components.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "broker/api_shard.h"
#include "broker/listener_role.h"
#include "broker/logger_level.h"
#include "broker/producer_ids.h"
#include "broker/request.h"
#include "coordinators/group_coordinators.h"
#include "coordinators/transaction_coordinators.h"
#include "mirrors/mirrors.h"
#include "quorum/controller_channel.h"
#include "replicas/backup_service.h"
#include "replicas/component.h"
#include "replicas/maintenance/replica_mover.h"
#include "replicas/replicas.h"
#include "schedules/schedules.h"
#include "share/share_readers.h"
#include "telemetry/client_telemetry.h"

namespace moldau::broker {

class Broker final : public replicas::Component {
 public:
  // All arguments must outlive the broker.
  Broker(replicas::Replicas& replicas, replicas::ReplicaMover& mover, quorum::ControllerChannel& controller,
         coordinators::GroupCoordinators& groups, coordinators::TransactionCoordinators& transactions,
         coordinators::ShareCoordinators& shares, share::ShareReaders& share_readers, schedules::Schedules& schedules,
         replicas::BackupService& backup, mirrors::Mirrors& mirrors);

  replicas::Replicas& replicas;
  replicas::ReplicaMover& mover;
  quorum::ControllerChannel& controller;
  coordinators::GroupCoordinators& groups;
  coordinators::TransactionCoordinators& transactions;
  coordinators::ShareCoordinators& shares;
  share::ShareReaders& share_readers;
  schedules::Schedules& schedules;
  replicas::BackupService& backup;
  mirrors::Mirrors& mirrors;
  const metadata::NodeConfig& config;
  SharedQuotaBuckets quota_buckets;
  runtime::PerShard<ApiShard> shards;
  runtime::Latest<security::AclIndex> acls;
  ProducerIds producer_ids;
  LoggerLevel logger_level;
  telemetry::ClientTelemetry telemetry;   // accessed only on shard 0
  runtime::Mutex telemetry_decode_mutex;  // serializes the decoding of pushed metrics; used only on shard 0
  std::string cluster_id;
  // True while this node is a quorum voter that has no cluster id yet. Most requests are rejected in that state.
  std::atomic<bool> is_unformatted{false};
  // Validates a new broker configuration against the local files that it references, such as keystores. Set by the
  // node; callable from any shard.
  using ConfigValidator = std::function<runtime::task<result<void, std::string>>(metadata::ConfigMap effective)>;
  ConfigValidator validate_config;
  // Runs in place of a client's request, whose handler `serve` has not started. Only `moldau dev` sets it, for faults.
  std::function<runtime::task<Reply>(RequestContext&, runtime::task<Reply> serve)> intercept;
  std::vector<metadata::ListenerEndpoint> advertised_listeners;  // port 0 is replaced by the bound port
  std::atomic<bool> ready{false};                                // the broker has recovered, registered and is serving

  [[nodiscard]] ListenerRole role_of(std::string_view listener_name) const;
  // Gives the shard the metadata and the ACLs that another may already use. Called before each request.
  void refresh(ApiShard& shard);

  void topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) override;
  runtime::task<void> acls_changed(const metadata::MetadataImage& image) override;
};

}  // namespace moldau::broker
