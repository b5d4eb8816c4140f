#include "replicas/replica_shard.h"

#include "metadata/config/topic_defaults.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "runtime/descriptor_budget.h"

namespace moldau::replicas {

// How many files the logs of one shard may keep open.
static size_t max_open_files_per_shard(const runtime::Environment& environment) {
  const size_t node_limit = runtime::DescriptorBudget::of(environment.descriptor_limit()).log_files;
  return std::max<size_t>(node_limit / environment.shards().size(), 4);
}

std::optional<replication::BrokerRegistration> KnownBrokers::find(int32_t broker) const {
  const metadata::Broker* found = image_ == nullptr ? nullptr : image_->find_broker(broker);
  if (found == nullptr) return std::nullopt;
  return replication::BrokerRegistration{
      .epoch = found->epoch, .is_fenced = found->fenced, .is_shutting_down = found->in_controlled_shutdown};
}

std::vector<storage::DirectoryHealthPtr> ReplicaShard::disks_of(const PartitionKey& key) const {
  std::vector<storage::DirectoryHealthPtr> disks;
  if (Partition* partition = find(key.topic_id, key.partition)) disks.push_back(partition->log().health());
  if (const auto future = future_logs.find(key); future != future_logs.end()) disks.push_back(future->second->health());
  return disks;
}

void ReplicaShard::set_config(metadata::EffectiveConfig effective) {
  config = std::move(effective);
  topic_defaults = metadata::topic_defaults(config);
  producer_state_config = {.producer_id_expiration_ms = config.get<"producer.id.expiration.ms">(),
                           .verify_transactions = config.get<"transaction.partition.verification.enable">()};
  for (const auto& [key, partition] : partitions) partition->log().update_config(producer_state_config);
  for (const auto& [key, future] : future_logs) future->update_config(producer_state_config);
}

ReplicaShard::ReplicaShard(Replicas& owner, runtime::Shard& runtime_shard)
    : replicas(owner),
      shard(runtime_shard),
      open_files(owner.environment.files(), max_open_files_per_shard(owner.environment)) {
  set_config(metadata::EffectiveConfig(owner.static_config));
  leadership.options = {.broker = owner.config.node_id.value(), .max_lag_ms = owner.config.replication.lag_time_max_ms};
  leadership.tail_cache = &tail_cache;
  leadership.held_up_work = &held_up_work;
  leadership.brokers = &brokers;
  leadership.throttle = &owner.leader_throttle;
  leadership.metadata_caught_up_us = &owner.metadata_caught_up_us;
  leadership.session_timeout_ms = owner.config.quorum.broker_session_timeout_ms;
}

ReplicaShard::~ReplicaShard() = default;

Partition* ReplicaShard::find(const Uuid& topic_id, int32_t partition) const {
  const auto found = partitions.find(PartitionKey{topic_id, partition});
  return found == partitions.end() ? nullptr : found->second.get();
}

static constexpr const char* received_bytes_name = "moldau_partition_received_bytes_total";
static constexpr const char* records_name = "moldau_partition_records_total";

MetricLabels partition_labels(const std::string& topic, int32_t partition) {
  return {{"topic", topic}, {"partition", std::to_string(partition)}};
}

PartitionMetrics ReplicaShard::partition_metrics(const std::string& topic, int32_t partition) {
  const MetricLabels labels = partition_labels(topic, partition);
  return {.bytes_in = metrics.shared_counter(received_bytes_name, "Bytes appended by clients.", labels),
          .records_in = metrics.shared_counter(records_name, "Records appended.", labels)};
}

void ReplicaShard::retire_metrics(const std::string& topic, int32_t partition) {
  const MetricLabels labels = partition_labels(topic, partition);
  for (const char* name : {received_bytes_name, records_name}) metrics.retire(name, labels);
}

storage::GroupCommit& ReplicaShard::group_commit_for(const storage::Log& log) {
  const auto found = group_commits.find(log.log_dir());
  if (found != group_commits.end()) return found->second;
  const MetricLabels labels{{"directory", log.log_dir()}};
  const storage::GroupCommitMetrics commit_metrics{
      .rounds = &metrics.counter("moldau_group_commits_total", "Group commits (flush rounds) for moldau.durable.acks.",
                                 labels),
      .logs = &metrics.counter("moldau_group_commit_logs_total", "Logs flushed by group commits.", labels),
      .flush_latency = &metrics.histogram("moldau_group_commit_seconds", "Duration of a group commit.", labels)};
  return group_commits.try_emplace(log.log_dir(), replicas.environment.files(), log.health(), commit_metrics)
      .first->second;
}

}  // namespace moldau::replicas
