#include "broker/broker.h"

#include <algorithm>

#include "replicas/partition.h"
#include "security/acl_index.h"

namespace moldau::broker {

using runtime::task;

Broker::Broker(replicas::Replicas& held, replicas::ReplicaMover& of_replicas, quorum::ControllerChannel& to_controller,
               coordinators::GroupCoordinators& of_groups, coordinators::TransactionCoordinators& of_transactions,
               coordinators::ShareCoordinators& of_shares, coordinators::ShareReaders& of_share_readers,
               schedules::Schedules& of_schedules)
    : replicas(held),
      mover(of_replicas),
      controller(to_controller),
      groups(of_groups),
      transactions(of_transactions),
      shares(of_shares),
      share_readers(of_share_readers),
      schedules(of_schedules),
      config(held.config),
      quota_buckets{.home = held.first_shard().shard, .table = {}},
      shards(held.environment.shards(),
             [this, &held](const runtime::Shard& shard) {
               return std::make_unique<ApiShard>(held.shards.of(shard), quota_buckets);
             }),
      producer_ids(held, to_controller),
      telemetry(telemetry::Limits::of(held.environment.memory_limit_bytes(), held.config.network.telemetry_max_bytes)) {
}

ListenerRole Broker::role_of(std::string_view listener_name) const {
  const auto& of_controller = config.network.controller_listeners;
  const auto found = std::ranges::find(of_controller, listener_name, &metadata::ListenerEndpoint::name);
  return found == of_controller.end() ? ListenerRole::broker : ListenerRole::controller;
}

task<void> Broker::opened(replicas::ReplicaShard& shard, replicas::Partition& partition, const metadata::Partition&) {
  shards.of(shard.shard).show_fetched(partition.topic(), partition.index());
  return runtime::ready();
}

void Broker::topics_deleted(replicas::ReplicaShard& shard, std::span<const metadata::TopicPtr> topics) {
  for (const metadata::TopicPtr& topic : topics) shards.of(shard.shard).forget_fetched(*topic);
}

task<void> Broker::acls_changed(const metadata::MetadataImage& image) {
  if (!config.authorizer) co_return;
  std::shared_ptr<const security::AclIndex> acls;
  co_await replicas.environment.run_off_shard([&] { acls = std::make_shared<const security::AclIndex>(image.acls); });
  co_await shards.on_all([&acls](ApiShard& shard) {
    shard.authorizer->use(acls);
    ++shard.acl_version;
  });
}

}  // namespace moldau::broker
