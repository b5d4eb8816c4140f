// A node's typed static configuration, as used by all other modules. Plain data, created once at startup by
// load_node_config() (load_node_config.h) and passed by const reference. Dynamic configs are read from the
// EffectiveConfig instead (effective_config.h).
//
// Names and units follow Kafka: `_ms` milliseconds, `_bytes` bytes, `_s` seconds. A comment gives the config key if it
// differs from the field name.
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

// An entry in `listeners` or `advertised.listeners`.
struct ListenerEndpoint {
  std::string name;   // upper case
  std::string host;   // empty: all interfaces; never empty when advertised
  uint16_t port = 0;  // 0 binds any free port; in an advertised listener, 0 means the bound port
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
  std::vector<ListenerEndpoint> listeners;                        // broker listeners
  std::vector<ListenerEndpoint> controller_listeners;             // may be empty on a standalone node
  std::vector<ListenerEndpoint> advertised_listeners;             // broker listeners; hosts are never empty
  std::vector<ListenerEndpoint> advertised_controller_listeners;  // hosts are never empty
  std::string inter_broker_listener_name = "PLAINTEXT";
  // The controller listener that this node connects to, even if it has no such listener itself.
  std::string controller_listener_name;  // the first of controller.listener.names, in upper case
  SecurityProtocol controller_protocol = SecurityProtocol::plaintext;
  int32_t socket_send_buffer_bytes = 102400;     // -1: OS default
  int32_t socket_receive_buffer_bytes = 102400;  // -1: OS default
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
  int16_t default_replication_factor = -1;  // -1 if unset: the controller decides
};

struct FetchConfig {
  int32_t fetch_max_bytes = 57671680;
  int32_t max_incremental_fetch_session_cache_slots = 1000;
};

// How this broker replicates partitions from their leaders, and when it considers its own followers out of sync.
struct ReplicationConfig {
  int32_t fetch_wait_max_ms = 500;              // replica.fetch.wait.max.ms
  int32_t fetch_min_bytes = 1;                  // replica.fetch.min.bytes
  int32_t fetch_max_bytes = 1048576;            // replica.fetch.max.bytes: per partition
  int32_t fetch_response_max_bytes = 10485760;  // replica.fetch.response.max.bytes
  int32_t fetchers = 1;                         // num.replica.fetchers
  int32_t fetch_backoff_ms = 1000;              // replica.fetch.backoff.ms
  int32_t socket_timeout_ms = 30000;            // replica.socket.timeout.ms
  int64_t lag_time_max_ms = 30000;              // replica.lag.time.max.ms
  int64_t high_watermark_checkpoint_interval_ms = 5000;
  bool selects_by_rack = false;  // replica.selector.class is Kafka's RackAwareReplicaSelector (KIP-392)
};

struct QuorumConfig {
  std::vector<QuorumVoter> voters;                // controller.quorum.voters; empty: dynamic quorum (KIP-853)
  std::vector<std::string> bootstrap_servers;     // controller.quorum.bootstrap.servers
  std::vector<HostPort> other_bootstrap_servers;  // excluding this node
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
  bool reads_added_partitions_from_start = true;
  ConsumerGroupsConfig consumer;
  ShareGroupsConfig share;
  StreamsGroupsConfig streams;
  int32_t offset_metadata_max_bytes = 4096;
  int32_t offsets_commit_timeout_ms = 5000;
  int64_t offsets_retention_ms = 604800000;  // offsets.retention.minutes
  int64_t offsets_retention_check_interval_ms = 600000;
  int32_t offsets_topic_num_partitions = 50;
  int16_t offsets_topic_replication_factor = 1;  // defaults to 3, as in Kafka, or to 1 if there is no config file
  int32_t offsets_topic_segment_bytes = 104857600;
};

struct TransactionsConfig {
  int32_t transaction_max_timeout_ms = 900000;
  int32_t transactional_id_expiration_ms = 604800000;
  int32_t transaction_state_log_num_partitions = 50;
  int16_t transaction_state_log_replication_factor = 1;  // defaults to 3, or to 1 if there is no config file
  int32_t transaction_state_log_min_isr = 1;             // defaults to 2, or to 1 if there is no config file
  int32_t transaction_state_log_segment_bytes = 104857600;
  int32_t transaction_abort_timed_out_cleanup_interval_ms = 10000;
  int32_t transaction_remove_expired_cleanup_interval_ms = 3600000;
  int32_t add_partitions_retry_backoff_max_ms = 100;  // add.partitions.to.txn.retry.backoff.max.ms
};

// Moldau-specific configs (moldau.*).
struct MoldauConfig {
  std::string http_host = "127.0.0.1";
  std::optional<uint16_t> http_port = 9644;  // nullopt: disabled
  std::optional<int32_t> shards;             // nullopt: one per core, memory permitting
  bool shards_share_threads = true;
  int32_t connections_max = 20'000;
  std::optional<int64_t> memory_limit_bytes;    // nullopt: the cgroup limit or physical memory
  std::optional<int64_t> request_memory_bytes;  // nullopt: a fraction of the memory limit
  int64_t request_receive_timeout_ms = 30'000;  // 0 disables the timeout
};

struct NodeConfig {
  NodeId node_id{1};
  bool is_broker = true;      // process.roles
  bool is_controller = true;  // process.roles
  // Whether the config refers to other nodes. A standalone node has no peers to wait for.
  [[nodiscard]] bool is_in_cluster() const {
    return !is_controller || quorum.voters.size() > 1 || !quorum.other_bootstrap_servers.empty();
  }
  // Whether this node is in a cluster, or has a controller listener through which other nodes may join it later.
  [[nodiscard]] bool may_have_peers() const { return is_in_cluster() || !network.controller_listeners.empty(); }
  std::optional<std::string> rack;  // broker.rack
  NetworkConfig network;
  LogDirsConfig logs;
  TopicsConfig topics;
  TopicConfig topic_defaults;  // topic config defaults, from the static config only
  FetchConfig fetch;
  ReplicationConfig replication;
  QuorumConfig quorum;
  GroupsConfig groups;
  TransactionsConfig transactions;
  MoldauConfig extensions;
  std::optional<AuthorizerConfig> authorizer;  // null: authorization is disabled
};

}  // namespace moldau::metadata
