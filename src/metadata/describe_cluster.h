// Builds the DescribeCluster response for a broker or a controller (KIP-700, KIP-919, KIP-1073). A pure function of an
// image.
#pragma once

#include "metadata/client_view.h"
#include "metadata/image.h"
#include "protocol/messages/describe_cluster_request.h"
#include "protocol/messages/describe_cluster_response.h"

namespace moldau::metadata {

// The endpoint type that a request targets or was received on. A controller listener reports only controllers.
enum class EndpointType : int8_t { broker = 1, controller = 2 };

// `active_controller`: the id that a controller's listener reports; -1 if none is known.
[[nodiscard]] protocol::DescribeClusterResponse make_describe_cluster_response(
    const protocol::DescribeClusterRequest& request, const MetadataImage& image, const ClientView& view,
    EndpointType listener_type, int32_t active_controller = -1);

}  // namespace moldau::metadata
