#include "replicas/alter_partition_manager.h"

#include <map>

#include "base/log.h"
#include "protocol/messages/alter_partition_request.h"
#include "protocol/messages/alter_partition_response.h"
#include "replicas/partition.h"

namespace moldau::replicas {

using protocol::AlterPartitionRequest;
using protocol::AlterPartitionResponse;
using protocol::ErrorCode;
using runtime::task;

static constexpr int64_t isr_update_retry_ms = 50;
static constexpr size_t max_sleeping_proposals = 500;  // in one request

AlterPartitionManager::AlterPartitionManager(Replicas& replicas, quorum::ControllerChannel& controller)
    : replicas_(replicas),
      controller_(controller),
      isr_checks_(replicas.environment.shards(),
                  [](const runtime::Shard&) { return std::make_unique<runtime::PeriodicWork>(); }) {
  for (const auto& shard : replicas.shards)
    shard->leadership.propose_isr = [this, owner = shard.get()](const Partition& partition,
                                                                replication::IsrProposal proposal) {
      replicas_.first_shard().shard.post(
          [this, owner, key = PartitionKey{partition.topic_id(), partition.index()}, sent = std::move(proposal),
           is_asleep = partition.is_asleep()] { propose(*owner, key, sent, is_asleep); });
    };
}
AlterPartitionManager::~AlterPartitionManager() = default;

task<void> AlterPartitionManager::start() {
  const int64_t interval_ms = std::max<int64_t>(replicas_.config.replication.lag_time_max_ms / 2, 1);
  co_await replicas_.shards.on_all([this, interval_ms](ReplicaShard& shard) {
    isr_checks_.of(shard.shard).every(interval_ms, [&shard] {
      for (const auto& [key, partition] : shard.awake_partitions) partition->check_isr();
      for (auto next = shard.unsettled_partitions.begin(); next != shard.unsettled_partitions.end();)
        (next++)->check_isr();  // may leave the list
      return runtime::ready();
    });
  });
}

task<void> AlterPartitionManager::stop() {
  co_await isr_checks_.on_all([](runtime::PeriodicWork& checks) { return checks.stop(); });
  co_await background_.stop();
}

void AlterPartitionManager::propose(ReplicaShard& owner, PartitionKey key, replication::IsrProposal proposal,
                                    bool is_asleep) {
  if (background_.is_stopping()) return;
  (is_asleep ? unsent_ : unsent_asleep_).erase(key);
  (is_asleep ? unsent_asleep_ : unsent_).insert_or_assign(key, PendingProposal{&owner, std::move(proposal)});
  if (!std::exchange(is_sending_, true)) background_.spawn(send_all());
}

task<void> AlterPartitionManager::send_all() {
  while (!background_.is_stopping() && unsent_.size() + unsent_asleep_.size() > 0) {
    Proposals proposals = std::exchange(unsent_, {});
    while (!unsent_asleep_.empty() && proposals.size() < max_sleeping_proposals)
      proposals.insert(unsent_asleep_.extract(unsent_asleep_.begin()));
    const bool was_sent = co_await send(proposals);
    if (was_sent || background_.is_stopping()) continue;
    co_await background_.sleep_ms(isr_update_retry_ms);
  }
  is_sending_ = false;
}

// Returns false on a top-level error or if the controller was unreachable.
task<bool> AlterPartitionManager::send(const Proposals& proposals) {
  AlterPartitionRequest request;
  request.broker_id = replicas_.config.node_id.value();
  request.broker_epoch = replicas_.broker_epoch;
  std::map<Uuid, AlterPartitionRequest::TopicData> topics;
  for (const auto& [key, pending] : proposals) {
    auto& partition = topics[key.topic_id].partitions.emplace_back();
    partition.partition_index = key.partition;
    partition.leader_epoch = pending.proposal.leader_epoch.value();
    partition.partition_epoch = pending.proposal.partition_epoch;
    for (const auto& member : pending.proposal.isr) {
      partition.new_isr.push_back(member.broker);
      // KIP-903: the broker epoch lets the controller reject a replica that has restarted, possibly with an empty disk,
      // since it caught up.
      const int64_t epoch = member.broker == request.broker_id ? request.broker_epoch : member.broker_epoch;
      auto& broker_state = partition.new_isr_with_epochs.emplace_back();
      broker_state.broker_id = member.broker;
      broker_state.broker_epoch = epoch;
    }
  }
  for (auto& [topic_id, topic] : topics) {
    topic.topic_id = topic_id;
    request.topics.push_back(std::move(topic));
  }
  const AlterPartitionResponse response = co_await controller_.send(security::Authorized::as_node(), std::move(request),
                                                                    AlterPartitionRequest::valid_versions.max);
  if (response.error_code != ErrorCode::none)
    log_warning("AlterPartition request to update the ISR failed: {}", protocol::error_message(response.error_code));
  std::unordered_map<PartitionKey, const AlterPartitionResponse::PartitionData*, PartitionKeyHash> results;
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions) results[{topic.topic_id, partition.partition_index}] = &partition;
  AlterPartitionResponse::PartitionData fallback_response;
  fallback_response.error_code =
      response.error_code == ErrorCode::none ? ErrorCode::request_timed_out : response.error_code;
  for (const auto& [key, pending] : proposals)
    deliver_result(key, pending, results.contains(key) ? *results[key] : fallback_response);
  co_return response.error_code == ErrorCode::none;
}

void AlterPartitionManager::deliver_result(const PartitionKey& key, const PendingProposal& pending,
                                           const AlterPartitionResponse::PartitionData& partition_response) {
  pending.owner->shard.post([key, owner = pending.owner, proposal = pending.proposal, partition_response] {
    Partition* partition = owner->find(key.topic_id, key.partition);
    if (partition == nullptr) return;
    partition->on_isr_result(proposal, {.error = partition_response.error_code,
                                        .leader_epoch = LeaderEpoch(partition_response.leader_epoch),
                                        .partition_epoch = partition_response.partition_epoch,
                                        .isr = partition_response.isr,
                                        .is_recovering = partition_response.leader_recovery_state != 0});
  });
}

}  // namespace moldau::replicas
