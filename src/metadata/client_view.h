// The client's view of the cluster, for Metadata, DescribeTopicPartitions and DescribeCluster: its listener, its
// permissions and the API version. Plain data.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/client_access.h"
#include "metadata/image.h"

namespace moldau::metadata {

struct ClientView {
  std::string_view listener;  // responses contain the brokers' endpoints on this listener
  std::string_view cluster_id;
  int32_t node_id = -1;  // this broker's ID; see visible_controller()
  int16_t version = 0;   // API version
  const ClientAccess& access;
};

// The authorized operations value when the client did not request them.
inline constexpr int32_t authorized_operations_omitted = std::numeric_limits<int32_t>::min();

// Returns the broker to report to clients as the controller. Any broker will do, because brokers forward admin requests
// to the active controller (KIP-590), but it must be listed in the response, or clients would reject it. Returns -1 if
// no unfenced broker has the client's listener.
[[nodiscard]] int32_t visible_controller(const MetadataImage& image, const ClientView& view);

// The broker's endpoint on the client's listener, even if the broker is fenced. Null if there is none.
[[nodiscard]] const Endpoint* visible_endpoint(const MetadataImage& image, int32_t broker, std::string_view listener);
// Whether the broker is unfenced and has this listener.
[[nodiscard]] bool is_visible(const MetadataImage& image, int32_t broker, std::string_view listener);

// Replicas on brokers that are unregistered, fenced or without this listener, or in an offline directory.
[[nodiscard]] std::vector<int32_t> offline_replicas(const MetadataImage& image, const Partition& partition,
                                                    std::string_view listener);

}  // namespace moldau::metadata
