#include "cli/storage/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "cli/scram_user.h"
#include "metadata/config/host_port.h"
#include "metadata/new_cluster.h"

namespace moldau::cli {

namespace {

using Levels = std::map<std::string, int16_t, std::less<>>;
using Voters = std::vector<raft::Voter>;

result<Levels, std::string> parse_features(const std::vector<std::string>& args) {
  Levels levels;
  for (const std::string& text : args) {
    const size_t equals = std::min(text.find('='), text.size());
    const auto level = parse_number<int16_t>(text.substr(std::min(equals + 1, text.size())), 0);
    if (!level) return fail(fmt::format("--feature {}: expected NAME=LEVEL, such as group.version=1", text));
    levels[text.substr(0, equals)] = *level;
  }
  return levels;
}

result<Voters, std::string> parse_voters(const std::string& list, const std::string& listener) {
  Voters voters;
  for (const std::string& text : metadata::split_list(list)) {
    const size_t colon = std::min(text.rfind(':'), text.size());
    const auto voter = metadata::parse_voter(text.substr(0, colon));
    const auto directory_id = Uuid::parse(text.substr(std::min(colon + 1, text.size())));
    if (!voter || !directory_id || directory_id->is_reserved_directory())
      return fail(
          fmt::format("--initial-controllers {}: expected ID@HOST:PORT:DIRECTORY_ID for each controller. 'moldau "
                      "storage random-uuid' generates directory ids",
                      text));
    voters.push_back({voter->id, *directory_id, {{listener, voter->address.host, voter->address.port}}});
  }
  return voters;
}

bool has_static_quorum(const metadata::LoadedConfig& config) {
  return !metadata::node_value<"controller.quorum.voters">(config.static_config).empty();
}

// Returns the initial voter set, following Kafka's rules (KIP-853). Returns nullopt if this node is the only voter
// (--standalone), and an empty set if the quorum is static or the node joins an existing quorum.
result<std::optional<Voters>, std::string> initial_voters(const StorageOptions& options,
                                                          const metadata::LoadedConfig& config) {
  const bool has_initial_controllers = !options.initial_controllers.empty();
  if (options.is_standalone + options.has_no_initial_controllers + has_initial_controllers > 1)
    return fail(std::string("specify only one of --standalone, --initial-controllers and --no-initial-controllers"));
  if (has_static_quorum(config)) {
    if (!options.is_standalone && !has_initial_controllers) return Voters{};
    return fail(
        std::string("controller.quorum.voters already defines a static quorum: omit --standalone and "
                    "--initial-controllers, or replace that key with controller.quorum.bootstrap.servers"));
  }
  if (options.is_standalone && !config.node.is_controller)
    return fail(
        std::string("--standalone requires the controller role, but this node is only a broker: omit the option"));
  if (options.is_standalone) return std::nullopt;
  if (config.node.is_controller && !has_initial_controllers && !options.has_no_initial_controllers)
    return fail(std::string(
        "this node is a controller: add --standalone if it is the only controller of a new cluster, "
        "--initial-controllers if there are several, or --no-initial-controllers if it joins an existing cluster"));
  if (!has_initial_controllers) return Voters{};
  if (config.node.quorum.controller_listener_names.empty())
    return fail(std::string("--initial-controllers requires a controller listener: set controller.listener.names"));
  return parse_voters(options.initial_controllers, config.node.quorum.controller_listener_names.front());
}

}  // namespace

result<replicas::StorageFormat, std::string> storage_format_of(const StorageOptions& options,
                                                               const metadata::LoadedConfig& config) {
  if (options.cluster_id.empty())
    return fail(std::string(
        "--cluster-id is empty: specify the cluster id, or generate one with 'moldau storage random-uuid'"));
  metadata::NewClusterFeatures features;
  if (!options.release.empty()) features.release = options.release;
  MOLDAU_TRY(features.overrides, parse_features(options.features));
  features.has_dynamic_quorum = !has_static_quorum(config);
  MOLDAU_TRY(const metadata::FeatureLevels levels, metadata::bootstrap_feature_levels(features));
  replicas::StorageFormat format;
  format.cluster_id = options.cluster_id;
  format.bootstrap = metadata::bootstrap_records(levels);
  for (const std::string& text : options.scram_users) {
    MOLDAU_TRY(metadata::MetadataRecord user, parse_scram_user(text));
    format.bootstrap.push_back(std::move(user));
  }
  MOLDAU_TRY(format.voters, initial_voters(options, config));
  format.kraft_version = features.has_dynamic_quorum ? 1 : 0;
  return format;
}

}  // namespace moldau::cli
