#include "server/controller_options.h"

#include "controller/local_node.h"
#include "quorum/raft/format.h"
#include "quorum/raft/snapshot_file.h"
#include "replicas/directories/directory_set.h"

namespace moldau::server {

using runtime::task;

raft::SnapshotPolicy snapshot_policy(const metadata::QuorumConfig& config) {
  return {.max_bytes_between_snapshots = config.metadata_log_max_record_bytes_between_snapshots,
          .max_interval_ms = config.metadata_log_max_snapshot_interval_ms};
}

static std::vector<raft::Voter> static_voters(const metadata::NodeConfig& config) {
  const std::string listener =
      config.quorum.controller_listener_names.empty() ? "" : config.quorum.controller_listener_names.front();
  std::vector<raft::Voter> voters;
  for (const metadata::QuorumVoter& voter : config.quorum.voters)
    voters.push_back({voter.id.value(), {}, {{listener, voter.host, voter.port}}});
  return voters;
}

raft::QuorumOptions quorum_options(runtime::Environment& environment, const metadata::NodeConfig& config,
                                   const Uuid& directory_id) {
  raft::QuorumOptions options;
  options.elections = {.self = {config.node_id.value(), directory_id},
                       .election_timeout_ms = config.quorum.election_timeout_ms,
                       .fetch_timeout_ms = config.quorum.fetch_timeout_ms,
                       .backoff_max_ms = config.quorum.election_backoff_max_ms,
                       .random = [&environment] { return environment.random(); }};
  for (const metadata::ListenerEndpoint& listener : config.network.advertised_controller_listeners)
    options.endpoints.push_back({listener.name, listener.host, listener.port});
  options.static_voters = static_voters(config);
  options.can_be_observer = !config.quorum.other_bootstrap_servers.empty();
  // A directory that predates KIP-853 has no voter set. If no other controllers are configured, this node is the sole
  // voter.
  if (options.static_voters.empty() && !options.can_be_observer)
    options.static_voters = {{config.node_id.value(), {}, {}}};
  return options;
}

controller::ControllerOptions controller_options(runtime::Environment& environment,
                                                 const metadata::LoadedConfig& config, const std::string& cluster_id) {
  const metadata::NodeConfig& node = config.node;
  controller::ControllerOptions options;
  options.node_id = node.node_id.value();
  options.is_broker = node.is_broker;
  options.cluster_id = cluster_id;
  options.default_num_partitions = node.topics.num_partitions;
  options.default_replication_factor = node.topics.default_replication_factor;
  options.delete_topic_enable = node.topics.delete_topic_enable;
  options.default_min_insync_replicas = node.topic_defaults.min_insync_replicas;
  options.default_unclean_leader_election_enable = node.topic_defaults.unclean_leader_election_enable;
  options.broker_session_timeout_ms = node.quorum.broker_session_timeout_ms;
  constexpr int64_t max_interval_s = INT64_MAX / 1000;
  if (node.quorum.auto_leader_rebalance_enable)
    options.leader_balance_interval_ms = std::min(node.quorum.leader_imbalance_check_interval_s, max_interval_s) * 1000;
  else
    options.leader_balance_interval_ms = 0;
  options.unclean_election_interval_ms = node.quorum.unclean_leader_election_interval_ms;
  const auto number = [&config](std::string_view key) {
    return static_cast<int32_t>(metadata::node_integer(config.static_config, key));
  };
  options.mutation_quota_window = {.samples = number("controller.quota.window.num"),
                                   .sample_duration_s = number("controller.quota.window.size.seconds")};
  options.config = {.node_id = node.node_id.value(), .static_config = &config.static_config, .is_controller = true};
  options.random_uuid = [&environment] { return runtime::random_uuid(environment); };
  options.random = [&environment] { return environment.random(); };
  return options;
}

task<result<metadata::MetadataRecords, std::string>> read_bootstrap_records(runtime::FileSystem& files,
                                                                            const std::string& directory) {
  const std::string path = directory + "/" + std::string(raft::bootstrap_file_name);
  const auto bytes = co_await runtime::read_file(files, path);
  if (!bytes && bytes.error().error_number == ENOENT) co_return metadata::MetadataRecords{};
  if (!bytes) co_return fail(bytes.error().message());
  const auto snapshot = raft::read_snapshot(*bytes);
  if (!snapshot) co_return fail(fmt::format("{}: {}", path, snapshot.error()));
  metadata::MetadataRecords records;
  for (const Bytes& value : snapshot->records) {
    MOLDAU_CO_TRY(metadata::MetadataRecord record, metadata::decode_record(value));
    records.push_back(std::move(record));
  }
  co_return records;
}

metadata::MetadataRecords default_bootstrap_records() {
  const auto levels = metadata::bootstrap_feature_levels({});
  MOLDAU_ASSERT_MSG(levels.has_value(), "the default feature levels are inconsistent");
  return metadata::bootstrap_records(*levels);
}

replicas::StorageFormat initial_format(const metadata::NodeConfig& config) {
  replicas::StorageFormat format;
  // Every controller must bootstrap the log with the same features, since any of them may become the first leader.
  if (config.may_have_peers()) format.bootstrap = default_bootstrap_records();
  if (config.is_controller && config.quorum.voters.size() > 1) {
    format.voters.emplace();
    format.kraft_version = 0;
  }
  return format;
}

protocol::ControllerRegistrationRequest controller_registration(runtime::Environment& environment,
                                                                const metadata::NodeConfig& config) {
  controller::LocalNode node;
  node.node_id = config.node_id.value();
  node.incarnation_id = runtime::random_uuid(environment);
  for (const metadata::ListenerEndpoint& listener : config.network.advertised_controller_listeners)
    node.endpoints.push_back({.name = listener.name,
                              .host = listener.host,
                              .port = listener.port,
                              .security_protocol = static_cast<int16_t>(listener.protocol)});
  return controller::controller_registration(node);
}

protocol::BrokerRegistrationRequest broker_registration(runtime::Environment& environment,
                                                        const replicas::Replicas& replicas,
                                                        const std::string& cluster_id,
                                                        const std::vector<metadata::ListenerEndpoint>& advertised) {
  controller::LocalNode node;
  node.node_id = replicas.config.node_id.value();
  node.cluster_id = cluster_id;
  node.incarnation_id = runtime::random_uuid(environment);
  for (const metadata::ListenerEndpoint& endpoint : advertised)
    node.endpoints.push_back({.name = endpoint.name,
                              .host = endpoint.host,
                              .port = endpoint.port,
                              .security_protocol = static_cast<int16_t>(endpoint.protocol)});
  node.rack = replicas.config.rack;
  for (const auto& directory : replicas.directories->directories())
    if (!directory->is_offline()) node.log_dirs.push_back(directory->id);
  return controller::broker_registration(node, replicas.directories->previous_broker_epoch());
}

}  // namespace moldau::server
