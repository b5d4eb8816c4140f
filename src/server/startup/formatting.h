// Decides how a starting node formats its log directories. Runs on shard 0; errors are messages for the operator.
#pragma once

#include <functional>
#include <string>

#include "replicas/directories/directory_set.h"
#include "server/node_quorum.h"
#include "server/startup/status.h"

namespace moldau::server {

// Determines the cluster id and initial voters for unformatted directories, which may mean waiting for other nodes.
// Calls `agree_on_cluster_id` only on an unformatted voter of a static quorum.
[[nodiscard]] runtime::task<result<replicas::StorageFormat, std::string>> choose_format(
    runtime::Environment& environment, const metadata::NodeConfig& config, NodeQuorum& quorum, StartupStatus& status,
    std::function<runtime::task<result<std::string, std::string>>()> agree_on_cluster_id);

// Loads the metadata log and formats the new directories. On failure, rolls the directories back.
[[nodiscard]] runtime::task<result<void, std::string>> load_and_format(replicas::DirectorySet& directories,
                                                                       NodeQuorum& quorum);

}  // namespace moldau::server
