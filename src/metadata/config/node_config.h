// What a node was told, typed: the one form in which every other folder sees the node's configuration. Plain
// data, made once at the start by load_node_config() (load_node_config.h) and handed on by const reference;
// what can change while the node runs is read from the EffectiveConfig instead (effective_config.h).
//
// Names and units are Kafka's: `_ms` milliseconds, `_bytes` bytes, `_s` seconds; the comment names the key
// where it differs from the field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "metadata/config/authorizer_config.h"
#include "metadata/config/consumer_groups_config.h"
#include "metadata/config/host_port.h"
#include "metadata/config/security_protocol.h"
#include "metadata/config/share_groups_config.h"
#include "metadata/config/streams_groups_config.h"
#include "metadata/config/topic_config.h"

namespace moldau::metadata {

// One of `listeners` or `advertised.listeners`.
struct ListenerEndpoint {
  std::string name;   // upper case
  std::string host;   // empty: every address (as bound), never in an advertised one
  uint16_t port = 0;  // 0: any free port (bound), or the port that was bound (advertised)
  SecurityProtocol protocol = SecurityProtocol::plaintext;
  friend bool operator==(const ListenerEndpoint&, const ListenerEndpoint&) = default;
};

struct QuorumVoter {
  NodeId id;
  std::string host;
  uint16_t port = 0;
  friend bool operator==(const QuorumVoter&, const QuorumVoter&) = default;
};

struct NetworkConfig {
  std::vector<ListenerEndpoint> listeners;                        // the broker's
  std::vector<ListenerEndpoint> controller_listeners;             // empty: a node of its own needs none
  std::vector<ListenerEndpoint> advertised_listeners;             // the broker's; hosts are never empty
  std::vector<ListenerEndpoint> advertised_controller_listeners;  // likewise
  std::string inter_broker_listener_name = "PLAINTEXT";
  // The controllers' listener to which this node connects, although it may have none itself.
  std::string controller_listener_name;  // the first of controller.listener.names, in upper case
  SecurityProtocol controller_protocol = SecurityProtocol::plaintext;
  int32_t socket_send_buffer_bytes = 102400;     // -1: the system's
  int32_t socket_receive_buffer_bytes = 102400;  // -1: the system's
  int32_t socket_listen_backlog_size = 50;
  int32_t socket_request_max_bytes = 104857600;
  int32_t telemetry_max_bytes = 1048576;
  int64_t queued_max_request_bytes = -1;     // -1: no limit
  int64_t connections_max_idle_ms = 600000;  // <= 0: never closed
  int32_t request_timeout_ms = 30000;
  int32_t max_request_partition_size_limit = 2000;
};

struct LogDirsConfig {
  std::vector<std::string> log_dirs;
  std::string metadata_log_dir;  // metadata.log.dir, or the first of log_dirs
  int64_t log_retention_check_interval_ms = 300000;
  int32_t log_flush_offset_checkpoint_interval_ms = 60000;
  int64_t log_dir_failure_timeout_ms = 30000;
  bool log_cleaner_enable = true;
  int32_t producer_id_expiration_check_interval_ms = 600000;
};

struct TopicsConfig {
  bool auto_create_topics_enable = true;
  bool delete_topic_enable = true;
  int32_t num_partitions = 1;
  int16_t default_replication_factor = -1;  // -1, if it is not given: the controller decides
};

struct FetchConfig {
  int32_t fetch_max_bytes = 57671680;
  int32_t max_incremental_fetch_session_cache_slots = 1000;
};

// How this broker copies partitions from their leaders, and judges its own followers.
struct ReplicationConfig {
  int32_t fetch_wait_max_ms = 500;              // replica.fetch.wait.max.ms
  int32_t fetch_min_bytes = 1;                  // replica.fetch.min.bytes
  int32_t fetch_max_bytes = 1048576;            // replica.fetch.max.bytes: for each partition
  int32_t fetch_response_max_bytes = 10485760;  // replica.fetch.response.max.bytes
  int32_t fetchers = 1;                         // num.replica.fetchers
  int32_t fetch_backoff_ms = 1000;              // replica.fetch.backoff.ms
  int32_t socket_timeout_ms = 30000;            // replica.socket.timeout.ms
  int64_t lag_time_max_ms = 30000;              // replica.lag.time.max.ms
  int64_t high_watermark_checkpoint_interval_ms = 5000;
  bool selects_by_rack = false;  // replica.selector.class is Kafka's RackAwareReplicaSelector (KIP-392)
};

struct QuorumConfig {
  std::vector<QuorumVoter> voters;                // controller.quorum.voters; empty: the metadata log names them
  std::vector<std::string> bootstrap_servers;     // controller.quorum.bootstrap.servers
  std::vector<HostPort> other_bootstrap_servers;  // those that are not this node
  std::vector<std::string> controller_listener_names;
  bool auto_join_enable = false;  // controller.quorum.auto.join.enable
  int32_t election_timeout_ms = 1000;
  int32_t fetch_timeout_ms = 2000;
  int32_t election_backoff_max_ms = 1000;
  int32_t request_timeout_ms = 2000;
  int32_t retry_backoff_ms = 20;
  int32_t metadata_log_segment_bytes = 1073741824;
  int64_t metadata_log_segment_ms = 604800000;
  int64_t metadata_max_retention_bytes = 104857600;
  int64_t metadata_max_retention_ms = 604800000;
  int64_t metadata_log_max_record_bytes_between_snapshots = 20971520;
  int64_t metadata_log_max_snapshot_interval_ms = 3600000;
  int32_t broker_heartbeat_interval_ms = 2000;
  int32_t broker_session_timeout_ms = 9000;
  int32_t initial_broker_registration_timeout_ms = 60000;
  bool auto_leader_rebalance_enable = true;
  int64_t leader_imbalance_check_interval_s = 300;  // leader.imbalance.check.interval.seconds
  int64_t unclean_leader_election_interval_ms = 300000;
};

struct GroupsConfig {
  int32_t group_initial_rebalance_delay_ms = 3000;
  int32_t group_min_session_timeout_ms = 6000;
  int32_t group_max_session_timeout_ms = 1800000;
  int32_t group_max_size = INT32_MAX;
  ConsumerGroupsConfig consumer;
  ShareGroupsConfig share;
  StreamsGroupsConfig streams;
  int32_t offset_metadata_max_bytes = 4096;
  int32_t offsets_commit_timeout_ms = 5000;
  int64_t offsets_retention_ms = 604800000;  // offsets.retention.minutes
  int64_t offsets_retention_check_interval_ms = 600000;
  int32_t offsets_topic_num_partitions = 50;
  int16_t offsets_topic_replication_factor = 1;  // without a file: 1; with one: Kafka's 3, unless it says so
  int32_t offsets_topic_segment_bytes = 104857600;
};

struct TransactionsConfig {
  int32_t transaction_max_timeout_ms = 900000;
  int32_t transactional_id_expiration_ms = 604800000;
  int32_t transaction_state_log_num_partitions = 50;
  int16_t transaction_state_log_replication_factor = 1;  // as offsets_topic_replication_factor
  int32_t transaction_state_log_min_isr = 1;             // likewise
  int32_t transaction_state_log_segment_bytes = 104857600;
  int32_t transaction_abort_timed_out_cleanup_interval_ms = 10000;
  int32_t transaction_remove_expired_cleanup_interval_ms = 3600000;
  int32_t add_partitions_retry_backoff_max_ms = 100;  // add.partitions.to.txn.retry.backoff.max.ms
};

// Moldau's own keys.
struct OwnConfig {
  std::string http_host = "127.0.0.1";
  std::optional<uint16_t> http_port = 9644;  // nullopt: off
  std::optional<int32_t> shards;             // nullopt: one a core
  bool shards_share_threads = true;
  int32_t connections_max = 20'000;
  std::optional<int64_t> memory_limit_bytes;    // nullopt: of the cgroup or the machine
  std::optional<int64_t> request_memory_bytes;  // nullopt: a share of the limit
  int64_t request_receive_timeout_ms = 30'000;  // 0: none
};

struct NodeConfig {
  NodeId node_id{1};
  bool is_broker = true;      // process.roles
  bool is_controller = true;  // likewise
  // Whether its configuration names other nodes of its cluster. A node of its own has nobody to wait for.
  [[nodiscard]] bool is_in_cluster() const {
    return !is_controller || quorum.voters.size() > 1 || !quorum.other_bootstrap_servers.empty();
  }
  // Whether other nodes may join it later.
  [[nodiscard]] bool may_have_company() const { return is_in_cluster() || !network.controller_listeners.empty(); }
  std::optional<std::string> rack;  // broker.rack
  NetworkConfig network;
  LogDirsConfig logs;
  TopicsConfig topics;
  TopicConfig topic_defaults;  // what a topic without an override gets, from the static keys alone
  FetchConfig fetch;
  ReplicationConfig replication;
  QuorumConfig quorum;
  GroupsConfig groups;
  TransactionsConfig transactions;
  OwnConfig own;
  std::optional<AuthorizerConfig> authorizer;  // null: every client may do everything
};

}  // namespace moldau::metadata
