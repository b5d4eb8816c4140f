#include "controller/local_node.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "metadata/config/mirror_settings.h"
#include "metadata/config/schedule_rules.h"
#include "metadata/new_cluster.h"

namespace moldau::controller {

protocol::BrokerRegistrationRequest broker_registration(const LocalNode& node, int64_t previous_broker_epoch) {
  protocol::BrokerRegistrationRequest request;
  request.broker_id = node.node_id;
  request.cluster_id = node.cluster_id;
  request.incarnation_id = node.incarnation_id;
  for (const metadata::Endpoint& endpoint : node.endpoints)
    request.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol, {}});
  for (const metadata::Feature& feature : metadata::supported_features())
    request.features.push_back({std::string(feature.name), feature.supported.min, feature.supported.max, {}});
  request.features.push_back({std::string(metadata::schedules_feature), 0, 1, {}});
  request.features.push_back({std::string(metadata::mirroring_feature), 0, 1, {}});
  request.rack = node.rack;
  request.log_dirs = node.log_dirs;
  std::ranges::sort(request.log_dirs);
  request.previous_broker_epoch = previous_broker_epoch;
  return request;
}

protocol::ControllerRegistrationRequest controller_registration(const LocalNode& node) {
  protocol::ControllerRegistrationRequest request;
  request.controller_id = node.node_id;
  request.incarnation_id = node.incarnation_id;
  for (const metadata::Endpoint& endpoint : node.endpoints)
    request.listeners.push_back({endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol, {}});
  for (const metadata::Feature& feature : metadata::supported_features())
    request.features.push_back({std::string(feature.name), feature.supported.min, feature.supported.max, {}});
  return request;
}

metadata::MetadataRecords bootstrap_records() {
  const auto levels = metadata::bootstrap_feature_levels({});
  MOLDAU_ASSERT(levels.has_value());
  return metadata::bootstrap_records(*levels);
}

}  // namespace moldau::controller
