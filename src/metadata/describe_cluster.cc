#include "metadata/describe_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/error_code.h"

namespace moldau::metadata {

using protocol::ErrorCode;
using DescribedNode = protocol::DescribeClusterResponse::DescribeClusterBroker;

static std::string_view name_of(EndpointType type) { return type == EndpointType::broker ? "BROKER" : "CONTROLLER"; }

static void add_brokers(protocol::DescribeClusterResponse& response, const MetadataImage& image,
                        std::string_view listener, bool include_fenced) {
  for (const auto& [id, broker] : image.brokers) {
    const Endpoint* endpoint = broker->find_endpoint(listener);
    if (endpoint == nullptr || (broker->fenced && !include_fenced)) continue;
    response.brokers.push_back({id, endpoint->host, endpoint->port, broker->rack, broker->fenced, {}});
  }
}

static void add_controllers(protocol::DescribeClusterResponse& response, const MetadataImage& image,
                            std::string_view listener) {
  for (const auto& [id, controller] : image.controllers) {
    const auto endpoint = std::ranges::find(controller->endpoints, listener, &Endpoint::name);
    if (endpoint != controller->endpoints.end())
      response.brokers.push_back({id, endpoint->host, endpoint->port, std::nullopt, false, {}});
  }
}

protocol::DescribeClusterResponse make_describe_cluster_response(const protocol::DescribeClusterRequest& request,
                                                                 const MetadataImage& image, const ClientView& view,
                                                                 EndpointType listener_type,
                                                                 int32_t active_controller) {
  protocol::DescribeClusterResponse response;
  const auto requested_type = static_cast<EndpointType>(request.endpoint_type);
  if (requested_type != listener_type) {
    const bool is_known = requested_type == EndpointType::broker || requested_type == EndpointType::controller;
    const ErrorCode error = view.version == 0 ? ErrorCode::invalid_request
                            : is_known        ? ErrorCode::mismatched_endpoint_type
                                              : ErrorCode::unsupported_endpoint_type;
    response.error_code = error;
    response.error_message =
        is_known ? fmt::format("The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                               name_of(listener_type), name_of(requested_type))
                 : fmt::format("Unsupported endpoint type {}", request.endpoint_type);
    return response;
  }
  if (listener_type == EndpointType::broker)
    add_brokers(response, image, view.listener, request.include_fenced_brokers);
  else
    add_controllers(response, image, view.listener);
  response.cluster_id = std::string(view.cluster_id);
  if (listener_type == EndpointType::broker)
    response.controller_id = visible_controller(image, view);
  else if (view.cluster_id.empty())
    // No cluster ID yet: lets a new cluster's voters verify which node they reached.
    response.controller_id = view.node_id;
  else if (std::ranges::count(response.brokers, active_controller, &DescribedNode::broker_id) > 0)
    response.controller_id = active_controller;
  response.endpoint_type = request.endpoint_type;
  // This error response still includes the cluster ID, which is all that a new node needs from DescribeCluster.
  if (listener_type == EndpointType::controller && image.feature_level(metadata_version_feature) > 0 &&
      !image.metadata_version().has_controller_registration()) {
    response.error_code = ErrorCode::unsupported_version;
    response.error_message = "Direct-to-controller requests require metadata.version 3.7-IV0 or later.";
  }
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = view.access.cluster_operations();
  return response;
}

}  // namespace moldau::metadata
