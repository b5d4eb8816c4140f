#include "server/startup/formatting.h"

#include "quorum/raft/format.h"
#include "server/controller_options.h"

namespace moldau::server {

using runtime::task;

task<result<replicas::StorageFormat, std::string>> choose_format(
    runtime::Environment& environment, const metadata::NodeConfig& config, NodeQuorum& quorum, StartupStatus& status,
    std::function<task<result<std::string, std::string>>()> agree_on_cluster_id) {
  replicas::StorageFormat format = initial_format(config);
  if (!config.is_controller) {
    status.set("the node is looking for its controllers");
    MOLDAU_CO_TRY(format.cluster_id, co_await quorum.discover_cluster_id());
  }
  const std::string properties = config.logs.metadata_log_dir + "/" + std::string(raft::meta_properties_file_name);
  if (config.is_controller && config.is_in_cluster() && !co_await environment.files().status(properties)) {
    if (config.quorum.voters.empty()) {
      // Join an existing quorum as an observer; this node votes only after it is added as a voter (KIP-853).
      status.set("the node is looking for the other controllers");
      MOLDAU_CO_TRY(format.cluster_id, co_await quorum.discover_cluster_id());
      format.voters.emplace();
    } else {
      MOLDAU_CO_TRY(format.new_cluster_id, co_await agree_on_cluster_id());
    }
  }
  co_return format;
}

task<result<void, std::string>> load_and_format(replicas::DirectorySet& directories, NodeQuorum& quorum) {
  const std::string cluster_id = directories.cluster_id();
  // Loading an existing metadata log can still fail startup, so read the log before formatting the other directories.
  const bool is_new = directories.is_metadata_new();
  result<void, std::string> prepared;
  if (is_new) prepared = co_await directories.format();
  if (prepared) prepared = co_await quorum.read(cluster_id);
  if (prepared && !is_new) prepared = co_await directories.format();
  if (!prepared) co_await directories.roll_back();
  co_return prepared;
}

}  // namespace moldau::server
