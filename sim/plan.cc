#include "plan.h"

#include <fmt/format.h>

#include "runtime/simulated/random.h"

namespace moldau::sim {

using runtime::simulated::Random;

// Transactional clients replace some of the other clients, so that runs with transactions take no longer than other
// runs. Their parameters are generated after the basic ones, so that the random sequence of runs without transactions
// is unaffected.
static void add_transactions(Plan& plan, Random& random) {
  if (!random.chance(0.4)) return;
  plan.writers = static_cast<int>(random.below(4));
  plan.transactional_ids = static_cast<int>(1 + random.below(2));
  plan.processors = static_cast<int>(plan.writers == 0 ? 2 : random.below(3));
  plan.uses_legacy_transactions = random.chance(0.3);
  plan.producers = 1;
  plan.consumers = 1;
  plan.reads_committed = true;
}

static void choose_group_protocol(Plan& plan, Random& random) {
  using enum Plan::GroupProtocol;
  if (plan.members > 0 && random.chance(0.5)) plan.group_protocol = random.chance(0.5) ? consumer : mixed;
  if (plan.members > 0 && plan.seed % 4 == 3) plan.group_protocol = streams;
}

// The share group is small, to limit run time. Its parameters are generated late, so that earlier random choices are
// unaffected.
static void add_share_group(Plan& plan, Random& random) {
  if (!random.chance(0.25)) return;
  plan.share_workers = static_cast<int>(1 + random.below(3));
  if (random.chance(0.5)) plan.share_keys = static_cast<int>(8 + random.below(20));
}

// Delayed records are never combined with clock jumps: a leader with an incorrect clock would deliver them at the wrong
// time.
static void add_delayed_records(Plan& plan, Random& random) {
  plan.has_delayed_records =
      random.chance(0.3) && plan.clock_jump_interval_us == 0 && plan.large_clock_jump_interval_us == 0;
}

static std::string describe(const TieringPlan& tiering) {
  static constexpr const char* side_topics[] = {"none", "recreated", "switched", "unclean"};
  return fmt::format(
      "; tiered with local retention {} ms {} bytes, rounds every {} ms, blocks of {} bytes, {} dead metadata "
      "records, side topic {}{}{}{}; every (ms) store fault {} DeleteRecords {}",
      tiering.local_retention_ms, tiering.local_retention_bytes, tiering.task_interval_ms, tiering.block_bytes,
      tiering.max_dead_metadata_records, side_topics[static_cast<size_t>(tiering.side_topic)],
      tiering.starts_after_uploaded ? ", followers start after the uploaded records" : "",
      tiering.has_distant_store ? ", distant store" : "", tiering.has_corrupt_downloads ? ", corrupt downloads" : "",
      tiering.store_fault_interval_us / 1000, tiering.delete_records_interval_us / 1000);
}

std::string Plan::to_string() const {
  std::string text = fmt::format(
      "{} shards, {} partitions, {} producers{}, {} consumers{}, {} members ({} static), {} s, rolling after {} ms, "
      "retention {} ms {} bytes, index every {} bytes, checkpoints every {} ms, disk latency up to {} us, writeback "
      "{}, {}; every (ms) crash {} restart {} reset {} block {} pause {} clock {} leap {} full disk {} failed sync {} "
      "client crash {} move {}; segment reset {}",
      shards, partitions, producers, wraps_sequences ? " (sequence wraparound)" : "", consumers,
      reads_committed ? " (read_committed)" : "", members, static_members, duration_us / 1'000'000, roll_ms,
      retention_ms, retention_bytes, index_interval_bytes, checkpoint_ms, max_disk_latency_us, writeback_fraction,
      !has_power_loss ? "kills"
      : durable_acks  ? "power loss, durable acks"
                      : "power loss",
      crash_interval_us / 1000, restart_interval_us / 1000, connection_reset_interval_us / 1000,
      client_isolation_interval_us / 1000, pause_interval_us / 1000, clock_jump_interval_us / 1000,
      large_clock_jump_interval_us / 1000, full_disk_interval_us / 1000, failed_sync_interval_us / 1000,
      client_crash_interval_us / 1000, log_dir_move_interval_us / 1000, tcp_reset_probability);
  if (group_protocol == GroupProtocol::streams)
    text += "; streams group";
  else if (group_protocol != GroupProtocol::classic)
    text += group_protocol == GroupProtocol::consumer ? "; KIP-848 consumer group" : "; mixed group protocols";
  if (has_transactions())
    text += fmt::format("; {} writers with {} transactional ids and {} processors{}", writers, transactional_ids,
                        processors, uses_legacy_transactions ? ", transaction.version 0" : "");
  if (share_workers > 0) text += fmt::format("; {} share group workers, {} keys", share_workers, share_keys);
  if (has_delayed_records) text += "; delayed records";
  if (cluster)
    text += fmt::format(
        "; cluster{}{} with session timeout {} ms, max lag {} ms, leaders balanced every {} s; every (ms) blocked link "
        "{} slow link {} wipe {} controller restart {} operation {} blackout {}",
        cluster->is_combined_mode ? " in combined mode" : "", cluster->relies_on_replication ? " without flushing" : "",
        cluster->session_timeout_ms, cluster->max_lag_ms, cluster->leader_balance_interval_s,
        cluster->block_link_interval_us / 1000, cluster->slow_link_interval_us / 1000,
        cluster->disk_wipe_interval_us / 1000, cluster->controller_restart_interval_us / 1000,
        cluster->admin_operation_interval_us / 1000, cluster->blackout_interval_us / 1000);
  if (cluster)
    text += fmt::format(" corruption {} slow disk {} outage {} full shutdown {} swap {}",
                        cluster->corruption_interval_us / 1000, cluster->slow_disk_interval_us / 1000,
                        cluster->outage_interval_us / 1000, cluster->full_shutdown_interval_us / 1000,
                        cluster->address_swap_interval_us / 1000);
  if (tiering) text += describe(*tiering);
  return text;
}

Plan generate_plan(uint64_t seed) {
  Random random(Random::mix(seed + 1));
  Plan plan{.seed = seed};
  plan.shards = static_cast<int>(1ULL << random.below(3));
  plan.partitions = static_cast<int>(1 + random.below(4));
  plan.producers = static_cast<int>(1 + random.below(3));
  plan.consumers = static_cast<int>(1 + random.below(2));
  plan.duration_us = random.between(5, 20) * 1'000'000;
  plan.roll_ms = random.chance(0.5) ? 0 : random.between(100, 5'000);
  plan.has_power_loss = random.chance(0.5);
  // Each run omits some kinds of faults, because a fault that always happens can hide other bugs.
  const auto random_interval_us = [&](double likely, int64_t min_ms, int64_t max_ms) {
    return random.chance(likely) ? random.between(min_ms, max_ms) * 1000 : 0;
  };
  plan.crash_interval_us = random_interval_us(0.7, 1500, 10'000);
  plan.restart_interval_us = random_interval_us(0.3, 3000, 10'000);
  plan.connection_reset_interval_us = random_interval_us(0.5, 300, 5000);
  plan.client_isolation_interval_us = random_interval_us(0.4, 1000, 8000);
  plan.pause_interval_us = random_interval_us(0.3, 1000, 8000);
  plan.clock_jump_interval_us = random_interval_us(0.2, 2000, 8000);
  plan.full_disk_interval_us = random_interval_us(0.2, 3000, 8000);
  plan.failed_sync_interval_us = plan.has_power_loss ? random_interval_us(0.2, 3000, 8000) : 0;
  plan.tcp_reset_probability = random.chance(0.3) ? 0.002 : 0;
  plan.client_crash_interval_us = random_interval_us(0.4, 1000, 6000);

  plan.members = random.chance(0.6) ? static_cast<int>(1 + random.below(3)) : 0;
  plan.static_members =
      random.chance(0.5) ? static_cast<int>(random.below(static_cast<uint64_t>(plan.members) + 1)) : 0;
  plan.wraps_sequences = random.chance(0.25);
  plan.reads_committed = random.chance(0.3);
  if (random.chance(0.5)) plan.index_interval_bytes = random.between(0, 1000);
  if (random.chance(0.6)) plan.checkpoint_ms = random.between(20, 2000);
  // On a slow disk, appends and flushes take longer, so faults are more likely to interrupt them.
  if (random.chance(0.5)) plan.max_disk_latency_us = random.between(1000, 40'000);
  const uint64_t retention = random.below(6);
  if (retention < 2) {
    plan.roll_ms = random.between(100, 2000);
    (retention == 0 ? plan.retention_ms : plan.retention_bytes) =
        retention == 0 ? random.between(500, 5000) : random.between(1000, 30'000);
    if (retention == 0) plan.clock_jump_interval_us = 0;  // otherwise the checker cannot tell what retention may remove
  }
  plan.durable_acks = plan.has_power_loss && random.chance(0.25);
  plan.log_dir_move_interval_us = random_interval_us(0.35, 200, 3000);
  plan.large_clock_jump_interval_us = random_interval_us(plan.retention_ms >= 0 ? 0.6 : 0.1, 500, 5000);
  if (plan.large_clock_jump_interval_us > 0) plan.clock_jump_interval_us = 0;
  plan.writeback_fraction = random.chance(0.3) ? 0.2 : 0;
  add_transactions(plan, random);
  choose_group_protocol(plan, random);
  add_share_group(plan, random);
  add_delayed_records(plan, random);
  return plan;
}

Plan generate_cluster_plan(uint64_t seed) {
  Random random(Random::mix(~seed));
  const auto random_interval_us = [&](double likely, int64_t min_ms, int64_t max_ms) {
    return random.chance(likely) ? random.between(min_ms, max_ms) * 1000 : 0;
  };
  Plan plan{.seed = seed};
  ClusterPlan& cluster = plan.cluster.emplace();
  plan.shards = static_cast<int>(1 + random.below(3));
  plan.partitions = static_cast<int>(1 + random.below(3));
  plan.producers = static_cast<int>(1 + random.below(2));
  plan.consumers = static_cast<int>(1 + random.below(2));
  plan.duration_us = random.between(5, 15) * 1'000'000;
  plan.members = random.chance(0.5) ? static_cast<int>(1 + random.below(2)) : 0;
  plan.reads_committed = random.chance(0.3);
  plan.wraps_sequences = random.chance(0.2);
  if (random.chance(0.5)) plan.roll_ms = random.between(100, 5'000);
  if (random.chance(0.6)) plan.checkpoint_ms = random.between(20, 2000);
  if (random.chance(0.4)) plan.max_disk_latency_us = random.between(1000, 20'000);
  if (random.chance(0.15)) {
    plan.roll_ms = random.between(100, 2000);
    plan.retention_bytes = random.between(1000, 30'000);
  }
  cluster.session_timeout_ms = random.between(1000, 4000);
  cluster.max_lag_ms = random.between(600, 4000);
  if (random.chance(0.5)) cluster.leader_balance_interval_s = random.between(1, 5);

  // Three modes: process kills, power loss with flushing, and power loss without flushing.
  plan.has_power_loss = random.chance(0.67);
  cluster.relies_on_replication = plan.has_power_loss && random.chance(0.5);
  plan.durable_acks = plan.has_power_loss && !cluster.relies_on_replication && random.chance(0.5);
  plan.writeback_fraction = random.chance(0.3) ? 0.2 : 0;

  plan.crash_interval_us = random_interval_us(0.6, 1500, 8000);
  plan.restart_interval_us = random_interval_us(0.4, 2000, 8000);
  plan.connection_reset_interval_us = random_interval_us(0.3, 500, 5000);
  plan.pause_interval_us = random_interval_us(0.4, 1000, 6000);
  plan.client_crash_interval_us = random_interval_us(0.3, 1000, 6000);
  plan.tcp_reset_probability = random.chance(0.2) ? 0.001 : 0;
  cluster.block_link_interval_us = random_interval_us(0.6, 500, 4000);
  cluster.slow_link_interval_us = random_interval_us(0.3, 500, 4000);
  cluster.disk_wipe_interval_us = random_interval_us(0.3, 3000, 8000);
  cluster.controller_restart_interval_us = random_interval_us(0.3, 2000, 8000);
  cluster.admin_operation_interval_us = random_interval_us(0.5, 200, 3000);
  add_transactions(plan, random);
  choose_group_protocol(plan, random);
  cluster.is_combined_mode = random.chance(0.5);
  if (plan.durable_acks) cluster.blackout_interval_us = random_interval_us(0.7, 2000, 6000);
  add_share_group(plan, random);
  add_delayed_records(plan, random);
  cluster.slow_disk_interval_us = random_interval_us(0.2, 2000, 8000);
  cluster.outage_interval_us = random_interval_us(0.2, 2000, 8000);
  cluster.full_shutdown_interval_us = random_interval_us(0.15, 3000, 10'000);
  cluster.address_swap_interval_us = random_interval_us(0.15, 3000, 8000);
  cluster.corruption_interval_us = random_interval_us(0.35, 1000, 5000);
  if (random.chance(0.3)) cluster.replica_fetchers = 2;
  // The durability guarantee covers corruption on only one node.
  if (cluster.corruption_interval_us > 0) cluster.disk_wipe_interval_us = cluster.blackout_interval_us = 0;
  return plan;
}

Plan generate_balancer_plan(uint64_t seed) {
  Plan plan = generate_cluster_plan(seed);
  plan.partitions += 2;
  plan.duration_us *= 2;
  plan.cluster->brokers = 5;
  plan.cluster->has_balancer = true;
  plan.cluster->outage_interval_us = plan.duration_us / 3;
  return plan;
}

// Total retention must leave room for records that are only in the store.
static void choose_tiered_retention(Plan& plan, Random& random) {
  if (plan.roll_ms == 0 || plan.roll_ms > 2000) plan.roll_ms = random.between(200, 2000);
  if (plan.cluster && plan.retention_bytes < 0 && random.chance(0.15)) plan.retention_ms = 0;
  if (plan.retention_ms >= 0) plan.retention_ms = random.between(3000, 12'000);
  if (plan.retention_bytes >= 0) plan.retention_bytes = random.between(20'000, 150'000);
  // After a clock jump, records may not expire for years.
  if (plan.clock_jump_interval_us + plan.large_clock_jump_interval_us == 0 && random.chance(0.5))
    plan.tiering->local_retention_ms = random.between(100, 2000);
  else
    plan.tiering->local_retention_bytes = random.between(1, 20'000);
}

// A truncated history reaches the store only if its leader can work undisturbed for some seconds.
static void add_unclean_elections(Plan& plan, Random& random) {
  plan.tiering->side_topic = TieringPlan::SideTopic::unclean;
  plan.duration_us = 16'000'000;
  if (random.chance(0.3)) return;
  ClusterPlan& cluster = *plan.cluster;
  plan.crash_interval_us = plan.restart_interval_us = plan.pause_interval_us = 0;
  cluster.block_link_interval_us = cluster.slow_disk_interval_us = cluster.outage_interval_us = 0;
  plan.tiering->store_fault_interval_us *= 3;
}

Plan with_tiering(Plan plan) {
  using enum TieringPlan::SideTopic;
  Random random(Random::mix(Random::mix(plan.seed) + (plan.cluster ? 1 : 0)));
  TieringPlan& tiering = plan.tiering.emplace();
  choose_tiered_retention(plan, random);
  plan.index_interval_bytes = random.between(0, 2000);
  tiering.task_interval_ms = random.between(100, 1000);
  tiering.has_distant_store = random.chance(0.1);
  tiering.block_bytes = static_cast<uint32_t>(tiering.has_distant_store ? 1 << 20 : random.between(500, 20'000));
  if (tiering.has_distant_store) plan.roll_ms = 2000;
  tiering.max_dead_metadata_records = random.between(8, 100);
  tiering.starts_after_uploaded = random.chance(0.4);
  if (random.chance(0.75)) tiering.store_fault_interval_us = random.between(500, 4000) * 1000;
  tiering.has_corrupt_downloads = tiering.store_fault_interval_us > 0 && random.chance(0.5);
  if (random.chance(0.25)) tiering.delete_records_interval_us = random.between(1000, 5000) * 1000;
  if (random.chance(0.5)) tiering.side_topic = random.chance(0.5) ? recreated : switched;
  if (!plan.cluster) return plan;
  if (random.chance(0.3)) add_unclean_elections(plan, random);
  if (random.chance(0.5)) plan.cluster->admin_operation_interval_us = random.between(200, 2000) * 1000;
  // See Faults::cluster_power_loss(): a blackout is survivable only if all logs have been created.
  if (tiering.side_topic == recreated) plan.cluster->blackout_interval_us = 0;
  return plan;
}

}  // namespace moldau::sim
