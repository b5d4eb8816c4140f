#include "coordinators/surviving_ends.h"

#include "replicas/peer_replica.h"
#include "replicas/replicas.h"
#include "replicas/sleep.h"
#include "replicas/topic_settings.h"

namespace moldau::coordinators {

using runtime::task;

namespace {

struct EpochQuery {
  const metadata::Topic* topic;
  const metadata::Partition* partition;
  LeaderEpoch epoch;
};

task<std::optional<EpochEnd>> local_epoch_end(replicas::ReplicaShard& owner, const EpochQuery& query) {
  replicas::Partition* found = owner.find(query.topic->id, query.partition->index);
  if (found == nullptr) co_return std::nullopt;
  const std::shared_ptr<replicas::Partition> partition = found->shared_from_this();
  if (!partition->knows_epoch(query.epoch))
    (void)co_await replicas::wake(owner, partition, replicas::WakeReason::maintenance);
  if (!partition->knows_epoch(query.epoch) || partition->leader_epoch() != query.partition->leader_epoch ||
      !partition->may_serve_as_leader())
    co_return std::nullopt;
  co_return partition->end_offset_for_epoch(query.epoch).value_or(EpochEnd{no_leader_epoch, no_offset});
}

task<void> query_leader(replicas::ReplicaShard& shard, int32_t leader, const std::vector<EpochQuery>& queries,
                        groups::SurvivingEnds& ends) {
  const auto record = [&ends](const EpochQuery& query, std::optional<EpochEnd> end) {
    if (end)
      ends[{query.topic->name, query.partition->index}] =
          end->end_offset == no_offset ? INT64_MAX : end->end_offset.value();
  };
  if (leader == shard.replicas.config.node_id.value()) {
    for (const EpochQuery& query : queries) {
      replicas::ReplicaShard& owner = shard.replicas.shard_of(query.topic->id, query.partition->index);
      record(query, co_await runtime::call_on(owner.shard, [&] { return local_epoch_end(owner, query); }));
    }
    co_return;
  }
  runtime::Scope scope;
  if (const auto peer = co_await replicas::PeerReplica::connect(shard, scope, leader)) {
    for (const EpochQuery& query : queries)
      record(query, co_await peer->end_offset_for_epoch(query.topic->name, *query.partition, query.epoch));
    peer->close();
  }
  co_await scope.join();
}

}  // namespace

task<groups::SurvivingEnds> find_surviving_ends(replicas::ReplicaShard& shard, const metadata::MetadataImage& before,
                                                groups::SurvivingEnds partitions) {
  const metadata::MetadataImagePtr image = shard.image;
  groups::SurvivingEnds ends;
  std::map<int32_t, std::vector<EpochQuery>> by_leader;
  for (const auto& [name, end] : partitions) {
    const metadata::Topic* old_topic = before.find_topic(name.first);
    const metadata::Partition* old = old_topic == nullptr ? nullptr : old_topic->find(name.second);
    const metadata::Topic* topic = old == nullptr ? nullptr : image->find_topic(old_topic->id);
    if (topic == nullptr || replicas::topic_config(shard, *image, topic->name).durable_acks)
      ends[name] = end;
    else if (const metadata::Partition* partition = topic->find(name.second); partition->leader != metadata::no_leader)
      by_leader[partition->leader].push_back({topic, partition, LeaderEpoch(old->leader_epoch)});
  }
  runtime::Scope requests;
  for (const auto& [leader, queries] : by_leader) requests.spawn(query_leader(shard, leader, queries, ends));
  co_await requests.join();
  co_return ends;
}

}  // namespace moldau::coordinators
