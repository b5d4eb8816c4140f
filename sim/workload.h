// Workload: the clients of a simulation run, and the history of their operations.
//
// Each client is a process on its own host. Producers (producers.cc) are idempotent and send unique values. When the
// outcome of a record is unknown, a producer restarts as a new process in the history. Consumers (consumers.cc) read
// every partition and commit offsets to a group without joining it. Members (members.cc) join a group, consume their
// assigned partitions and commit with their generation id, or with their member epoch in consumer and streams groups
// (epoch_member.h). The mover (mover.cc) moves partitions between log directories, and the operator (operator.cc)
// reassigns them between brokers. Any client may be killed at any time, so each operation is added to the history
// before the operation starts.
//
// Some runs use transactions. Writers (writers.cc) commit and abort transactions, and processors (processors.cc) read
// the main topic and write to the derived topic. Several clients share a transactional id, so they fence each other.
//
// Tiered runs add clients that replay the main topic and delete its oldest records (replayers.cc), and clients of a
// side topic (side_topic.cc).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "checker/history.h"
#include "client/cluster.h"
#include "client/offsets.h"
#include "runtime/environment.h"
#include "runtime/simulated/world.h"
#include "server.h"

namespace moldau::sim {

inline constexpr const char* topic_name = "t";
inline constexpr const char* derived_topic_name = "derived";  // the processors' output topic

inline constexpr const char* delayed_topic_name = "delayed";  // a schedule topic
inline constexpr const char* target_topic_name = "due";
inline constexpr const char* side_topic_name = "side";  // see TieringPlan::SideTopic

struct DelayedRecord {
  int64_t due_ms = 0;
  std::optional<int64_t> acknowledged_ms;
  std::set<int64_t> delivered_offsets;  // in the schedule topic
  int64_t first_delivery_ms = 0;
};

struct Workload {
  runtime::simulated::World& world;
  std::vector<const Server*> brokers;  // ordered by id, starting at 1
  int partitions = 1;
  std::vector<std::pair<std::string, std::string>> topic_configs;
  bool has_derived_topic = false;
  bool uses_legacy_transactions = false;  // transaction.version is 0
  bool wraps_sequences = false;           // producers start with sequence numbers just below the maximum
  client::Isolation isolation = client::Isolation::read_uncommitted;
  bool has_delayed_topic = false;
  bool has_retention = false;        // retention is on
  bool has_disk_corruption = false;  // readers may get CORRUPT_MESSAGE until the records are repaired
  std::optional<TieringPlan> tiering;
  objects::SimulatedBucket* bucket = nullptr;

  [[nodiscard]] bool is_cluster() const { return brokers.size() > 1; }
  [[nodiscard]] size_t replication_factor() const { return is_cluster() ? 3 : 1; }
  // The total number of broker starts so far.
  [[nodiscard]] int total_boot_count() const;

  History history;
  int64_t wall_clock_origin_ms = 0;  // what a correct wall clock showed at simulated time 0
  bool topic_exists = false;
  bool producers_stopping = false;  // producers stop after their current operation
  bool has_lost_tails = false;      // all nodes have lost power without flushing, which can lose transaction markers
  bool draining = false;            // the producers have stopped; consumers commit their last positions
  bool stopping = false;            // the consumers stop as well
  Value next_value = 1;
  int next_process = 0;
  size_t moves = 0;                                                           // replica moves started
  std::map<std::pair<std::string, Partition>, int64_t> acknowledged_commits;  // highest offset by group and partition
  std::map<Value, DelayedRecord> delayed_records;
  std::set<std::pair<int64_t, int64_t>> deliveries;  // (due time, schedule topic offset) of each delivered record
  int64_t next_delayed_offset = 0;                   // the delayed-record consumer's position
  int64_t side_topic_settled_us = 0;                 // after this time, no request can still change the side topic
  std::map<const runtime::simulated::Node*, std::string> tiering_problems;  // each broker's latest TieringHealth
  std::map<std::pair<const runtime::simulated::Node*, Partition>, int64_t> replica_opened_us;  // the latest time
  // Violations detected by clients, such as a rejected sequence number. Each one fails the seed.
  std::vector<std::string> violations;

  // The cluster's final state as clients see it: records, committed offsets, producer state and topics.
  struct State {
    struct Log {
      int64_t start_offset = 0;
      int64_t size_bytes = -1;
      std::vector<ConsumedRecord> records;
    };
    std::map<Partition, Log> logs;
    std::map<std::pair<std::string, Partition>, int64_t> committed;
    std::map<Partition, std::map<int64_t, std::pair<int32_t, int32_t>>> producers;  // by id: epoch and last sequence
    std::map<std::string, std::string> topics;                                      // name to id and partition count
  };
};

[[nodiscard]] Partition partition_name(const client::TopicPartition& partition);
[[nodiscard]] client::TopicPartition topic_partition(int partition);
[[nodiscard]] inline Partition partition_name(int partition) { return partition_name(topic_partition(partition)); }
// The partitions of the main and derived topics.
[[nodiscard]] std::vector<client::TopicPartition> all_partitions(const Workload& workload);
// The key for a record with this value, if the share group uses key ordering.
[[nodiscard]] std::optional<Bytes> key_for(Workload& workload, Value value);
[[nodiscard]] client::ClusterOptions cluster_options(const Workload& workload);
// Adds `error` to `violations` if a correct client must never receive it.
void check_client_error(Workload& workload, const char* client_name, const client::Error& error);
// Whether `error` is an OUT_OF_ORDER_SEQUENCE_NUMBER that the producer `process` may rightly get. `boot_count` is
// total_boot_count() from before it sent the batch.
[[nodiscard]] bool is_from_lost_producer_state(const Workload& workload, const client::Error& error, int process,
                                               int boot_count);

// The main functions of the client processes.
runtime::task<void> prepare_cluster(runtime::Environment& environment, Workload& workload);
runtime::task<void> produce(runtime::Environment& environment, Workload& workload, uint64_t seed);
runtime::task<void> write_transactions(runtime::Environment& environment, Workload& workload,
                                       std::string transactional_id, uint64_t seed);
runtime::task<void> process(runtime::Environment& environment, Workload& workload, std::string group, uint64_t seed);
runtime::task<void> consume(runtime::Environment& environment, Workload& workload, std::string group, uint64_t seed);
runtime::task<void> audit_sessions(runtime::Environment& environment, Workload& workload, uint64_t seed);
// Runs a member of a classic consumer group. `instance_id` is empty for a dynamic member.
runtime::task<void> join_classic_group(runtime::Environment& environment, Workload& workload, std::string group,
                                       std::string instance_id, uint64_t seed);
// Runs a member of a KIP-848 consumer group. `instance_id` is empty for a dynamic member.
runtime::task<void> join_consumer_group(runtime::Environment& environment, Workload& workload, std::string group,
                                        std::string instance_id, uint64_t seed);
// Runs a member of a streams group (KIP-1071). `instance_id` is empty for a dynamic member.
runtime::task<void> join_streams_group(runtime::Environment& environment, Workload& workload, std::string group,
                                       std::string instance_id, uint64_t seed);
// Setup and workers for the share group, if there is one.
[[nodiscard]] runtime::task<bool> prepare_share_group(client::Cluster& cluster, const Workload& workload);
runtime::task<void> run_share_worker(runtime::Environment& environment, Workload& workload, uint64_t seed);
// Waits until the share group has no lag. For `problem`, see compare_replicas().
runtime::task<void> await_share_group(runtime::Environment& environment, const Workload& workload,
                                      std::string& problem);
// The producer that writes to the schedule topic, and the consumer that reads the target topic.
runtime::task<void> write_delayed(runtime::Environment& environment, Workload& workload, uint64_t seed);
runtime::task<void> read_delayed(runtime::Environment& environment, Workload& workload);
// Describes an acknowledged delayed record that has not been delivered. Returns an empty string if there is none.
[[nodiscard]] std::string find_undelivered(const Workload& workload);
// Moves a random partition between log directories, every `interval_ms` on average.
runtime::task<void> move_partitions(runtime::Environment& environment, Workload& workload, int64_t interval_ms,
                                    uint64_t seed);
// Runs a preferred leader election or a partition reassignment every `interval_ms` on average.
runtime::task<void> run_operator(runtime::Environment& environment, Workload& workload, int64_t interval_ms,
                                 uint64_t seed);
// Reads the main topic again and again, from the start or from a random offset.
runtime::task<void> replay(runtime::Environment& environment, Workload& workload, uint64_t seed);
// Sends DeleteRecords for a random partition of the main topic, at the interval of the tiering plan.
runtime::task<void> delete_records(runtime::Environment& environment, Workload& workload, uint64_t seed);
// The client that creates, writes and changes the side topic, and the client that replays it.
runtime::task<void> write_side_topic(runtime::Environment& environment, Workload& workload, uint64_t seed);
runtime::task<void> replay_side_topic(runtime::Environment& environment, Workload& workload, uint64_t seed);
// Waits until uploads and deletions have caught up, and the objects match their metadata records. For `problem`, see
// compare_replicas().
runtime::task<void> await_tiers(runtime::Environment& environment, const Workload& workload, std::string& problem);
// Describes the first difference between the states before and after a crash, or returns nullopt if they match. Ignores
// records below either log start offset: retention may have deleted them in the meantime, or the crash may have undone
// their deletion.
[[nodiscard]] std::optional<std::string> describe_state_difference(const Workload::State& before,
                                                                   const Workload::State& after, bool has_retention);
// Reads all partitions, group offsets, producers and topics, and retries until everything succeeds. Then sets `done`.
runtime::task<void> read_state(runtime::Environment& environment, Workload& workload, std::vector<std::string> groups,
                               Workload::State& state, bool& done);
// Waits until no transaction is open. For `problem`, see compare_replicas().
runtime::task<void> await_transactions(runtime::Environment& environment, const Workload& workload,
                                       std::string& problem);
// Waits until every broker has an identical, in-sync replica of every partition, then clears `problem`. Until then,
// `problem` describes the latest mismatch. The caller must pass a non-empty `problem`.
runtime::task<void> compare_replicas(runtime::Environment& environment, const Workload& workload, std::string& problem);
// Waits until the balancer has evened out the replicas and removed its throttle, and then clears `problem`.
runtime::task<void> await_balance(runtime::Environment& environment, const Workload& workload, std::string& problem);

}  // namespace moldau::sim
