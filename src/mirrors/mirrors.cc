#include "base/log.h"
#include "mirrors/mirrors_state.h"
#include "protocol/transaction_marker.h"
#include "runtime/backoff.h"

namespace moldau::mirrors {

using replicas::Partition;
using replicas::ReplicaShard;

namespace {

// Null if none is open.
std::optional<storage::ActiveProducer> find_mirrored_transaction(const Partition& partition) {
  if (partition.is_asleep()) return std::nullopt;  // a log with an open transaction stays awake
  const storage::Log& log = *partition.shared_log();
  if (!log.producers().first_unstable_offset()) return std::nullopt;
  for (const storage::ActiveProducer& producer : log.active_producers())
    if (producer.transaction_start_offset != no_offset &&
        log.leader_epochs().epoch_of(std::max(producer.transaction_start_offset, log.log_start_offset())) <
            partition.mirror()->epoch)
      return producer;
  return std::nullopt;
}

// Their coordinator is at the source, and will write no marker here. Each new leader checks, so a crash needs no state.
task<void> abort_mirrored_transactions(std::shared_ptr<Partition> partition, runtime::StopToken& stop) {
  const LeaderEpoch epoch(partition->leader_epoch());
  runtime::Backoff backoff({.initial_ms = 100, .max_ms = 5'000}, &stop);
  while (partition->is_leader_in(epoch) && !partition->is_mirrored()) {
    const std::optional<storage::ActiveProducer> producer = find_mirrored_transaction(*partition);
    if (!producer) co_return;
    Bytes marker = protocol::marker_batch({.producer_id = producer->producer_id,
                                           .producer_epoch = producer->epoch,
                                           .is_commit = false,
                                           .coordinator_epoch = std::max(producer->coordinator_epoch, 0)},
                                          partition->wall_clock_ms());
    if (co_await partition->append_internal(marker, epoch))
      log_warning(
          "{}-{}: aborted the transaction of producer {} from offset {}, which was open when its mirror stopped",
          partition->topic(), partition->index(), producer->producer_id, producer->transaction_start_offset);
    else if (!co_await backoff.wait())
      co_return;
  }
}

}  // namespace

Mirrors::Mirrors(replicas::Replicas& replicas, quorum::ControllerChannel& controller,
                 coordinators::GroupCoordinators& groups, coordinators::ShareCoordinators& shares)
    : replicas_(replicas),
      controller_(controller),
      groups_(groups),
      shares_(shares),
      shards_(replicas.environment.shards(), [&replicas](const runtime::Shard& shard) {
        return std::make_unique<ShardState>(replicas.shards.of(shard));
      }) {}

Mirrors::~Mirrors() = default;

task<void> Mirrors::start() {
  is_started_ = true;
  for (const auto& [name, entry] : entries_) {
    entry->topics.start();
    entry->offsets.start();
  }
  if (!entries_.empty()) background_.spawn(watch_problems());
  return runtime::ready();
}

task<void> Mirrors::stop() {
  background_.request_stop();
  for (Alteration* alteration : alterations_) alteration->cancel();
  // All are told before any is waited for, because each may have to sit out a connection attempt.
  runtime::Scope stopping;
  for (const auto& [name, entry] : entries_) {
    stopping.spawn(entry->topics.stop());
    stopping.spawn(entry->offsets.stop());
  }
  co_await shards_.on_all([](ShardState& state) -> task<void> {
    state.aborts.request_stop();
    for (auto& [name, copier] : state.copiers) state.aborts.spawn(copier.stop());
    return state.aborts.join();
  });
  co_await stopping.join();
  co_await background_.join();
}

task<void> Mirrors::became_leader(ReplicaShard& shard, Partition& partition) {
  ShardState& state = shards_.of(shard.shard);
  if (partition.mirror() == nullptr || state.aborts.is_stopping()) return runtime::ready();
  if (!partition.is_mirrored() && LeaderEpoch(partition.leader_epoch()) >= partition.mirror()->epoch)
    state.aborts.spawn(abort_mirrored_transactions(partition.shared_from_this(), state.aborts));
  return reconfigured(shard, partition);
}

task<void> Mirrors::reconfigured(ReplicaShard& shard, Partition& partition) {
  ShardState& state = shards_.of(shard.shard);
  if (partition.mirror() != nullptr && !state.aborts.is_stopping() && !partition.is_offline()) {
    for (auto& [name, copier] : state.copiers)
      if (name != partition.mirror()->name) copier.remove(partition.key());
    state.copier_of(partition.mirror()->name).add(partition);
  }
  return runtime::ready();
}

task<void> Mirrors::resigned(ReplicaShard& shard, Partition& partition) {
  for (auto& [name, copier] : shards_.of(shard.shard).copiers) copier.remove(partition.key());
  return runtime::ready();
}

task<void> Mirrors::removed(ReplicaShard& shard, replicas::PartitionKey) {
  for (auto& [name, copier] : shards_.of(shard.shard).copiers) co_await copier.drain();
}

task<void> Mirrors::broker_settings_changed(const metadata::MetadataImage& image) {
  std::map<std::string, metadata::ConfigMap> stored = metadata::mirrors_of(image);
  if (background_.is_stopping() || !replicas_.config.is_broker) co_return;
  for (const auto& [name, settings] : stored) {
    if (entries_.contains(name)) continue;
    Entry& entry = *(entries_[name] = std::make_unique<Entry>(*this));
    if (!is_started_) continue;
    entry.topics.start();
    entry.offsets.start();
    if (entries_.size() == 1) background_.spawn(watch_problems());
  }
  for (const auto& [name, entry] : entries_) {
    if (entry->mirror == nullptr ? stored[name].empty() : entry->mirror->settings.raw == stored[name]) continue;
    std::shared_ptr<Mirror> mirror;
    if (auto settings = metadata::parse_mirror_settings(name, stored[name])) {
      mirror = std::make_shared<Mirror>(std::move(*settings));
      mirror->throttle.set_bytes_per_second(static_cast<double>(mirror->settings.throttle_bytes_per_second));
    } else if (!stored[name].empty()) {
      log_error("the settings of mirror {} cannot be used: {}", name, settings.error());
    }
    entry->mirror = mirror;
    entry->topics.set_mirror(mirror);
    entry->offsets.set_mirror(mirror);
    co_await shards_.on_all([&](ShardState& state) {
      if (!state.aborts.is_stopping()) state.copier_of(name).set_mirror(mirror);
    });
  }
}

task<void> Mirrors::refresh_offsets(std::string mirror) {
  constexpr int64_t wait_us = 2'000'000;
  (void)co_await runtime::call_on(replicas_.first_shard().shard, [&] {
    const auto found = entries_.find(mirror);
    if (found == entries_.end()) return runtime::ready(false);
    return found->second->offsets.run_now(runtime::Shard::current().now_us() + wait_us);
  });
}

}  // namespace moldau::mirrors
