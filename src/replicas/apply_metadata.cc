#include "replicas/apply_metadata.h"

#include <cerrno>
#include <functional>
#include <list>

#include "base/log.h"
#include "metadata/config/mirror_settings.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/unless_hung.h"
#include "replicas/partition.h"
#include "replicas/sleep.h"
#include "replicas/topic_settings.h"
#include "runtime/slices.h"
#include "storage/log/log_sleep.h"

namespace moldau::replicas {

using metadata::MetadataChanges;
using metadata::MetadataImage;
using runtime::task;

namespace {

const std::vector<Subscriber*>& subscribers_of(const ReplicaShard& shard) { return shard.replicas.subscribers(); }

void apply_replication_config(ReplicaShard& shard, Partition& partition, const metadata::TopicConfig& config) {
  const int32_t broker = shard.replicas.config.node_id.value();
  partition.set_min_insync_replicas(config.min_insync_replicas);
  partition.set_backed_up(config.backup_enable);
  partition.set_restoring(!config.restore_point.empty());
  partition.set_mirror(config.mirror);
  const PartitionKey key = partition.key();
  const bool throttles_leader =
      is_throttled_replica(config.leader_replication_throttled_replicas, key.partition, broker);
  const bool throttles_follower =
      is_throttled_replica(config.follower_replication_throttled_replicas, key.partition, broker);
  shard.leadership.throttled_replicas.set(key, throttles_leader);
  if (shard.throttled_followers.set(key, throttles_follower)) partition.wake_fetcher();
}

// Returns whether moldau.durable.acks has changed.
bool apply_durability_config(ReplicaShard& shard, Partition& partition, const metadata::TopicConfig& config) {
  if (config.durable_acks || config.flush_messages != INT64_MAX) partition.health()->expect_awaited_flushes();
  if (config.flush_ms != INT64_MAX) shard.uses_flush_ms = true;
  if (partition.has_group_commit() == config.durable_acks) return false;
  partition.set_group_commit(config.durable_acks ? &shard.group_commit_for(partition.health()) : nullptr);
  return true;
}

// A follower in a failed directory has caught up if the partition is idle. Its leader must treat it as withdrawn, or it
// would return to the ISR at once.
void mark_failed_followers(const ReplicaShard& shard, metadata::Partition& registration) {
  for (size_t i = 0; i < registration.directories.size(); ++i) {
    const metadata::Broker* broker = shard.image->find_broker(registration.replicas[i]);
    if (broker != nullptr && broker->id != registration.leader &&
        !broker->has_online_directory(registration.directories[i]))
      registration.directories[i] = metadata::lost_directory;
  }
}

task<void> truncate_as_ordered(ReplicaShard& shard, Partition& partition, const metadata::Partition& registration) {
  const std::optional<Offset> offset = partition.ordered_truncation(registration);
  if (!offset || *offset >= partition.log_end_offset() || partition.is_offline()) co_return;
  log_warning("{}-{}: discarding offsets {} to {}, as moldau mirror recover has ordered", partition.topic(),
              partition.index(), *offset, partition.log_end_offset() - 1);
  const std::shared_ptr<Partition> awake = partition.shared_from_this();
  storage::log_result<> truncated = fail(storage::Error(co_await wake(shard, awake), "its log cannot be opened"));
  if (!partition.is_asleep())
    truncated = co_await partition.truncate_mirrored(*offset, LeaderEpoch(registration.leader_epoch),
                                                     shard.replicas.directories->announce_truncation(shard, partition));
  if (!truncated)
    log_error("cannot truncate {}-{}: {}", partition.topic(), partition.index(), truncated.error().message);
}

task<void> apply_partition_state(ReplicaShard& shard, Partition& partition, metadata::Partition registration) {
  if (registration.leader == shard.replicas.config.node_id.value()) mark_failed_followers(shard, registration);
  co_await partition.fence_earlier_epochs(registration);
  const bool was_leader = partition.is_leader();
  if (partition.is_mirrored()) co_await truncate_as_ordered(shard, partition, registration);
  const Partition::RoleChange change = partition.apply_state(registration);
  if (change != Partition::RoleChange::none) shard.fetch_stalls.erase(partition.key());
  if (was_leader && (change != Partition::RoleChange::none || partition.is_offline()))
    for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->resigned(shard, partition);
  if (partition.is_offline()) co_return;
  if (change == Partition::RoleChange::became_leader && partition.awaits_remote_history())
    for (Subscriber* subscriber : subscribers_of(shard)) subscriber->awaits_remote_history(shard, partition);
  else if (change == Partition::RoleChange::became_leader)
    for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->became_leader(shard, partition);
  if (change == Partition::RoleChange::became_follower)
    for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->became_follower(shard, partition);
}

// A change that has to wait for a hung disk holds up only the later changes of the same partition.
task<void> change_partition_state(ReplicaShard& shard, std::shared_ptr<Partition> partition,
                                  metadata::Partition registration) {
  const runtime::Mutex::Guard lock = co_await partition->lock_state_changes();
  co_await apply_partition_state(shard, *partition, std::move(registration));
}

task<void> flush_opened_log(std::shared_ptr<storage::Log> log) {
  if (const auto flushed = co_await log->flush(); !flushed) log_error("{}", flushed.error().message);
}

task<void> add_partition(ReplicaShard& shard, std::shared_ptr<Partition> partition,
                         const metadata::Partition& registration, const metadata::TopicConfig& config) {
  apply_replication_config(shard, *partition, config);
  apply_durability_config(shard, *partition, config);
  if (partition->has_files()) {
    storage::Ledger& ledger = shard.replicas.directories->find(partition->health()->path())->files->ledger();
    if (const auto entry = ledger.find({partition->topic(), partition->index()}))
      partition->set_cleaner_offset(entry->cleaner_offset);
  }
  shard.unopened_logs.erase(partition->key());
  shard.partitions.emplace(partition->key(), partition);
  if (!partition->is_asleep()) shard.awake_partitions.emplace(partition->key(), partition);
  for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->opened(shard, *partition, registration);
  co_await wait_unless_hung(shard.held_up_work, partition->health(),
                            change_partition_state(shard, partition, registration));
}

task<void> open_partition(ReplicaShard& shard, const metadata::Topic& topic, const metadata::Partition& registration,
                          const metadata::TopicConfig& config, bool is_new) {
  const PartitionKey key{topic.id, registration.index};
  if (shard.dropping.contains(key)) {
    if (!std::exchange(shard.unopened_logs[key], true))
      log_error("{}-{} is offline and will be retried: its earlier log here awaits deletion on a hung disk", topic.name,
                key.partition);
    co_return;
  }
  const int32_t self = shard.replicas.config.node_id.value();
  const LogSpec spec{.topic = topic.name,
                     .topic_id = topic.id,
                     .partition = registration.index,
                     .directory = registration.directory_of(self),
                     .is_new = is_new,
                     .has_leader = registration.leader != metadata::no_leader && registration.leader != self,
                     .leader_epoch = LeaderEpoch(registration.leader_epoch),
                     .config = log_config(config)};
  Partition::Identity identity{.topic = topic.name, .topic_id = topic.id, .index = registration.index};
  DirectorySet& directories = *shard.replicas.directories;
  if (auto sleeping = may_sleep(shard, topic.name, config) ? directories.claim_sleeping_log(spec) : std::nullopt) {
    const auto partition = std::make_shared<Partition>(std::move(identity), std::move(*sleeping), shard.leadership);
    schedule_work(shard, *partition, storage::next_work_ms(partition->summary(), spec.config));
    co_return co_await add_partition(shard, partition, registration, config);
  }
  auto opened_log = co_await directories.open_log(shard, spec);
  if (!opened_log) {
    const storage::Error& error = opened_log.error();
    const bool is_retriable = error.is_transient();
    log_error("{}-{} is offline{}: cannot open its log: {}", topic.name, registration.index,
              is_retriable ? " and will be retried" : "", error.message);
    shard.unopened_logs[key] = is_retriable;
    co_return;  // clients get KAFKA_STORAGE_ERROR for this partition
  }
  std::shared_ptr<storage::Log> shared_log = std::move(*opened_log);
  // With flush.messages or moldau.durable.acks, the high watermark covers flushed records only. After a crash we cannot
  // tell which records were flushed. Flush the whole log before the partition opens, or the high watermark would
  // temporarily move backward and hide records that clients have already seen.
  const int64_t unflushed = shared_log->log_end_offset() - shared_log->recovery_point();
  if (unflushed >= shared_log->config().flush_messages || (config.durable_acks && unflushed > 0)) {
    co_await wait_unless_hung(shard.held_up_work, shared_log->health(), flush_opened_log(shared_log));
  }
  co_await add_partition(shard,
                         std::make_shared<Partition>(std::move(identity), std::move(shared_log), shard.leadership),
                         registration, config);
}

// Removes the partition from the shard and returns its log, without deleting any files.
task<RemovedLog> drop_partition(ReplicaShard& shard, PartitionKey key) {
  const std::shared_ptr<Partition> partition = shard.partitions.at(key);
  const runtime::Mutex::Guard lock = co_await partition->lock_state_changes();
  for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->resigned(shard, *partition);
  {
    const runtime::Mutex::Guard sleep_lock = co_await partition->lock_sleep();
    shard.partitions.erase(key);
    shard.awake_partitions.erase(key);
    schedule_work(shard, *partition, INT64_MAX);
    partition->retire();
  }
  shard.leadership.throttled_replicas.set(key, false);
  shard.throttled_followers.set(key, false);
  shard.fetch_stalls.erase(key);
  for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->removed(shard, key);
  co_return RemovedLog{.directory = shard.replicas.directories->find(partition->health()->path()),
                       .topic = partition->topic(),
                       .partition = key.partition,
                       .log = partition->is_asleep() ? nullptr : partition->shared_log()};
}

task<void> drop_from_disks(ReplicaShard& shard, Disks disks, std::vector<PartitionKey> keys) {
  const storage::DirectoryHealth::FlushWaiter waiter(*disks.front());
  runtime::Slices slices;
  std::list<BusyName> names;
  for (const storage::DirectoryHealthPtr& disk : disks)
    for (const PartitionKey& key : keys) {
      names.emplace_back(*shard.replicas.directories->find(disk->path()),
                         storage::partition_directory_name(shard.partitions.at(key)->topic(), key.partition));
      co_await slices.next();
    }
  std::vector<RemovedLog> logs;
  logs.reserve(keys.size());
  for (const PartitionKey& key : keys) {
    logs.push_back(co_await drop_partition(shard, key));
    shard.dropping.erase(key);
    co_await slices.next();
  }
  co_await shard.replicas.directories->delete_logs(shard, std::move(logs));
  for (; !names.empty(); co_await slices.next()) names.pop_front();
}

// Ignores the keys of partitions that this shard does not have.
task<void> drop_partitions(ReplicaShard& shard, const std::vector<PartitionKey>& keys) {
  std::vector<std::pair<Disks, std::vector<PartitionKey>>> groups;
  runtime::Slices slices(256);
  for (const PartitionKey& key : keys) {
    co_await slices.next();
    shard.unopened_logs.erase(key);
    if (!shard.partitions.contains(key) || !shard.dropping.insert(key).second) continue;
    const Disks disks = shard.disks_of(key);
    const auto group = std::ranges::find_if(groups, [&](const auto& other) { return other.first == disks; });
    (group == groups.end() ? groups.emplace_back(disks, 0) : *group).second.push_back(key);
  }
  for (auto& [disks, group] : groups)
    co_await wait_unless_hung(shard.held_up_work, disks, drop_from_disks(shard, disks, std::move(group)));
}

struct PendingOpen {
  const metadata::Topic* topic;
  const metadata::Partition* registration;
  bool is_new;
};

task<void> open_pending_partitions(ReplicaShard& shard, const MetadataImage& image,
                                   const std::vector<PendingOpen>& pending, size_t& next) {
  for (runtime::Slices slices(32); next < pending.size(); co_await slices.next()) {
    const PendingOpen& entry = pending[next++];
    co_await open_partition(shard, *entry.topic, *entry.registration, topic_config(shard, image, entry.topic->name),
                            entry.is_new);
  }
}

// Creates new logs one at a time, because each goes to the directory with the fewest partitions. Opens existing logs in
// parallel, because a disk serves several reads nearly as fast as one.
task<void> open_partitions(ReplicaShard& shard, const MetadataImage& image, const std::vector<PendingOpen>& pending) {
  constexpr int max_concurrent_opens = 8;
  const bool has_new_logs = std::ranges::any_of(pending, &PendingOpen::is_new);
  size_t next = 0;
  runtime::Scope openers;
  for (int i = 0; i < (has_new_logs ? 1 : max_concurrent_opens); ++i)
    openers.spawn(open_pending_partitions(shard, image, pending, next));
  co_await openers.join();
}

std::vector<std::reference_wrapper<const metadata::Partition>> changed_partitions(
    const metadata::Topic& topic, const MetadataChanges::TopicChange& change) {
  if (change.is_new) return {topic.partitions.begin(), topic.partitions.end()};
  std::vector<std::reference_wrapper<const metadata::Partition>> changed;
  for (const int32_t index : change.partitions)
    if (const metadata::Partition* partition = topic.find(index)) changed.emplace_back(*partition);
  return changed;
}

task<void> change_role(ReplicaShard& shard, Partition& partition, const metadata::Partition& registration) {
  co_await wait_unless_hung(shard.held_up_work, shard.disks_of(partition.key()),
                            change_partition_state(shard, partition.shared_from_this(), registration));
}

// Clients are likely to be waiting for the partitions that are awake, so these do not queue behind those that sleep.
task<void> change_awake_roles(ReplicaShard& shard, const MetadataImage& image, const MetadataChanges& changes) {
  std::vector<PartitionKey> keys;
  for (const auto& [key, partition] : shard.awake_partitions)
    if (changes.topics.contains(key.topic_id)) keys.push_back(key);
  runtime::Slices slices;
  for (const PartitionKey& key : keys) {
    co_await slices.next();
    const metadata::Topic* topic = image.find_topic(key.topic_id);
    const metadata::Partition* registration = topic == nullptr ? nullptr : topic->find(key.partition);
    Partition* partition = shard.find(key.topic_id, key.partition);
    if (partition != nullptr && registration != nullptr && registration->leader_epoch > partition->leader_epoch() &&
        registration->has_replica(shard.replicas.config.node_id.value()) && !shard.dropping.contains(key))
      co_await change_role(shard, *partition, *registration);
  }
}

task<void> apply_topics(ReplicaShard& shard, const MetadataImage& image, const MetadataChanges& changes,
                        bool at_startup) {
  if (changes.topics.size() > shard.awake_partitions.size()) co_await change_awake_roles(shard, image, changes);
  std::vector<PartitionKey> removed;
  std::vector<PendingOpen> pending;
  runtime::Slices slices;
  for (const auto& [id, change] : changes.topics) {
    const metadata::Topic* topic = image.find_topic(id);
    if (topic == nullptr) continue;
    for (const metadata::Partition& registration : changed_partitions(*topic, change)) {
      co_await slices.next();
      if (&shard.replicas.shard_of(id, registration.index) != &shard) continue;
      if (!registration.has_replica(shard.replicas.config.node_id.value())) {
        removed.push_back({id, registration.index});
        continue;
      }
      if (Partition* partition = shard.find(id, registration.index);
          partition != nullptr && !shard.dropping.contains(partition->key())) {
        co_await change_role(shard, *partition, registration);
        continue;
      }
      // An existing partition may have its log in a directory that is now offline, so do not create a second log.
      pending.push_back({topic, &registration, !at_startup && !shard.unopened_logs.contains({id, registration.index})});
    }
  }
  // The loop above applied the role changes first, because clients and other brokers are waiting for them. The
  // potentially slow disk I/O comes last.
  co_await drop_partitions(shard, removed);
  if (!pending.empty()) co_await open_partitions(shard, image, pending);
}

task<void> apply_config(ReplicaShard& shard, std::shared_ptr<Partition> partition,
                        const metadata::TopicConfig& config) {
  const bool must_wake = !may_sleep(shard, partition->topic(), config);
  if (partition->is_asleep() && must_wake && has_room_for_maintenance(shard))
    (void)co_await wake(shard, partition, WakeReason::maintenance);
  if (shard.dropping.contains(partition->key()) || partition->is_retired()) co_return;
  const storage::LogConfig for_log = log_config(config);
  if (partition->is_asleep())
    schedule_work(shard, *partition, must_wake ? 0 : storage::next_work_ms(partition->summary(), for_log));
  else
    partition->log().update_config(for_log);
  apply_replication_config(shard, *partition, config);
  const bool has_durability_changed = apply_durability_config(shard, *partition, config);
  partition->check_isr();
  if (partition->is_leader() || has_durability_changed)
    co_await wait_unless_hung(shard.held_up_work, shard.disks_of(partition->key()),
                              notify_reconfigured(shard, partition));
}

task<void> apply_topic_config(ReplicaShard& shard, const MetadataImage& image, const metadata::Topic& topic,
                              runtime::Slices& slices) {
  std::optional<metadata::TopicConfig> config;
  for (const metadata::Partition& registration : topic.partitions) {
    co_await slices.next();
    Partition* partition = shard.find(topic.id, registration.index);
    if (partition == nullptr) continue;
    if (!config) config = topic_config(shard, image, topic.name);
    co_await apply_config(shard, partition->shared_from_this(), *config);
  }
}

// Called after a broker config change, which may affect the defaults of every topic.
task<void> apply_all_configs(ReplicaShard& shard, const MetadataImage& image) {
  runtime::Slices slices;
  for (const auto& [id, topic] : image.topics_by_id) co_await apply_topic_config(shard, image, *topic, slices);
}

task<void> apply_changed_configs(ReplicaShard& shard, const MetadataImage& image, const MetadataChanges& changes) {
  runtime::Slices slices;
  for (const metadata::ConfigResource& resource : changes.configs) {
    if (resource.type != metadata::ResourceType::topic) continue;
    if (const metadata::Topic* topic = image.find_topic(resource.name))
      co_await apply_topic_config(shard, image, *topic, slices);
  }
}

// What a new leader epoch means for a mirror partition depends on the configs that came with it.
task<void> apply_mirror_configs(ReplicaShard& shard, const MetadataImage& image, const MetadataChanges& changes) {
  runtime::Slices slices;
  for (const metadata::ConfigResource& resource : changes.configs) {
    if (resource.type != metadata::ResourceType::topic) continue;
    const metadata::MirrorConfig mirror = metadata::mirror_config(image, resource.name);
    const metadata::Topic* topic = image.find_topic(resource.name);
    if (mirror.state == metadata::MirrorState::none || topic == nullptr) continue;
    for (const metadata::Partition& registration : topic->partitions) {
      if (Partition* partition = shard.find(topic->id, registration.index)) partition->set_mirror(mirror);
      co_await slices.next();
    }
  }
}

task<void> drop_topics(ReplicaShard& shard, const std::vector<metadata::TopicPtr>& topics) {
  std::vector<PartitionKey> keys;
  for (const metadata::TopicPtr& topic : topics)
    for (const metadata::Partition& partition : topic->partitions) keys.push_back({topic->id, partition.index});
  co_await drop_partitions(shard, keys);
}

task<void> drop_deleted_topics(ReplicaShard& shard, const MetadataChanges& changes) {
  const auto lock = co_await shard.open_mutex.lock();
  co_await drop_topics(shard, changes.deleted_topics);
}

// A broker may now be eligible for the ISR, or no longer hold back the high watermark. A failed directory comes back
// with its broker's next registration, which changes no partition.
task<void> apply_broker_changes(ReplicaShard& shard, metadata::MetadataImagePtr image) {
  const auto apply = [&shard](const metadata::Topic&, const metadata::Partition& state, Partition& partition) {
    const replication::LeaderReplica* leader = partition.leader_state();
    if (leader != nullptr && std::ranges::any_of(leader->followers(), &replication::Follower::is_lost) &&
        state.leader_epoch == partition.leader_epoch()) {
      metadata::Partition registration = state;
      mark_failed_followers(shard, registration);
      (void)partition.apply_state(registration);
    }
    partition.check_isr();
  };
  for (const auto& [key, partition] : shard.awake_partitions) partition->check_isr();
  return shard.visit_partitions(std::move(image), apply);
}

task<void> apply_on_shard(ReplicaShard& shard, const metadata::PublishedMetadata& published) {
  const MetadataChanges& changes = published.changes;
  const MetadataImage& image = *published.image;
  const bool is_first_image = !std::exchange(shard.has_applied_image, true);
  const bool broker_settings_changed = is_first_image || std::ranges::any_of(changes.configs, [](const auto& resource) {
                                         return resource.type == metadata::ResourceType::broker;
                                       });
  shard.image = published.image;
  if (broker_settings_changed) shard.set_config(shard.replicas.effective_config(image));
  if ((broker_settings_changed || changes.features || changes.client_quotas) && &shard == &shard.replicas.first_shard())
    for (Subscriber* subscriber : shard.replicas.subscribers()) co_await subscriber->broker_settings_changed(image);
  if ((changes.acls || is_first_image) && &shard == &shard.replicas.first_shard())
    for (Subscriber* subscriber : shard.replicas.subscribers()) co_await subscriber->acls_changed(image);
  if (update_durable_topics(shard, image, changes, is_first_image)) {
    runtime::Slices slices;
    for (const std::string_view name : coordinator_topics)
      if (const metadata::Topic* topic = image.find_topic(std::string(name)))
        co_await apply_topic_config(shard, image, *topic, slices);
  }
  {
    const auto lock = co_await shard.open_mutex.lock();
    if (!is_first_image) co_await apply_mirror_configs(shard, image, changes);
    co_await apply_topics(shard, image, changes, is_first_image);
  }
  if (broker_settings_changed && !is_first_image)
    co_await apply_all_configs(shard, image);
  else
    co_await apply_changed_configs(shard, image, changes);
  if (!changes.brokers.empty() && !is_first_image && image.brokers.size() > 1)
    co_await apply_broker_changes(shard, published.image);
  if (changes.deleted_topics.empty()) co_return;
  for (Subscriber* subscriber : shard.replicas.subscribers()) subscriber->topics_deleted(shard, changes.deleted_topics);
}

}  // namespace

task<void> notify_reconfigured(ReplicaShard& shard, std::shared_ptr<Partition> partition) {
  const runtime::Mutex::Guard lock = co_await partition->lock_state_changes();
  if (partition->is_leader() && partition->awaits_remote_history()) co_return;
  for (Subscriber* subscriber : subscribers_of(shard)) {
    if (partition->is_leader())
      co_await subscriber->reconfigured(shard, *partition);
    else
      co_await subscriber->became_follower(shard, *partition);
  }
}

task<void> resume_leader(ReplicaShard& shard, Partition& partition, LeaderEpoch epoch) {
  const runtime::Mutex::Guard lock = co_await partition.lock_state_changes();
  if (!partition.resume(epoch)) co_return;
  for (Subscriber* subscriber : subscribers_of(shard)) co_await subscriber->became_leader(shard, partition);
}

task<void> retry_unopened_logs(ReplicaShard& shard) {
  if (shard.unopened_logs.empty()) co_return;
  const auto lock = co_await shard.open_mutex.lock();
  std::vector<PartitionKey> keys;
  for (const auto& [key, is_disk_full] : shard.unopened_logs)
    if (is_disk_full) keys.push_back(key);
  for (const PartitionKey& key : keys) {
    const metadata::MetadataImagePtr image = shard.image;
    const metadata::Topic* topic = image->find_topic(key.topic_id);
    const metadata::Partition* registration = topic == nullptr ? nullptr : topic->find(key.partition);
    if (registration == nullptr) continue;
    co_await open_partition(shard, *topic, *registration, topic_config(shard, *image, topic->name), false);
    if (!shard.unopened_logs.contains(key))
      log_info("{}-{} is online: a disk can hold its log again", topic->name, key.partition);
  }
}

task<void> expose_metadata(Replicas& replicas, std::shared_ptr<const metadata::PublishedMetadata> published) {
  replicas.exposed_image.set(published->image);
  co_await replicas.shards.on_all([](ReplicaShard& shard) { shard.refresh_image(); });
}

task<void> apply_metadata(Replicas& replicas, std::shared_ptr<const metadata::PublishedMetadata> published) {
  replicas.applying_since_us = runtime::Shard::current().now_us();
  // A deleted topic may be recreated immediately, with its partitions on different shards. The old and new logs have
  // the same directory names, so all shards must rename the old logs before any shard opens a new one.
  if (!published->changes.deleted_topics.empty())
    co_await replicas.shards.on_all(
        [&published](ReplicaShard& shard) { return drop_deleted_topics(shard, published->changes); });
  co_await replicas.shards.on_all([&published](ReplicaShard& shard) { return apply_on_shard(shard, *published); });
  replicas.applied_metadata_offset = published->image->offset.value();
  replicas.applying_since_us = INT64_MAX;
}

}  // namespace moldau::replicas
