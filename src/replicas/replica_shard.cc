#include "replicas/replica_shard.h"

#include "metadata/config/topic_defaults.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"
#include "replicas/replicas.h"
#include "runtime/descriptor_budget.h"
#include "runtime/slices.h"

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
  if (Partition* partition = find(key.topic_id, key.partition)) disks.push_back(partition->health());
  if (const auto future = future_logs.find(key); future != future_logs.end()) disks.push_back(future->second->health());
  return disks;
}

void ReplicaShard::set_config(metadata::EffectiveConfig effective) {
  config = std::move(effective);
  topic_defaults = metadata::topic_defaults(config);
  producer_state_config = {.producer_id_expiration_ms = config.get<"producer.id.expiration.ms">(),
                           .verify_transactions = config.get<"transaction.partition.verification.enable">()};
  sleep_ms = config.get<"moldau.partition.sleep.ms">();
  for (const auto& [key, partition] : awake_partitions) partition->log().update_config(producer_state_config);
  for (const auto& [key, future] : future_logs) future->update_config(producer_state_config);
}

void ReplicaShard::refresh_image() {
  if (image != nullptr) replicas.exposed_image.refresh(image);
}

ReplicaShard::ReplicaShard(Replicas& owner, runtime::Shard& runtime_shard)
    : replicas(owner),
      shard(runtime_shard),
      open_files(owner.environment.files(), max_open_files_per_shard(owner.environment)) {
  set_config(metadata::EffectiveConfig(owner.static_config));
  leadership.options = {.broker = owner.config.node_id.value(), .max_lag_ms = owner.config.replication.lag_time_max_ms};
  leadership.tail_cache = &tail_cache;
  leadership.held_up_work = &held_up_work;
  leadership.environment = &owner.environment;
  leadership.brokers = &brokers;
  leadership.unsettled = &unsettled_partitions;
  leadership.throttle = &owner.leader_throttle;
  leadership.metadata_caught_up_us = &owner.metadata_caught_up_us;
  leadership.session_timeout_ms = owner.config.quorum.broker_session_timeout_ms;
}

ReplicaShard::~ReplicaShard() = default;

Partition* ReplicaShard::find(const Uuid& topic_id, int32_t partition) const {
  const auto found = partitions.find(PartitionKey{topic_id, partition});
  return found == partitions.end() ? nullptr : found->second.get();
}

Partition* ReplicaShard::find_awake(const Uuid& topic_id, int32_t partition) const {
  const auto found = awake_partitions.find(PartitionKey{topic_id, partition});
  return found == awake_partitions.end() ? nullptr : found->second.get();
}

runtime::task<void> ReplicaShard::visit_partitions(metadata::MetadataImagePtr in, Visit visit) const {
  runtime::Slices slices(256);
  for (const auto& [id, topic] : in->topics_by_id)
    for (const metadata::Partition& registration : topic->partitions) {
      co_await slices.next();
      if (&replicas.shard_of(id, registration.index) != this) continue;
      if (Partition* partition = find(id, registration.index)) visit(*topic, registration, *partition);
    }
}

bool ByDueTime::operator()(const Partition* a, const Partition* b) const {
  return std::pair(a->due_ms, a->key()) < std::pair(b->due_ms, b->key());
}

MetricLabels partition_labels(const std::string& topic, int32_t partition) {
  return {{"topic", topic}, {"partition", std::to_string(partition)}};
}

storage::GroupCommit& ReplicaShard::group_commit_for(const storage::DirectoryHealthPtr& directory) {
  storage::Journal& journal = replicas.directories->find(directory->path())->files->journal();
  const auto max_journal_bytes = static_cast<uint64_t>(config.get<"moldau.journal.bytes">());
  return group_commits.try_emplace(directory->path(), journal, max_journal_bytes, metrics).first->second;
}

}  // namespace moldau::replicas
