#include "metadata/config/fill_node_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <concepts>

#include "base/text.h"
#include "metadata/config/host_port.h"
#include "metadata/config/node_config_rules.h"
#include "metadata/config/topic_defaults.h"

namespace moldau::metadata {
namespace {

// Reads config values into fields, narrowing them to the field's type.
struct Reader {
  const ConfigMap& props;

  template <std::integral Number>
  void operator()(std::string_view key, Number& field) const {
    if constexpr (std::same_as<Number, bool>)
      field = std::get<bool>(node_value(props, key));
    else
      field = static_cast<Number>(node_integer(props, key));
  }
};

void fill_network(const Reader& read, NetworkConfig& network, std::vector<std::string>& errors) {
  read("socket.send.buffer.bytes", network.socket_send_buffer_bytes);
  read("socket.receive.buffer.bytes", network.socket_receive_buffer_bytes);
  read("socket.listen.backlog.size", network.socket_listen_backlog_size);
  read("socket.request.max.bytes", network.socket_request_max_bytes);
  read("telemetry.max.bytes", network.telemetry_max_bytes);
  read("queued.max.request.bytes", network.queued_max_request_bytes);
  read("connections.max.idle.ms", network.connections_max_idle_ms);
  read("request.timeout.ms", network.request_timeout_ms);
  read("max.request.partition.size.limit", network.max_request_partition_size_limit);
  // Validate the buffer sizes now. Kafka accepts any number here, and fails only later, when it binds the socket.
  for (const std::string_view key : {"socket.send.buffer.bytes", "socket.receive.buffer.bytes"})
    if (const int64_t size_bytes = node_integer(read.props, key); size_bytes < 1 && size_bytes != -1)
      errors.push_back(
          fmt::format("{}: {} is not a valid buffer size; use at least 1, or -1 for the OS default", key, size_bytes));
}

// List parsing drops duplicates, as in Kafka, but a duplicate log directory is probably a typo for another disk.
void reject_duplicates(const ConfigMap& props, std::string_view key, std::vector<std::string>& errors) {
  const auto* text = find_raw_value(props, key);
  if (!text) return;
  auto entries = split_list(*text);
  std::ranges::sort(entries);
  const auto duplicate = std::ranges::adjacent_find(entries);
  if (duplicate != entries.end())
    errors.push_back(fmt::format("{} lists {} twice: remove the duplicate", key, *duplicate));
}

void fill_logs(const Reader& read, LogDirsConfig& logs, std::vector<std::string>& errors) {
  const std::string_view key = find_raw_value(read.props, "log.dirs") ? "log.dirs" : "log.dir";
  logs.log_dirs = configured_log_dirs(read.props);
  reject_duplicates(read.props, key, errors);
  if (logs.log_dirs.empty()) errors.push_back("log.dirs: at least one directory must be specified");
  logs.metadata_log_dir = node_value<"metadata.log.dir">(read.props);
  if (logs.metadata_log_dir.empty() && !logs.log_dirs.empty()) logs.metadata_log_dir = logs.log_dirs.front();
  read("log.retention.check.interval.ms", logs.log_retention_check_interval_ms);
  read("log.flush.offset.checkpoint.interval.ms", logs.log_flush_offset_checkpoint_interval_ms);
  read("log.dir.failure.timeout.ms", logs.log_dir_failure_timeout_ms);
  read("log.cleaner.enable", logs.log_cleaner_enable);
  read("producer.id.expiration.check.interval.ms", logs.producer_id_expiration_check_interval_ms);
}

bool is_local_controller(const HostPort& server, const NetworkConfig& network) {
  const bool is_loopback = server.host == "localhost" || server.host == "127.0.0.1" || server.host == "::1";
  const auto is_local = [&](const ListenerEndpoint& listener) {
    return listener.port == server.port && (is_loopback || listener.host == server.host);
  };
  return std::ranges::any_of(network.controller_listeners, is_local) ||
         std::ranges::any_of(network.advertised_controller_listeners, is_local);
}

void fill_quorum(const Reader& read, NodeConfig& node, std::vector<std::string>& errors) {
  auto& quorum = node.quorum;
  for (const auto& text : node_value<"controller.quorum.voters">(read.props)) {
    if (auto voter = parse_voter(text))
      quorum.voters.push_back({NodeId(voter->id), std::move(voter->address.host), voter->address.port});
  }
  const bool is_voter = std::ranges::find(quorum.voters, node.node_id, &QuorumVoter::id) != quorum.voters.end();
  if (node.is_controller) {
    if (!quorum.voters.empty() && !is_voter)
      errors.push_back(
          fmt::format("controller.quorum.voters: node {} is a controller and must be among the voters", node.node_id));
  } else if (is_voter) {
    errors.push_back(
        fmt::format("controller.quorum.voters: node {} is only a broker (process.roles) and must not be among the "
                    "voters",
                    node.node_id));
  }
  quorum.bootstrap_servers = node_value<"controller.quorum.bootstrap.servers">(read.props);
  for (const std::string& text : quorum.bootstrap_servers)
    if (auto server = parse_host_port(text); server && !is_local_controller(*server, node.network))
      quorum.other_bootstrap_servers.push_back(*std::move(server));
  read("controller.quorum.auto.join.enable", quorum.auto_join_enable);
  if (!node.is_controller && quorum.voters.empty() && quorum.bootstrap_servers.empty())
    errors.push_back(
        "a broker needs the address of its controllers: set controller.quorum.bootstrap.servers=HOST:PORT,...");
  quorum.controller_listener_names = node_value<"controller.listener.names">(read.props);
  read("controller.quorum.election.timeout.ms", quorum.election_timeout_ms);
  read("controller.quorum.fetch.timeout.ms", quorum.fetch_timeout_ms);
  read("controller.quorum.election.backoff.max.ms", quorum.election_backoff_max_ms);
  read("controller.quorum.request.timeout.ms", quorum.request_timeout_ms);
  read("controller.quorum.retry.backoff.ms", quorum.retry_backoff_ms);
  read("metadata.log.segment.bytes", quorum.metadata_log_segment_bytes);
  read("metadata.log.segment.ms", quorum.metadata_log_segment_ms);
  read("metadata.max.retention.bytes", quorum.metadata_max_retention_bytes);
  read("metadata.max.retention.ms", quorum.metadata_max_retention_ms);
  read("metadata.log.max.record.bytes.between.snapshots", quorum.metadata_log_max_record_bytes_between_snapshots);
  read("metadata.log.max.snapshot.interval.ms", quorum.metadata_log_max_snapshot_interval_ms);
  read("broker.heartbeat.interval.ms", quorum.broker_heartbeat_interval_ms);
  read("broker.session.timeout.ms", quorum.broker_session_timeout_ms);
  read("initial.broker.registration.timeout.ms", quorum.initial_broker_registration_timeout_ms);
  read("auto.leader.rebalance.enable", quorum.auto_leader_rebalance_enable);
  read("leader.imbalance.check.interval.seconds", quorum.leader_imbalance_check_interval_s);
  read("unclean.leader.election.interval.ms", quorum.unclean_leader_election_interval_ms);
}

void fill_replication(const Reader& read, ReplicationConfig& replication) {
  read("replica.fetch.wait.max.ms", replication.fetch_wait_max_ms);
  read("replica.fetch.min.bytes", replication.fetch_min_bytes);
  read("replica.fetch.max.bytes", replication.fetch_max_bytes);
  read("replica.fetch.response.max.bytes", replication.fetch_response_max_bytes);
  read("num.replica.fetchers", replication.fetchers);
  read("replica.fetch.backoff.ms", replication.fetch_backoff_ms);
  read("replica.socket.timeout.ms", replication.socket_timeout_ms);
  read("replica.lag.time.max.ms", replication.lag_time_max_ms);
  read("replica.high.watermark.checkpoint.interval.ms", replication.high_watermark_checkpoint_interval_ms);
  // RackAwareReplicaSelector is the only built-in selector.
  replication.selects_by_rack = !node_value<"replica.selector.class">(read.props).empty();
}

// Reads a broker-level group config and its bounds. The bounds of group.TYPE.NAME are group.TYPE.min.NAME and
// group.TYPE.max.NAME.
void fill_limited(const Reader& read, std::string_view key, BoundedSetting& setting) {
  const size_t name_start = key.find('.', std::string_view("group.").size()) + 1;
  read(key, setting.value);
  read(std::string(key).insert(name_start, "min."), setting.min);
  read(std::string(key).insert(name_start, "max."), setting.max);
  read("node.id", setting.node_id);
}

void fill_consumer_groups(const Reader& read, ConsumerGroupsConfig& consumer) {
  consumer.is_enabled =
      std::ranges::count(node_value<"group.coordinator.rebalance.protocols">(read.props), "consumer") > 0;
  fill_limited(read, "group.consumer.session.timeout.ms", consumer.session_timeout_ms);
  fill_limited(read, "group.consumer.heartbeat.interval.ms", consumer.heartbeat_interval_ms);
  fill_limited(read, "group.consumer.assignment.interval.ms", consumer.assignment_interval_ms);
  read("group.consumer.max.size", consumer.max_size);
  read("group.consumer.regex.refresh.interval.ms", consumer.regex_refresh_interval_ms);
  consumer.assignors.clear();
  for (const std::string& assignor : node_value<"group.consumer.assignors">(read.props))  // short name or class name
    consumer.assignors.emplace_back(assignor == "range" || assignor.ends_with(".RangeAssignor") ? "range" : "uniform");
  const std::string policy = lower_case(node_value<"group.consumer.migration.policy">(read.props));
  consumer.may_upgrade = policy == "upgrade" || policy == "bidirectional";
  consumer.may_downgrade = policy == "downgrade" || policy == "bidirectional";
}

void fill_share_groups(const Reader& read, ShareGroupsConfig& share) {
  fill_limited(read, "group.share.session.timeout.ms", share.session_timeout_ms);
  fill_limited(read, "group.share.heartbeat.interval.ms", share.heartbeat_interval_ms);
  fill_limited(read, "group.share.assignment.interval.ms", share.assignment_interval_ms);
  fill_limited(read, "group.share.record.lock.duration.ms", share.record_lock_duration_ms);
  fill_limited(read, "group.share.delivery.count.limit", share.delivery_count_limit);
  fill_limited(read, "group.share.partition.max.record.locks", share.partition_max_record_locks);
  read("group.share.max.size", share.max_size);
  read("group.share.max.share.sessions", share.max_share_sessions);
  read("share.coordinator.state.topic.num.partitions", share.state_topic_num_partitions);
  read("share.coordinator.state.topic.replication.factor", share.state_topic_replication_factor);
  read("share.coordinator.state.topic.min.isr", share.state_topic_min_isr);
  read("share.coordinator.state.topic.segment.bytes", share.state_topic_segment_bytes);
  read("share.coordinator.snapshot.update.records.per.snapshot", share.updates_per_snapshot);
  read("share.coordinator.write.timeout.ms", share.write_timeout_ms);
}

void fill_streams_groups(const Reader& read, StreamsGroupsConfig& streams) {
  streams.is_enabled =
      std::ranges::count(node_value<"group.coordinator.rebalance.protocols">(read.props), "streams") > 0;
  fill_limited(read, "group.streams.session.timeout.ms", streams.session_timeout_ms);
  fill_limited(read, "group.streams.heartbeat.interval.ms", streams.heartbeat_interval_ms);
  fill_limited(read, "group.streams.assignment.interval.ms", streams.assignment_interval_ms);
  read("group.streams.num.standby.replicas", streams.num_standby_replicas.value);
  read("group.streams.max.standby.replicas", streams.num_standby_replicas.max);
  read("group.streams.initial.rebalance.delay.ms", streams.initial_rebalance_delay_ms.value);
  read("group.streams.task.offset.interval.ms", streams.task_offset_interval_ms.value);
  read("group.streams.min.task.offset.interval.ms", streams.task_offset_interval_ms.min);
  read("group.streams.acceptable.recovery.lag", streams.acceptable_recovery_lag);
  streams.rack_aware_assignment_tags = node_value<"group.streams.rack.aware.assignment.tags">(read.props);
  read("group.streams.max.size", streams.max_size);
}

void fill_groups(const Reader& read, GroupsConfig& groups) {
  read("group.initial.rebalance.delay.ms", groups.group_initial_rebalance_delay_ms);
  read("group.min.session.timeout.ms", groups.group_min_session_timeout_ms);
  read("group.max.session.timeout.ms", groups.group_max_session_timeout_ms);
  read("group.max.size", groups.group_max_size);
  read("moldau.group.added.partitions.from.start", groups.reads_added_partitions_from_start);
  fill_consumer_groups(read, groups.consumer);
  fill_share_groups(read, groups.share);
  fill_streams_groups(read, groups.streams);
  read("offset.metadata.max.bytes", groups.offset_metadata_max_bytes);
  read("offsets.commit.timeout.ms", groups.offsets_commit_timeout_ms);
  groups.offsets_retention_ms = node_value<"offsets.retention.minutes">(read.props) * 60 * 1000;
  read("offsets.retention.check.interval.ms", groups.offsets_retention_check_interval_ms);
  read("offsets.topic.num.partitions", groups.offsets_topic_num_partitions);
  read("offsets.topic.replication.factor", groups.offsets_topic_replication_factor);
  read("offsets.topic.segment.bytes", groups.offsets_topic_segment_bytes);
}

void fill_transactions(const Reader& read, TransactionsConfig& transactions) {
  read("transaction.max.timeout.ms", transactions.transaction_max_timeout_ms);
  read("transactional.id.expiration.ms", transactions.transactional_id_expiration_ms);
  read("transaction.state.log.num.partitions", transactions.transaction_state_log_num_partitions);
  read("transaction.state.log.replication.factor", transactions.transaction_state_log_replication_factor);
  read("transaction.state.log.min.isr", transactions.transaction_state_log_min_isr);
  read("transaction.state.log.segment.bytes", transactions.transaction_state_log_segment_bytes);
  read("transaction.abort.timed.out.transaction.cleanup.interval.ms",
       transactions.transaction_abort_timed_out_cleanup_interval_ms);
  read("transaction.remove.expired.transaction.cleanup.interval.ms",
       transactions.transaction_remove_expired_cleanup_interval_ms);
  read("add.partitions.to.txn.retry.backoff.max.ms", transactions.add_partitions_retry_backoff_max_ms);
}

void fill_moldau_config(const Reader& read, MoldauConfig& extensions, std::vector<std::string>& errors) {
  const auto listener = node_value<"moldau.http.listener">(read.props);
  if (listener.empty()) {
    extensions.http_port.reset();
  } else if (auto address = parse_host_port(listener)) {
    extensions.http_host = std::move(address->host);
    extensions.http_port = address->port;
  } else {
    errors.push_back(fmt::format(
        "moldau.http.listener: {} is not of the form HOST:PORT; leave it empty to disable the listener", listener));
  }
  read("moldau.connections.max", extensions.connections_max);
  if (find_raw_value(read.props, "moldau.memory.limit.bytes"))
    extensions.memory_limit_bytes = node_value<"moldau.memory.limit.bytes">(read.props);
  if (find_raw_value(read.props, "moldau.request.memory.bytes"))
    extensions.request_memory_bytes = node_value<"moldau.request.memory.bytes">(read.props);
  read("moldau.request.receive.timeout.ms", extensions.request_receive_timeout_ms);
  read("moldau.shards.share.threads", extensions.shards_share_threads);
  if (find_raw_value(read.props, "moldau.shards"))
    extensions.shards = static_cast<int32_t>(node_value<"moldau.shards">(read.props));
}

void fill_authorizer(const ConfigMap& props, std::optional<AuthorizerConfig>& authorizer,
                     std::vector<std::string>& errors) {
  if (node_value<"authorizer.class.name">(props).empty()) return;
  authorizer.emplace();
  if (const auto* allow_everyone = find_raw_value(props, "allow.everyone.if.no.acl.found"))
    authorizer->allow_everyone_if_no_acl_found = lower_case(trimmed(*allow_everyone)) == "true";
  const auto* users = find_raw_value(props, "super.users");
  for (std::string_view rest = users ? std::string_view(*users) : ""; !rest.empty();) {
    const size_t end = std::min(rest.find(';'), rest.size());
    const std::string user(trimmed(rest.substr(0, end)));
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (user.empty()) continue;
    if (user.find(':') == std::string::npos)
      errors.push_back(fmt::format("super.users: {0} is not of the form TYPE:NAME; write User:{0}", user));
    else if (user.find(",User:") != std::string::npos)
      errors.push_back(fmt::format("super.users: {} looks like several users; separate them with semicolons", user));
    else
      authorizer->super_users.push_back(user);
  }
}

}  // namespace

void fill_node_config(const ConfigMap& props, NodeConfig& node, std::vector<std::string>& errors) {
  const Reader read{props};
  node.node_id = NodeId(static_cast<int32_t>(node_value<"node.id">(props)));
  if (auto rack = node_value<"broker.rack">(props); !rack.empty()) node.rack = std::move(rack);
  fill_network(read, node.network, errors);
  fill_logs(read, node.logs, errors);
  read("auto.create.topics.enable", node.topics.auto_create_topics_enable);
  read("delete.topic.enable", node.topics.delete_topic_enable);
  read("num.partitions", node.topics.num_partitions);
  if (find_raw_value(props, "default.replication.factor"))
    read("default.replication.factor", node.topics.default_replication_factor);
  node.topic_defaults = topic_defaults(props);
  read("fetch.max.bytes", node.fetch.fetch_max_bytes);
  read("max.incremental.fetch.session.cache.slots", node.fetch.max_incremental_fetch_session_cache_slots);
  const auto roles = node_value<"process.roles">(props);
  node.is_broker = std::ranges::find(roles, "broker") != roles.end();
  node.is_controller = std::ranges::find(roles, "controller") != roles.end();
  fill_replication(read, node.replication);
  fill_quorum(read, node, errors);
  fill_groups(read, node.groups);
  fill_transactions(read, node.transactions);
  fill_moldau_config(read, node.extensions, errors);
  fill_authorizer(props, node.authorizer, errors);
}

}  // namespace moldau::metadata
