// Builds the quorum options, controller options and registration requests from a node's configuration.
#pragma once

#include "controller/controller.h"
#include "metadata/config/load_node_config.h"
#include "metadata/new_cluster.h"
#include "quorum/raft/quorum.h"
#include "replicas/directories/directory_set.h"
#include "replicas/replicas.h"
#include "runtime/environment.h"

namespace moldau::server {

[[nodiscard]] raft::SnapshotPolicy snapshot_policy(const metadata::QuorumConfig& config);
[[nodiscard]] raft::QuorumOptions quorum_options(runtime::Environment& environment, const metadata::NodeConfig& config,
                                                 const Uuid& directory_id);
[[nodiscard]] controller::ControllerOptions controller_options(runtime::Environment& environment,
                                                               const metadata::LoadedConfig& config,
                                                               const std::string& cluster_id);
// Reads the first records of a new cluster's metadata log from the bootstrap.checkpoint file, which is written when the
// metadata directory is formatted. Returns no records if the file does not exist.
[[nodiscard]] runtime::task<result<metadata::MetadataRecords, std::string>> read_bootstrap_records(
    runtime::FileSystem& files, const std::string& directory);
// The bootstrap records for a cluster whose nodes format their directories automatically on first startup.
[[nodiscard]] metadata::MetadataRecords default_bootstrap_records();
// The storage format that a node applies to unformatted directories on first startup. Derived from the local
// configuration only, without contacting the other voters.
[[nodiscard]] replicas::StorageFormat initial_format(const metadata::NodeConfig& config);
// The controller and broker registration requests for this incarnation of the node.
[[nodiscard]] protocol::ControllerRegistrationRequest controller_registration(runtime::Environment& environment,
                                                                              const metadata::NodeConfig& config);
[[nodiscard]] protocol::BrokerRegistrationRequest broker_registration(
    runtime::Environment& environment, const replicas::Replicas& replicas, const std::string& cluster_id,
    const std::vector<metadata::ListenerEndpoint>& advertised);

}  // namespace moldau::server
