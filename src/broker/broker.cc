#include "broker/broker.h"

#include <algorithm>

#include "replicas/partition.h"
#include "security/acl/acl_index.h"

namespace moldau::broker {

using runtime::task;

Broker::Broker(replicas::Replicas& local_replicas, replicas::ReplicaMover& replica_mover,
               quorum::ControllerChannel& controller_channel, coordinators::GroupCoordinators& group_coordinators,
               coordinators::TransactionCoordinators& transaction_coordinators,
               coordinators::ShareCoordinators& share_coordinators, share::ShareReaders& readers,
               schedules::Schedules& local_schedules, replicas::BackupService& backup_service,
               mirrors::Mirrors& local_mirrors)
    : replicas(local_replicas),
      mover(replica_mover),
      controller(controller_channel),
      groups(group_coordinators),
      transactions(transaction_coordinators),
      shares(share_coordinators),
      share_readers(readers),
      schedules(local_schedules),
      backup(backup_service),
      mirrors(local_mirrors),
      config(local_replicas.config),
      shards(local_replicas.environment.shards(),
             [this, &local_replicas](const runtime::Shard& shard) {
               return std::make_unique<ApiShard>(local_replicas.shards.of(shard), quota_buckets);
             }),
      producer_ids(local_replicas, controller_channel),
      telemetry(telemetry::Limits::for_memory_limit(local_replicas.environment.memory_limit_bytes(),
                                                    local_replicas.config.network.telemetry_max_bytes)) {}

ListenerRole Broker::role_of(std::string_view listener_name) const {
  const auto& controller_listeners = config.network.controller_listeners;
  const auto found = std::ranges::find(controller_listeners, listener_name, &metadata::ListenerEndpoint::name);
  return found == controller_listeners.end() ? ListenerRole::broker : ListenerRole::controller;
}

void Broker::refresh(ApiShard& shard) {
  shard.replicas.refresh_image();
  if (!acls.refresh(shard.acls)) return;
  shard.authorizer->set_acls(shard.acls);
  ++shard.acl_version;
}

void Broker::topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) {
  for (const metadata::TopicPtr& topic : topics) shards.of(shard.shard).remove_fetch_metrics(*topic);
}

task<void> Broker::acls_changed(const metadata::MetadataImage& image) {
  if (!config.authorizer) co_return;
  std::shared_ptr<const security::AclIndex> index;
  co_await replicas.environment.run_off_shard([&] { index = std::make_shared<const security::AclIndex>(image.acls); });
  acls.set(std::move(index));
  co_await shards.on_all([this](ApiShard& shard) { refresh(shard); });
}

}  // namespace moldau::broker
