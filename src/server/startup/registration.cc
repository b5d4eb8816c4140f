#include "server/startup/registration.h"

#include <algorithm>

#include "base/log.h"
#include "metadata/cluster_features.h"
#include "metadata/config/tiering_config.h"
#include "replicas/incarnation.h"
#include "server/controller_options.h"

namespace moldau::server {

using runtime::task;

static constexpr int64_t features_retry_ms = 500;

static std::optional<std::string> feature_incompatibility(const metadata::MetadataImage& image) {
  metadata::FeatureLevels levels = image.features;
  if (image.kraft_version > 0)
    levels.insert_or_assign(std::string(metadata::kraft_version_feature), image.kraft_version);
  std::string bootstrap_server = "HOST:PORT";
  for (const auto& [id, broker] : image.brokers)
    if (!broker->fenced && !broker->endpoints.empty())
      bootstrap_server = fmt::format("{}:{}", broker->endpoints.front().host, broker->endpoints.front().port);
  return metadata::feature_compatibility_error(levels, bootstrap_server);
}

task<result<void, std::string>> register_controller(runtime::Environment& environment,
                                                    const metadata::NodeConfig& config,
                                                    quorum::ControllerChannel& controller) {
  const auto response =
      co_await controller.send(security::Authorized::as_node(), controller_registration(environment, config),
                               protocol::ControllerRegistrationRequest::valid_versions.max);
  const protocol::ErrorCode error = response.error_code;
  // Older metadata versions do not support controller registration.
  if (error == protocol::ErrorCode::none || error == protocol::ErrorCode::unsupported_version)
    co_return result<void, std::string>{};
  co_return fail(fmt::format("the controller cannot register: {}",
                             response.error_message.value_or(std::string(protocol::error_message(error)))));
}

bool has_other_brokers(const metadata::NodeConfig& config, const metadata::MetadataImage& image) {
  return std::ranges::any_of(image.brokers, [&](const auto& entry) { return entry.first != config.node_id.value(); });
}

task<void> wait_for_features(const replicas::Replicas& replicas, NodeQuorum& quorum, StartupStatus& status) {
  std::string logged_error;
  while (true) {
    const metadata::MetadataImagePtr image = co_await quorum.image();
    const std::optional<std::string> error = feature_incompatibility(*image);
    if (!error || replicas.is_stopping) break;
    if (*error != logged_error) log_warning("{}", *error);
    logged_error = *error;
    status.set(logged_error);
    co_await runtime::sleep_ms(features_retry_ms);
  }
  if (!logged_error.empty() && !replicas.is_stopping)
    log_info("the cluster's features were downgraded; joining the cluster");
}

task<result<void, std::string>> register_broker(broker::Broker& broker, NodeQuorum& quorum,
                                                replicas::Lifecycle& lifecycle,
                                                replicas::UncleanShutdown& unclean_shutdown, StartupStatus& status,
                                                bool is_in_cluster) {
  replicas::Replicas& replicas = broker.replicas;
  replicas::DirectorySet& directories = *replicas.directories;
  const metadata::MetadataImagePtr local_image = co_await quorum.image();
  const metadata::Broker* registered = local_image->find_broker(replicas.config.node_id.value());
  const int64_t last_epoch = registered == nullptr ? -1 : registered->epoch;
  status.set("the node is registering with the controller");
  protocol::BrokerRegistrationRequest registration =
      broker_registration(replicas.environment, replicas, broker.cluster_id, broker.advertised_listeners);
  if (const auto tiering = metadata::tiering_config(replicas.static_config).value();
      tiering.store && !tiering.is_read_only)
    registration.features.push_back(
        {std::string(metadata::store_feature), 0, tiering.backup_interval_ms > 0 ? int16_t{2} : int16_t{1}, {}});
  registration.incarnation_id = replicas::mark_if_manifests_valid(registration.incarnation_id, registered, directories);
  const bool has_kept_records = is_in_cluster && co_await unclean_shutdown.has_all_acknowledged_records(
                                                     *local_image, registration.incarnation_id);
  if (registration.previous_broker_epoch < 0 && has_kept_records) registration.previous_broker_epoch = last_epoch;
  MOLDAU_CO_CHECK(co_await lifecycle.register_broker(std::move(registration)));
  if (const auto started = co_await directories.begin_run(last_epoch, replicas.broker_epoch,
                                                          replicas::has_valid_manifests_marker(registered));
      !started)
    co_return fail(started.error().message);
  if (!co_await quorum.wait_for_offset(Offset(replicas.broker_epoch)))
    co_return fail(
        std::string(replicas.is_stopping
                        ? "startup was interrupted by a shutdown request"
                        : "this broker registered with the controller, but timed out fetching the cluster metadata"));
  co_return result<void, std::string>{};
}

void check_min_insync_replicas(const metadata::ConfigMap& static_config, const metadata::MetadataImage& image) {
  const int64_t own = metadata::node_value<"min.insync.replicas">(static_config);
  const int64_t cluster_wide =
      image.config_of(metadata::ResourceType::broker, "").find<"min.insync.replicas">().value_or(own);
  if (image.feature_level(metadata::eligible_leader_replicas_feature) < 1 ||
      !static_config.contains("min.insync.replicas") || own == cluster_wide)
    return;
  log_warning(
      "{0}={1} in this node's configuration has no effect, because the cluster's value is {2}. To change that, run: "
      "moldau cluster config --set {0}={1}",
      "min.insync.replicas", own, cluster_wide);
}

}  // namespace moldau::server
