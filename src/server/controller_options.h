// From a node's configuration to what its quorum, its controller and its registration take.
#pragma once

#include "controller/controller.h"
#include "metadata/config/load_node_config.h"
#include "metadata/new_cluster.h"
#include "raft/quorum.h"
#include "replicas/directory_set.h"
#include "replicas/replicas.h"
#include "runtime/environment.h"

namespace moldau::server {

[[nodiscard]] raft::SnapshotPolicy snapshot_policy(const metadata::QuorumConfig& config);
[[nodiscard]] raft::QuorumOptions quorum_options(runtime::Environment& environment, const metadata::NodeConfig& config,
                                                 const Uuid& directory_id);
[[nodiscard]] controller::ControllerOptions controller_options(runtime::Environment& environment,
                                                               const metadata::LoadedConfig& config,
                                                               const std::string& cluster_id);
// What a new cluster's metadata log begins with: bootstrap.checkpoint of the metadata directory, which formatting
// wrote.
[[nodiscard]] runtime::task<result<metadata::MetadataRecords, std::string>> read_bootstrap_records(
    runtime::FileSystem& files, const std::string& directory);
// The same for a cluster whose nodes format their directories at their first start.
[[nodiscard]] metadata::MetadataRecords bootstrap_of_cluster();
// How a node formats its directories at its first start, if nobody has done it. A voter among several needs no word
// from the others for that.
[[nodiscard]] replicas::StorageFormat first_format(const metadata::NodeConfig& config);
// This start of the node, as its controller and its broker register.
[[nodiscard]] protocol::ControllerRegistrationRequest controller_registration(runtime::Environment& environment,
                                                                              const metadata::NodeConfig& config);
[[nodiscard]] protocol::BrokerRegistrationRequest broker_registration(
    runtime::Environment& environment, const replicas::Replicas& replicas, const std::string& cluster_id,
    const std::vector<metadata::ListenerEndpoint>& advertised);

}  // namespace moldau::server
