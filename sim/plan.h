// Plan: the parameters of one simulation run, such as the number of clients and the frequency of each fault. They are
// generated from the seed before the run starts.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace moldau::sim {

// Cluster-only parameters. Each node runs on its own machine.
struct ClusterPlan {
  int brokers = 3;                    // in combined mode, the first three are the voters
  bool has_balancer = false;          // moldau.balancer.enable
  bool is_combined_mode = false;      // each broker is also a controller; otherwise there is one dedicated controller
  int64_t session_timeout_ms = 2000;  // broker.session.timeout.ms
  int64_t max_lag_ms = 2000;          // replica.lag.time.max.ms
  int replica_fetchers = 1;           // num.replica.fetchers
  int64_t leader_balance_interval_s = 300;  // leader.imbalance.check.interval.seconds
  // If true, brokers acknowledge without flushing, so records that one broker loses in a power loss survive only on the
  // other replicas.
  bool relies_on_replication = false;
  // Mean time between faults of each kind; 0 disables the fault.
  int64_t block_link_interval_us = 0;          // a link is temporarily blocked in one or both directions
  int64_t slow_link_interval_us = 0;           // a link is temporarily slow and drops connections
  int64_t disk_wipe_interval_us = 0;           // a broker comes back with an empty disk
  int64_t controller_restart_interval_us = 0;  // kill, power loss or clean shutdown
  int64_t admin_operation_interval_us = 0;     // an operator elects leaders or reassigns partitions
  int64_t blackout_interval_us = 0;            // all nodes lose power, and one broker's disk is lost or corrupted
  int64_t corruption_interval_us = 0;          // a file is corrupted, always on the same broker
  int64_t slow_disk_interval_us = 0;           // one node's disk operations temporarily take up to seconds
  int64_t outage_interval_us = 0;              // a broker stays down for longer than its session timeout
  int64_t full_shutdown_interval_us = 0;       // all nodes shut down cleanly in quick succession
  int64_t address_swap_interval_us = 0;        // two brokers' addresses are temporarily swapped
};

// Parameters of a run in which the topics are tiered (KIP-405).
struct TieringPlan {
  int64_t local_retention_ms = -2;  // exactly one of the two is set; -2 is the same as the total retention
  int64_t local_retention_bytes = -2;
  int64_t task_interval_ms = 500;  // remote.log.manager.task.interval.ms
  uint32_t block_bytes = 4000;
  int64_t max_dead_metadata_records = 40;
  bool starts_after_uploaded = false;  // follower.fetch.last.tiered.offset.enable
  bool has_distant_store = false;      // each request takes longer than a fetch waits, even after the faults
  bool has_corrupt_downloads = false;  // the store's faults include short and corrupt bodies
  // What happens to the side topic, whose records may be lost: it is deleted and created again, its tiering is switched
  // off and on, or it has unclean leader elections.
  enum class SideTopic : uint8_t { none, recreated, switched, unclean };
  SideTopic side_topic = SideTopic::none;
  // Mean time between events of each kind; 0 disables the event.
  int64_t store_fault_interval_us = 0;
  int64_t delete_records_interval_us = 0;
};

struct Plan {
  uint64_t seed = 0;
  std::optional<ClusterPlan> cluster;  // null for a single node
  std::optional<TieringPlan> tiering;  // null without tiered storage
  int shards = 1;                      // per broker
  int partitions = 1;
  int producers = 2;
  int consumers = 1;                      // standalone consumers, each reading all partitions
  int members = 0;                        // members of one consumer group
  int static_members = 0;                 // how many of `members` are static
  int writers = 0;                        // number of transactional producers
  int transactional_ids = 1;              // number of ids that the transactional producers share
  int processors = 0;                     // transactional consume-transform-produce clients; one is active at a time
  int share_workers = 0;                  // share group members
  int share_keys = 0;                     // number of keys for key-ordered delivery; 0 means unordered
  bool uses_legacy_transactions = false;  // use transaction.version 0 instead of 2
  bool has_delayed_records = false;
  // The group protocol that members use. With `mixed`, each member picks classic or consumer at startup, so the group
  // migrates back and forth between the two.
  enum class GroupProtocol : uint8_t { classic, consumer, mixed, streams };
  GroupProtocol group_protocol = GroupProtocol::classic;
  int64_t duration_us = 10'000'000;  // how long load and faults last; then all faults heal
  int64_t roll_ms = 0;               // log.roll.ms; 0 keeps the default of one week
  int64_t retention_ms = -1;
  int64_t retention_bytes = -1;
  int64_t index_interval_bytes = 4096;
  int64_t checkpoint_ms = 60'000;  // recovery point checkpoint interval
  int64_t max_disk_latency_us = 1000;
  double writeback_fraction = 0;  // fraction of the writes that reach the disk without a sync
  bool wraps_sequences = false;
  bool reads_committed = false;
  // If true, most crashes are power losses, and brokers flush each append before acknowledging it (unless
  // `relies_on_replication` is set). Otherwise, all crashes are process kills, which preserve the page cache, because
  // Kafka's default flush settings do not protect against power loss.
  bool has_power_loss = false;
  // With power loss: flush using moldau.durable.acks instead of log.flush.interval.messages=1.
  bool durable_acks = false;
  // Mean time between faults of each kind; 0 disables the fault. In a cluster, each fault hits one broker.
  int64_t crash_interval_us = 0;             // kill or power loss
  int64_t restart_interval_us = 0;           // clean shutdown
  int64_t connection_reset_interval_us = 0;  // all of the node's connections are reset
  int64_t client_isolation_interval_us = 0;  // a client is temporarily isolated
  int64_t pause_interval_us = 0;
  int64_t clock_jump_interval_us = 0;        // the wall clock jumps by up to an hour
  int64_t large_clock_jump_interval_us = 0;  // the wall clock jumps by hours to years, which the node distrusts
  int64_t log_dir_move_interval_us = 0;      // a partition moves to the other log directory
  int64_t full_disk_interval_us = 0;
  int64_t failed_sync_interval_us = 0;
  int64_t client_crash_interval_us = 0;  // a client is killed and restarted
  double tcp_reset_probability = 0;      // probability that a TCP segment resets its connection

  [[nodiscard]] bool has_transactions() const { return writers + processors > 0; }
  [[nodiscard]] std::string to_string() const;
};

// Generates the plan for a single-node run.
[[nodiscard]] Plan generate_plan(uint64_t seed);
// Generates the plan for a cluster run.
[[nodiscard]] Plan generate_cluster_plan(uint64_t seed);
// Like generate_cluster_plan(), with spare brokers, the balancer, and outages that make it replace brokers.
[[nodiscard]] Plan generate_balancer_plan(uint64_t seed);
// Makes the topics of `plan` tiered, and adds the clients and faults that tiered storage needs.
[[nodiscard]] Plan with_tiering(Plan plan);

}  // namespace moldau::sim
